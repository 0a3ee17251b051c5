/**
 * Where no commit tells who has everything of a partition, the copies that are left decide.
 *
 * @module
 */
import type { PartitionChange } from "../core/commands.ts";
import { doubtful } from "../core/control.ts";
import type { MemberId, State } from "../core/state.ts";
import type { ReplicaQuery, ReplicaReport } from "./replica_query.ts";

/** Asks a member, this one included. */
export type AskMember = (addr: string, question: ReplicaQuery) => Promise<unknown>;

/**
 * Asks all members what they have of doubtful partitions.
 *
 * @returns What to commit. Nothing: there is no doubt, or somebody is silent who may have the newest copy; it comes back, or is taken out.
 */
export async function settleDoubt(
  state: State,
  ask: AskMember,
): Promise<readonly PartitionChange[]> {
  const partitions = doubtful(state);
  const { members, version, anew } = state;
  if (partitions.length === 0 || anew === true) return [];
  if (members.some(({ session }) => session === undefined)) return [];
  const question: ReplicaQuery = { type: "copies", partitions, reign: version };
  const answers = await Promise.all(
    members.map(async ({ id, addr }) => ({ id, held: await ask(addr, question) })),
  ) as readonly { readonly id: MemberId; readonly held: readonly ReplicaReport[] }[];
  return partitions.flatMap((partition): PartitionChange | [] => {
    const { number: on, synced, behind } = state.partitions[partition]!;
    const isKnown = ({ copy }: ReplicaReport) =>
      synced.some(({ member, added }) => copy === `${member}#${added}`);
    const copies = answers.flatMap(({ id, held }) =>
      held.flatMap((one) => one.partition === partition ? { id, ...one } : [])
    ).sort((a, b) => b.last[0] - a.last[0] || b.last[1] - a.last[1] || +isKnown(b) - +isKnown(a));
    const [newest, ...others] = copies;
    if (newest === undefined) return { partition, on, chosen: true, empty: true, lost: true };
    if (!newest.isCarried) { // it gets what the application keeps itself, first
      const placed = behind.map(({ member }) => member);
      return placed.includes(newest.id) ? [] : { partition, on, behind: [...placed, newest.id] };
    }
    return {
      partition,
      on,
      chosen: true,
      synced: [newest.id],
      behind: others.map(({ id }) => id),
      ...(!isKnown(newest) && { lost: true }),
    };
  });
}
