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
import { addressFault, placeOf } from "../member_address.ts";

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
function heard({ self, progress, maxSilenceMs }: CheckedChange): Set<NodeId> {
  const answer = progress.filter(({ match, silentMs, isDeparting }) =>
    match > 0 && silentMs < maxSilenceMs && !isDeparting
  );
  return new Set([self, ...answer.map(({ id }) => id)]);
}

/** The reason a change is rejected. `configPending` is transient. */
export interface ChangeFault {
  readonly reason: "configIllegal" | "configPending";
  readonly detail: string;
}

/** Validates new and changed addresses. A replacement may reuse an unreachable member's address. */
export function addressesOfChangeFault(checked: CheckedChange): ChangeFault | undefined {
  const { config, change } = checked;
  if (change.type !== "change") return undefined;
  const illegal = (detail: string): ChangeFault => ({ reason: "configIllegal", detail });
  const before = new Map(config.addresses);
  const moved = change.changes.filter((one): one is Exclude<MemberChange, { type: "remove" }> =>
    one.type !== "remove" && before.get(one.id) !== one.address
  );
  const present = heard(checked);
  const left = new Set(
    change.changes.filter((one) => one.type === "remove" || moved.includes(one)).map(({ id }) =>
      id
    ),
  );
  const taken = new Map(
    config.addresses.filter(([id]) => present.has(id) && !left.has(id))
      .map(([id, address]) => [placeOf(address), id]),
  );
  for (const { id, address } of moved) {
    const fault = addressFault(address);
    if (fault !== undefined) return illegal(`${fault}, of ${id}`);
    const other = taken.get(placeOf(address));
    if (other !== undefined) return illegal(`${other} is at ${address}, where ${id} is to be`);
    taken.set(placeOf(address), id);
  }
  return undefined;
}

/** A proposed voter set without a reachable majority. */
export interface MissingMajority {
  readonly voters: readonly NodeId[];
  /** The voters that are unreachable or were never contacted. */
  readonly silent: readonly NodeId[];
}

/** Returns `undefined` if the voters are unchanged or a majority of the new ones is reachable. */
export function missingMajority(checked: CheckedChange): MissingMajority | undefined {
  const result = changedConfig(checked.config, checked.change);
  if (!result.ok) return undefined; // the core says why
  const { voters } = result.config;
  const before = new Set(checked.config.voters);
  if (voters.length === before.size && voters.every((id) => before.has(id))) return undefined;
  const present = heard(checked);
  const silent = voters.filter((id) => !present.has(id));
  return silent.length * 2 < voters.length ? undefined : { voters, silent };
}

/**
 * Dials voters that are new to the group, and counts those that respond as reachable.
 *
 * @returns Why the change is refused; `undefined`: enough were found.
 */
export async function stillMissing(
  { config, change, progress, maxSilenceMs }: CheckedChange,
  { voters, silent }: MissingMajority,
  find: (id: NodeId, address: string) => Promise<boolean>,
): Promise<ChangeFault | undefined> {
  const known = new Set(config.addresses.map(([id]) => id));
  const found = await Promise.all(
    (change.type === "change" ? change.changes : []).map((one) =>
      one.type === "addVoter" && !known.has(one.id) ? find(one.id, one.address) : false
    ),
  );
  const count = found.filter(Boolean).length;
  if ((silent.length - count) * 2 < voters.length) return undefined;
  // After an election or an addition, members may not have had time to respond.
  const isEarly = progress.some(({ id, silentMs }) =>
    silent.includes(id) && silentMs < maxSilenceMs
  );
  const detail = `of the new voters ${voters.join(", ")} no majority is reachable, as ${
    silent.join(", ")
  } did not answer, and the group would stop`;
  if (isEarly) return { reason: "configPending", detail };
  const remedy = "Start them first, remove the unreachable members instead, or pass 'force'";
  return { reason: "configIllegal", detail: `${detail}. ${remedy}` };
}
