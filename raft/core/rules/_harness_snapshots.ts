// @ts-nocheck: test code
/**
 * Fixtures for snapshot tests.
 *
 * @module
 */
import { Cluster } from "./_harness.ts";
import type { Solo } from "./_harness_solo.ts";
import { emptyConfig } from "../group/config.ts";
import type { RaftEffect } from "../contract.ts";
import type { ClusterConfig, SnapshotMeta } from "../entry.ts";

export function configOf(
  voters: readonly string[],
  learners: readonly string[] = [],
): ClusterConfig {
  return {
    ...emptyConfig,
    voters,
    learners,
    addresses: [...voters, ...learners].sort().map((id) => [id, `${id}:1`]),
  };
}

/** A snapshot that covers the log up to `index`. */
export function meta(
  index: number,
  term: number,
  config = configOf(["a", "b", "c"]),
): SnapshotMeta {
  return { index, term, config, configIndex: 1, id: `s-${index}` };
}

/** Delivers a snapshot from `b`, the leader of `term`. */
export const offer = (solo: Solo, snapshot: SnapshotMeta, term = 5): readonly RaftEffect[] =>
  solo.receive({ type: "snapshot", term, meta: snapshot });

/**
 * Returns a group that `a` leads in term 2, where `c` is partitioned and lags behind a snapshot.
 */
export function withLaggingFollower(trailingEntries = 0): Cluster {
  const cluster = new Cluster({ members: ["a", "b", "c"], options: { trailingEntries } });
  cluster.elect("a");
  cluster.partition(["a", "b"], ["c"]);
  for (let i = 0; i < 6; i++) cluster.propose("a", `${i}`);
  cluster.drain();
  cluster.snapshot("a");
  return cluster;
}
