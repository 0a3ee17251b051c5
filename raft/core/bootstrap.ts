import type { Recovered } from "./contract.ts";
import { encodeConfig, frozenConfig } from "./group/config.ts";
import type { NodeId, SnapshotMeta } from "./entry.ts";

/** An initial member of a Raft group. */
export interface BootstrapMember {
  /** The node ID. */
  readonly id: NodeId;
  /** The network address. */
  readonly address: string;
  /** Whether the member starts as a voter. @default {true} */
  readonly voter?: boolean;
}

/**
 * Returns the state of every initial member: the configuration as a committed entry at index 1,
 * term 1. The order of `members` does not affect the result. Use it only with empty storage; nodes
 * that join later start with {@link blankState}.
 *
 * @example Usage
 * ```ts
 * import { bootstrapState } from "@ck/cluster/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const a = bootstrapState([{ id: "a", address: "a:1" }, { id: "b", address: "b:1" }]);
 * const b = bootstrapState([{ id: "b", address: "b:1" }, { id: "a", address: "a:1" }]);
 * assertEquals(a, b);
 * ```
 *
 * @throws {TypeError} When an ID is duplicated or malformed, or there is no voter.
 */
export function bootstrapState(members: Iterable<BootstrapMember>): Recovered {
  const data = encodeConfig(initialConfig(members));
  return {
    hardState: { term: 1, votedFor: undefined, commit: 1 },
    snapshot: undefined,
    entries: [{ index: 1, term: 1, kind: "config", data }],
  };
}

/**
 * Returns the state of initial members whose state machines already contain `snapshot`, as after an
 * import or disaster recovery. All need the same snapshot and metadata, at index 1 or higher.
 *
 * @throws {TypeError} As {@link bootstrapState}.
 */
export function bootstrapFromSnapshot(
  members: Iterable<BootstrapMember>,
  snapshot: Pick<SnapshotMeta, "index" | "term" | "id">,
): Recovered {
  const { index, term, id } = snapshot;
  return {
    hardState: { term, votedFor: undefined, commit: index },
    snapshot: { index, term, id, config: initialConfig(members), configIndex: 0 },
    entries: [],
  };
}

/** Returns the state of a node waiting to be added to a group. It cannot elect itself. */
export function blankState(): Recovered {
  return {
    hardState: { term: 0, votedFor: undefined, commit: 0 },
    snapshot: undefined,
    entries: [],
  };
}

function initialConfig(members: Iterable<BootstrapMember>): SnapshotMeta["config"] {
  const sorted = [...members].sort((a, b) => a.id < b.id ? -1 : a.id > b.id ? 1 : 0);
  if (!sorted.some(({ voter = true }) => voter)) {
    throw new TypeError("Cannot bootstrap a Raft group as at least one voter is required");
  }
  return frozenConfig({
    voters: sorted.filter(({ voter = true }) => voter).map(({ id }) => id),
    votersOutgoing: [],
    learners: sorted.filter(({ voter = true }) => !voter).map(({ id }) => id),
    learnersNext: [],
    autoLeave: false,
    addresses: sorted.map(({ id, address }) => [id, address] as const),
  });
}
