/**
 * Explains why writes wait for `minReplicas`.
 *
 * @module
 */
import { listed } from "../../../../kit/pure/words.ts";
import { memberOf, type State } from "../state.ts";

/** Cause and remedy, if a partition has fewer live in-sync replicas than a write needs. */
export function tooFewReplicas(state: State, partition: number): string | undefined {
  const { inSync = [], minInSync = 1, recovering } = state.partitions[partition] ?? {};
  if (recovering) return undefined; // the recovery sets both again
  const members = inSync.flatMap(({ member }) => memberOf(state, member) ?? []);
  const down = members.filter(({ session }) => session === undefined).map(({ name }) => name);
  const live = members.length - down.length;
  if (live >= minInSync || live === 0) return undefined;
  const count = live === 1 ? "1 replica is" : `${live} replicas are`;
  return `${count} in sync and minReplicas is ${minInSync}. ${remedyFor(down)}`;
}

/** What helps while the members of these names are down. */
export function remedyFor(down: readonly string[]): string {
  if (down.length === 0) return "Add a member";
  return `Restart or remove ${listed(down.map((name) => `"${name}"`), ", ")}, or add a member`;
}

/** The partitions whose writes wait for `minReplicas`, and cannot be repaired as too few members are live. */
export function unwritablePartitions(state: State): readonly number[] {
  const live = state.members.filter(({ session, weight }) => session && weight > 0).length;
  if (state.members.every(({ minReplicas }) => minReplicas <= live)) return [];
  return state.partitions.flatMap(({ minInSync = 1 }, partition) =>
    minInSync > live && tooFewReplicas(state, partition) !== undefined ? partition : []
  );
}
