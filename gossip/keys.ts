/**
 * What a gossip core offers beyond its protocol when its nodes own keys.
 *
 * @module
 */
import type { LocalWrite, NodeMetadata, NodeState } from "./scuttlebutt/state/model.ts";
import type { GossipCore } from "./strategy.ts";

/** A core whose nodes own keys. A `Node` finds these members by their names, and serves `node.keys` from them. */
export interface KeyOwningCore extends GossipCore {
  /** The own node with its entries. Frozen. */
  readonly localNode: NodeState;
  /** What is held of a node, the own one included; `undefined` when it is unknown. Frozen. */
  node(id: string): NodeState | undefined;
  /** All nodes, sorted by name, without their entries. Frozen. */
  nodes(): readonly NodeMetadata[];
  /** Sets an own key at the instant `now`. @throws {RangeError} When that is too much; nothing changed. */
  upsertLocal(key: string, value: string, now: number): LocalWrite;
  /** Deletes an own key at the instant `now`. */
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
