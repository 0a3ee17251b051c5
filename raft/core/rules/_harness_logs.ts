// @ts-nocheck: test code
/**
 * Groups that begin with given logs.
 *
 * @module
 */
import { Cluster, stateWith } from "./_harness.ts";

/** The IDs of a five-member group. */
export const five: readonly string[] = ["a", "b", "c", "d", "e"];

/** Disables CheckQuorum and PreVote, so a campaign raises the term immediately. */
export const noLease = { checkQuorum: false, preVote: false } as const;

/** A cluster whose members begin with these logs. */
export function withLogs(logs: Readonly<Record<string, readonly number[]>>, seed = 1): Cluster {
  const ids = Object.keys(logs);
  const cluster = new Cluster({ members: [], options: noLease, seed });
  // All members start at the highest term, so a campaign uses a new one.
  const term = Math.max(1, ...Object.values(logs).flat());
  for (const id of ids) cluster.add(id, stateWith(ids, logs[id]!, { term }));
  return cluster;
}

/** The terms of a member's log. */
export function termsOf(cluster: Cluster, id: string): readonly number[] {
  return cluster.at(id).written.entries.map((entry) => entry.term);
}
