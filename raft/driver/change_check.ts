/**
 * Validates membership changes on the leader. A change without a reachable quorum would stall the
 * group permanently.
 *
 * @module
 */
import type { ConfigChange, MemberChange } from "../core/contract.ts";
import type { ClusterConfig, NodeId } from "../core/entry.ts";
import { changedConfig } from "../core/group/config_change.ts";
import type { MemberProgress } from "../core/status.ts";
import { addressProblem, canonicalAddress } from "../member_address.ts";

/** A change and the state to validate it against. */
export interface CheckedChange {
  /** The leader. */
  readonly self: NodeId;
  /** The active configuration. */
  readonly config: ClusterConfig;
  readonly change: ConfigChange;
  readonly progress: readonly MemberProgress[];
  /** The time without contact after which a member counts as unreachable. */
  readonly maxSilenceMs: number;
}

/** Returns the members that have accepted entries from this leader and responded recently. */
function activeMembers({ self, progress, maxSilenceMs }: CheckedChange): Set<NodeId> {
  const responsive = progress.filter(({ match, silentMs, isDeparting }) =>
    match > 0 && silentMs < maxSilenceMs && !isDeparting
  );
  return new Set([self, ...responsive.map(({ id }) => id)]);
}

/** The reason a change is rejected. `configPending` is transient. */
export interface ChangeRejection {
  readonly reason: "configIllegal" | "configPending";
  readonly detail: string;
}

/** Validates new and changed addresses. A replacement may reuse an unreachable member's address. */
export function validateAddresses(checked: CheckedChange): ChangeRejection | undefined {
  const { config, change } = checked;
  if (change.type !== "change") return undefined;
  const illegal = (detail: string): ChangeRejection => ({ reason: "configIllegal", detail });
  const before = new Map(config.addresses);
  const moved = change.changes.filter((item): item is Exclude<MemberChange, { type: "remove" }> =>
    item.type !== "remove" && before.get(item.id) !== item.address
  );
  const active = activeMembers(checked);
  const vacating = new Set(
    change.changes.filter((item) => item.type === "remove" || moved.includes(item)).map(({ id }) =>
      id
    ),
  );
  const taken = new Map(
    config.addresses.filter(([id]) => active.has(id) && !vacating.has(id))
      .map(([id, address]) => [canonicalAddress(address), id]),
  );
  for (const { id, address } of moved) {
    const problem = addressProblem(address);
    if (problem !== undefined) return illegal(`${problem}, of ${id}`);
    const other = taken.get(canonicalAddress(address));
    if (other !== undefined) {
      return illegal(`${other} is at ${address}, so ${id} cannot use that address`);
    }
    taken.set(canonicalAddress(address), id);
  }
  return undefined;
}

/** A proposed voter set without a reachable majority. */
export interface MissingMajority {
  readonly voters: readonly NodeId[];
  /** The voters that are unreachable or were never contacted. */
  readonly unreachable: readonly NodeId[];
}

/** Returns `undefined` if the voters are unchanged or a majority of the new ones is reachable. */
export function missingMajority(checked: CheckedChange): MissingMajority | undefined {
  const result = changedConfig(checked.config, checked.change);
  if (!result.ok) return undefined; // the core reports the reason
  const { voters } = result.config;
  const before = new Set(checked.config.voters);
  if (voters.length === before.size && voters.every((id) => before.has(id))) return undefined;
  const active = activeMembers(checked);
  const unreachable = voters.filter((id) => !active.has(id));
  return unreachable.length * 2 < voters.length ? undefined : { voters, unreachable };
}

/**
 * Dials voters that are new to the group, and counts those that respond as reachable.
 *
 * @returns The reason for rejection, or `undefined` if a majority is reachable.
 */
export async function probeNewVoters(
  { config, change, progress, maxSilenceMs }: CheckedChange,
  { voters, unreachable }: MissingMajority,
  canReach: (id: NodeId, address: string) => Promise<boolean>,
): Promise<ChangeRejection | undefined> {
  const known = new Set(config.addresses.map(([id]) => id));
  const reached = await Promise.all(
    (change.type === "change" ? change.changes : []).map((item) =>
      item.type === "addVoter" && !known.has(item.id) ? canReach(item.id, item.address) : false
    ),
  );
  const count = reached.filter(Boolean).length;
  if ((unreachable.length - count) * 2 < voters.length) return undefined;
  // After an election or an addition, members may not have had time to respond.
  const isEarly = progress.some(({ id, silentMs }) =>
    unreachable.includes(id) && silentMs < maxSilenceMs
  );
  const detail = `of the new voters ${voters.join(", ")} no majority is reachable, as ${
    unreachable.join(", ")
  } did not respond, and the group would stop`;
  if (isEarly) return { reason: "configPending", detail };
  const remedy = "Start them first, remove the unreachable members instead, or pass 'force'";
  return { reason: "configIllegal", detail: `${detail}. ${remedy}` };
}
