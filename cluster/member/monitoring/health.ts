/**
 * Derives the cluster's health from its state.
 *
 * @module
 */
import { listed } from "../../../kit/pure/words.ts";
import {
  tooFewReplicas,
  unwritablePartitions,
} from "../../coordination/core/replicas/min_replicas.ts";
import { failureTolerance, type Quorum } from "../../coordination/core/health/failure_tolerance.ts";
import { describeShortfall } from "../../coordination/core/health/shortfall.ts";
import { describeDisplaced } from "../../coordination/core/replicas/displaced.ts";
import {
  describeRecovery,
  replacedDirectories,
} from "../../coordination/core/replicas/recovery.ts";
import { describeWaitingDrain } from "../../coordination/core/replicas/stand_ins.ts";
import {
  hasHandedOff,
  type MemberId,
  memberOf,
  type State,
} from "../../coordination/core/state.ts";

/** The cluster's health as this member sees it. Plain data, for a probe or a status page. Frozen. */
export interface ClusterHealth {
  /** `degraded`: a member is down, impaired, or evicted and not replaced, or replicas are missing. `critical`: keys without a leader, too few members for `minReplicas`, or no majority. */
  readonly status: "healthy" | "degraded" | "critical";
  /** Whether this member can take requests, and a rolling restart may proceed. */
  readonly ready: boolean;
  /** Why it is not healthy or not ready, and what helps. One line each. */
  readonly reasons: readonly string[];
  /** How many members can fail at once now, whichever they are, without stopping the cluster or losing data. 0 while `critical`. */
  readonly failureTolerance: number;
  /** Present once this member has stopped after an internal error. Only a restart helps, so fail the liveness probe. */
  readonly failed?: true;
}

/** The health of a member that cannot serve. */
export function criticalHealth(reason: string): ClusterHealth {
  const reasons = Object.freeze([reason]);
  return Object.freeze({ status: "critical", ready: false, reasons, failureTolerance: 0 });
}

/** The health of a member that has failed. */
export function failedHealth(reason: string): ClusterHealth {
  return Object.freeze({ ...criticalHealth(reason), failed: true });
}

export interface HealthInput extends Quorum {
  readonly state: State;
  /** This member's incarnation. */
  readonly member: MemberId;
  /** Whether a majority is reachable and the state is current. */
  readonly operational: boolean;
  /** What the member waits for. */
  readonly waiting: readonly string[];
  /** The cause of an outage, if it is not a lost majority. */
  readonly outage?: string | undefined;
  /** Why this member serves none of the keys of some replicas that it has loaded. */
  readonly comparisonProblem?: string | undefined;
  /** Memory pressure, clock skew, impaired members and failing calls. */
  readonly dataProblems?: readonly string[];
  /** Whether commits are stalled while sessions stay valid. */
  readonly stalled?: boolean | undefined;
}

function count(partitions: number): string {
  return `${partitions} partition${partitions === 1 ? "" : "s"}`;
}

/** Cause and remedy, if too few members are live for `minReplicas`. */
export function describeUnwritable(state: State): string | undefined {
  const partitions = unwritablePartitions(state);
  if (partitions.length === 0) return undefined;
  return `writes to ${count(partitions.length)} wait: ${tooFewReplicas(state, partitions[0]!)}`;
}

/** The health of a cluster in one state. */
export function healthOf(
  input: HealthInput,
): ClusterHealth {
  const { state, member, operational, waiting, outage, stalled } = input;
  const { comparisonProblem, dataProblems = [] } = input;
  const { members, partitions } = state;
  const down = members.filter((one) =>
    one.session === undefined && one.isNew === undefined && !hasHandedOff(state, one)
  );
  const live =
    members.filter(({ session, weight, leaving }) =>
      session !== undefined && weight > 0 && leaving !== "permanently"
    ).length;
  const targetReplicas = Math.min(live, Math.max(1, ...members.map(({ replicas }) => replicas)));
  const own = memberOf(state, member);
  let [leaderless, underReplicated, receiving] = [0, 0, 0];
  // One plain loop: this runs for every commit, and methods of frozen arrays are slow.
  for (let id = 0; id < partitions.length; id++) {
    const { leader, inSync, lagging } = partitions[id]!;
    if (leader === undefined) leaderless++;
    if (inSync.length < targetReplicas) underReplicated++;
    if (lagging.length > 0 && lagging.some((replica) => replica.member === member)) receiving++;
  }
  const critical = [
    ...operational ? [] : [outage ?? "reaches no majority of the members"],
    ...leaderless === 0 ? [] : [`${count(leaderless)} without a leader`],
    ...leaderless === 0
      ? []
      : [describeDisplaced(state), describeWaitingDrain(state)].flatMap((text) => text ?? []),
    ...[describeUnwritable(state), describeRecovery(state), comparisonProblem].flatMap((text) =>
      text ?? []
    ),
  ];
  const degraded = [
    ...dataProblems.filter((text) => text !== comparisonProblem),
    ...members.filter(({ disk }) => disk === "fails")
      .map(({ name }) => `the disk of ${name} takes no writes: free space on it, or replace it`),
    ...down.length === 0 ? [] : [`unreachable: ${listed(down.map(({ name }) => name), ", ")}`],
    ...[describeShortfall(state) ?? []].flat(),
    ...replacedDirectories(state).map(({ name }) =>
      `a new member runs at the address of "${name}", without its directory: start "${name}" with that directory, or remove it`
    ),
    ...underReplicated === 0
      ? []
      : [`${count(underReplicated)} with fewer than ${targetReplicas} replicas`],
  ];
  // A serving member stays ready while it receives more replicas, because after a failure all members do so at once.
  const isEmpty = own?.awaitsShare === true ||
    (receiving > 0 &&
      !partitions.some(({ inSync }) => inSync.some((one) => one.member === member)));
  const notReady = [
    ...!isEmpty ? [] : [
      receiving === 0 ? "waits for its share of the data" : `is receiving ${count(receiving)}`,
    ],
    ...own?.leaving === undefined ? [] : ["is shutting down"],
    ...own?.quarantine === undefined ? [] : ["is quarantined"],
  ];
  return Object.freeze({
    status: critical.length > 0
      ? "critical"
      : degraded.length > 0 || stalled
      ? "degraded"
      : "healthy",
    ready: operational && own?.session !== undefined && notReady.length === 0,
    reasons: Object.freeze([...critical, ...waiting, ...degraded, ...notReady]),
    failureTolerance: critical.length > 0 ? 0 : failureTolerance(state, input),
  });
}
