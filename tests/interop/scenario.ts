/**
 * The scenario interface, and shared steps.
 *
 * @module
 */
import type { Prng } from "../../kit/pure/prng.ts";
import type { Cluster, ClusterOptions, Member } from "./cluster.ts";
import type { PeerKind } from "./kinds.ts";
import type { TlsFiles } from "./line_protocol.ts";

/** A test on a mixed cluster. */
export interface Scenario {
  /** Its name for `--scenario`. */
  readonly name: string;
  /** A one-line description. */
  readonly about: string;
  /**
   * Its maximum number of processes, which limits concurrent scenarios. With `Infinity` it runs
   * alone.
   */
  readonly processes: number;
  /** Not part of a plain run. */
  readonly isManual?: boolean;
  /** Runs it, and returns a one-line result. */
  run(lab: Lab): Promise<string>;
}

/** A scenario's environment. The driver stops everything that the scenario starts. */
export interface Lab {
  /** The kinds that take the role of Go nodes, in rotation. */
  go(turn: number): PeerKind;
  /** Our peers, one kind per runtime. */
  readonly ours: readonly PeerKind[];
  /** Repeatable randomness. */
  readonly random: Prng;
  /** The duration of timed scenarios; `undefined` for each one's default. */
  readonly seconds: number | undefined;
  /** The size of large clusters; `undefined` for each scenario's default. */
  readonly nodes: number | undefined;
  /** Certificates for 127.0.0.1. */
  readonly tls: TlsFiles;
  /** Registers a cleanup, which runs after all processes have exited, even on an interrupt. */
  defer(cleanup: () => Promise<void>): void;
  /** A new empty cluster. */
  cluster(options?: Pick<ClusterOptions, "tls" | "label" | "netns">): Cluster;
}

/** Adds nodes that join through `via` at the same time, named after their kind and `suffix`. */
export function addAll(
  cluster: Cluster,
  kinds: readonly PeerKind[],
  via: readonly Member[],
  suffix = "",
): Promise<Member[]> {
  return Promise.all(
    kinds.map((kind, i) => cluster.add(kind, `${kind.name}-${suffix}${i}`, via)),
  );
}

/** Makes nodes participants, all at the same time. */
export async function participate(cluster: Cluster, members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => cluster.state(member, "participant")));
}

/**
 * A converged cluster of participants: three Go nodes, one of them the seed, and one of ours per
 * runtime.
 */
export async function mixedCluster(lab: Lab, cluster: Cluster): Promise<Member[]> {
  const seed = await cluster.add(lab.go(0), `${lab.go(0).name}-seed`);
  const others = await addAll(cluster, [lab.go(1), lab.go(2), ...lab.ours], [seed]);
  const members = [seed, ...others];
  await participate(cluster, members);
  await cluster.agree({ keys: 500 });
  return members;
}

/** Whole tenths of a second since an instant of `performance.now`. */
export function secondsSince(began: number): string {
  return `${((performance.now() - began) / 1_000).toFixed(1)} s`;
}

/** Awaits a request that must fail. Returns the message. */
export async function mustFail(what: string, request: Promise<unknown>): Promise<string> {
  let outcome: unknown;
  try {
    outcome = await request;
  } catch (error) {
    return (error as Error).message;
  }
  throw new Error(`${what} was accepted: ${JSON.stringify(outcome)}`);
}
