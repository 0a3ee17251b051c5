/**
 * The revocation of read leases.
 *
 * Each renewal of a session grants a read lease, which is valid once the member has applied the
 * controller's state of that moment. So only leases from before a replica's removal permit reads
 * from it. They end when the member confirms the removal, with its session, or a lease later.
 *
 * @module
 */
import type { Command } from "../commands.ts";
import { hasFeature } from "../features.ts";
import { memberOf, memberWithSession, type Revocation, type State } from "../state.ts";

/** Completes a command's result. It compares the states, so that no way to remove a replica is missed. */
export function withRevocations(before: State, after: State, command: Command): State {
  if (after === before || !hasFeature(before, "readLeases")) return after;
  const { revocations: old = [], ...rest } = after;
  const kept = old.filter(({ session, version }) =>
    memberWithSession(after, session) !== undefined &&
    !(command.type === "revoked" && command.session === session && version <= command.through)
  );
  const added = revocationsOf(before, after);
  if (kept.length === old.length && added.length === 0) return after;
  const revocations = Object.freeze([...kept, ...added]);
  return Object.freeze(revocations.length === 0 ? rest : { ...rest, revocations });
}

function revocationsOf(before: State, after: State): readonly Revocation[] {
  if (before.partitions === after.partitions) return [];
  const bySession = new Map<number, number[]>();
  before.partitions.forEach(({ inSync, storeGeneration, recovering }, partition) => {
    const remaining = after.partitions[partition]!.inSync;
    if (remaining === inSync || storeGeneration === undefined || recovering === true) return;
    for (const { member, addedVersion } of inSync) {
      if (remaining.some((one) => one.member === member && one.addedVersion === addedVersion)) {
        continue;
      }
      const session = memberOf(after, member)?.session?.number;
      // A session that this command opens has had no lease.
      if (session === undefined || session === after.version) continue;
      if (!bySession.get(session)?.push(partition)) bySession.set(session, [partition]);
    }
  });
  return [...bySession].map(([session, partitions]) =>
    Object.freeze({ session, version: after.version, partitions: Object.freeze(partitions) })
  );
}
