/**
 * The key-value interface of gossip cores whose nodes own keys.
 *
 * @module
 */
import type { LocalWrite, NodeMetadata, NodeState } from "./scuttlebutt/state/model.ts";
import type { GossipCore } from "./strategy.ts";

/** A core whose nodes own keys. A `Node` finds these members by their names, and serves `node.keys` from them. */
export interface KeyOwningCore extends GossipCore {
  /** The local node with its entries. Frozen. */
  readonly localNode: NodeState;
  /** Returns the known state of any node, or `undefined` if the node is unknown. Frozen. */
  node(id: string): NodeState | undefined;
  /** Returns the value of one live user key. If absent, a `Node` searches the entries of {@link node}. */
  value?(id: string, key: string): string | undefined;
  /** All nodes, sorted by name, without their entries. Frozen. */
  nodes(): readonly NodeMetadata[];
  /** Sets a local key at time `now`. @throws {RangeError} If the write exceeds a limit; nothing changes. */
  upsertLocal(key: string, value: string, now: number): LocalWrite;
  /** Deletes a local key at time `now`. */
  deleteLocal(key: string, now: number): LocalWrite;
}

const OWNING = [
  "localNode",
  "node",
  "nodes",
  "upsertLocal",
  "deleteLocal",
] as const satisfies readonly (keyof KeyOwningCore)[];

/** Whether a core is one whose nodes own keys. */
export function ownsKeys(core: GossipCore): core is KeyOwningCore {
  return OWNING.every((member) => member in core);
}
