import { describeDisplaced } from "../../coordination/core/replicas/displaced.ts";
import { refusesFirstWrite } from "../../coordination/core/replicas/stand_ins.ts";
import { remedyFor, tooFewReplicas } from "../../coordination/core/replicas/min_replicas.ts";
import { memberOf, nameOf } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { FailedResponseError, UnsendableError } from "../../../transport/rpc/method.ts";
import { isCollectionKey } from "../core/keys.ts";
import { isRead, REFUSED, type Refused } from "../core/operation.ts";
import { LACKS_MEMORY } from "../large_values.ts";
import { MAX_VALUE_LENGTH } from "../values.ts";
import type { Call } from "./call.ts";

/** The error of a call that starts during a restore. */
export function restoring(action: string): ClusterError {
  return new ClusterError(
    "restoring",
    `Cannot ${action} as a restore is in progress: try again after it`,
  );
}

/** The `reason` of an error, and a sentence without its full stop. */
export type Cause = readonly [reason: string, text: string];

const OVERLOADED: Cause = ["overloaded", "too many calls are waiting. Lower the rate"];
const NO_POLICY: Cause = ["timeout", "its policy is not in force yet. See cluster.health"];
export const LOADING: Cause = [
  "timeout",
  "its leader is still loading the partition's lists, sets or queues. Try again",
];

const CONTENDED =
  "updates of its key took the time. Make their functions faster, spread them over more keys, or use increment()";
const SLOW_FUNCTION =
  "the function of this update was slow, or waited for its thread. Make it faster";

/** Explains why a call was refused or has timed out. */
export function failureOf(
  call: Call,
  nowMs: number,
  causeOf: (partition: number) => Cause,
): ClusterError {
  const { refusal } = call;
  const fail = (reason: string, text: string) =>
    new ClusterError(reason, `${subjectOf(call)} ${text}`, { outcome: outcomeOf(call) });
  if (refusal === "full" || refusal === "followerFull") {
    return fail(
      "full",
      isCollectionKey(call.operation.key)
        ? "was refused: the lists or sets of its name, or a member with their replica, are full (see cluster.health). Remove items, use ttlMs, or raise maxBytes or maxDataBytes."
        : `was refused: the store or a member with its replica is full (see cluster.health). Delete data, use ttlMs or evict: "lru", or raise maxBytes or maxDataBytes.`,
    );
  }
  if (refusal === "diskFailed") {
    return fail(refusal, "failed: its leader's disk accepts no writes. Free space on it.");
  }
  if (refusal === "largeValue") {
    return fail(
      "tooLarge",
      `was refused: a value must have at most ${MAX_VALUE_LENGTH} characters as JSON while its leader ${LACKS_MEMORY}. Split it, or give all members more.`,
    );
  }
  if (refusal === "restoring") return fail(refusal, "was refused: a restore is in progress.");
  if (refusal === "unsupported") {
    return fail("upgradePending", "was refused: its leader runs an older release. Upgrade it.");
  }
  const stall = causeOf(call.partition);
  const isQueued = refusal === "busy" || call.attempts === 0;
  const lacksPolicy = refusal === "noPolicy" || call.policy?.waiting.has(call);
  // A call that is held back waits for the same as the last one of its key that was sent.
  const isLoading = (call.keyCalls?.firstHeld?.previous ?? call).refusal === "loading";
  const own = lacksPolicy ? NO_POLICY : isLoading ? LOADING : isQueued ? OVERLOADED : stall;
  const [reason, general] = stall[0] === "timeout" ? own : stall;
  const ageMs = nowMs - call.startedMs;
  const cause = stall[0] === "timeout" ? causeOnKey(call, ageMs) ?? general : general;
  const age = ageMs < 1_000 ? `${Math.round(ageMs)} ms` : `${Math.round(ageMs / 1_000)} s`;
  return fail(reason, `timed out after ${age}: ${cause}.`);
}

/** Explains a timeout in a healthy partition. A conflict early in a call does not explain the rest of its time. */
function causeOnKey(call: Call, ageMs: number): string | undefined {
  if (call.functionMs >= ageMs / 2) return SLOW_FUNCTION;
  if ((call.keyCalls?.contendedAtMs ?? -Infinity) >= call.startedMs + ageMs / 4) return CONTENDED;
  return call.nextHandler === undefined ? undefined : SLOW_FUNCTION;
}

/** Explains a request that could not be sent, or that its leader could not handle or respond to. */
export function permanentFailureOf(call: Call, cause: Error): ClusterError {
  const [reason, remedy] = cause instanceof UnsendableError
    ? ["tooLarge", "Send less data in one call"]
    : ["leaderFailed", "See the log of that member"];
  return new ClusterError(reason, `${subjectOf(call)} failed: ${cause.message}. ${remedy}.`, {
    cause,
    outcome: outcomeOf(call),
  });
}

/** The result of an attempt that got no response; `undefined` if a retry would fail in the same way. */
export function refusalAfter(error: unknown): Refused | undefined {
  if (error instanceof UnsendableError || error instanceof FailedResponseError) return undefined;
  // Only a refused connection proves that the request did not arrive.
  return Object(error).refused === true ? REFUSED.notLeader : REFUSED.interrupted;
}

function subjectOf({ partition, operation: { type } }: Call): string {
  return `${isRead(type) || type === "read" ? "Read from" : "Write to"} partition ${partition}`;
}

function outcomeOf({ openWrites, operation: { type } }: Call): ClusterError["outcome"] {
  return openWrites > 0 && type !== "read" ? "unknown" : "not-done";
}

/** Explains why a partition does not complete calls. */
export function causeOfStall({ state, local, monitor }: MemberContext, partition: number): Cause {
  if (!local.hasQuorum) {
    if (state.persistence !== undefined) {
      return [
        "noMajority",
        "this member cannot reach PostgreSQL or the controller. See cluster.health",
      ];
    }
    return ["noMajority", "this member cannot reach a majority. See cluster.health"];
  }
  const { leader, inSync = [], loading, displaced, storeGeneration } =
    state.partitions[partition] ?? {};
  const members = inSync.flatMap(({ member }) => memberOf(state, member) ?? []);
  const down = members.filter(({ session }) => session === undefined).map(({ name }) => name);
  const awaitsDirectory = displaced !== undefined ||
    (leader !== undefined && storeGeneration === undefined &&
      refusesFirstWrite(state, partition));
  if (awaitsDirectory) {
    return [
      "noLeader",
      describeDisplaced(state) ?? "a member runs without its directory. See cluster.health",
    ];
  }
  if (leader === undefined) return ["noLeader", `it has no leader. ${remedyFor(down)}`];
  const tooFew = tooFewReplicas(state, partition);
  if (tooFew !== undefined) return ["tooFewReplicas", tooFew];
  const problem = monitor.reportOf(leader.member)?.databaseProblem;
  if (problem !== undefined || loading) {
    return ["databaseUnavailable", problem ?? "it is still loading from PostgreSQL. Try again"];
  }
  const failed = members.find(({ disk }) => disk === "fails");
  if (failed !== undefined) {
    return ["diskFailed", `the disk of "${failed.name}" accepts no writes. Free space on it`];
  }
  // Any other leader would have demoted them.
  if (down.length > 0 && down.length === members.length - 1) {
    return [
      "tooFewReplicas",
      `its leader has no other in-sync replica to compare its log with. ${remedyFor(down)}`,
    ];
  }
  return [
    "timeout",
    `its leader "${
      nameOf(leader.member)
    }" did not complete it. Check that member's load and connections`,
  ];
}
