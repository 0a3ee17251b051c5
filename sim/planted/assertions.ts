/**
 * Bugs that the cores' own assertions must catch. All other planted bugs run without assertions.
 *
 * @module
 */
import { bug, type ClusterBug } from "./cluster.ts";
import type { PlantedBug } from "./patch.ts";
import { raftBugs } from "./raft.ts";

/** The start of a failed assertion's message. */
export const ASSERTION = "Assertion failed: ";

function tripping(invariant: string, planted: ClusterBug): ClusterBug {
  return { ...planted, trips: ASSERTION + invariant };
}

/** Raft bugs that a node notices by itself, before any check of the simulator. */
export const assertedRaftBugs: readonly PlantedBug[] = [
  "vote-cleared-within-term",
  "old-term-committed",
  "applied-before-durable",
  "change-over-change",
  "joint-left-before-committed",
].map((name) => ({
  ...raftBugs.find((one) => one.name === name)!,
  name: `asserted-${name}`,
  caughtBy: ["assertion"],
}));

/** For the `reads` scenario. */
export const assertedControlPlaneBugs: readonly ClusterBug[] = [
  tripping(
    "a new leader has a new epoch",
    bug("epoch-reused", "A new leader takes the number of its session as its epoch.", [
      "cluster/coordination/core/reducer/draft.ts",
      "epoch: this.#version,",
      "epoch: member.session.number,",
    ]),
  ),
  tripping(
    "all leaderships end with their session",
    bug("leadership-outlasts-session", "The end of a session frees only some of its leaderships.", [
      "cluster/coordination/core/reducer/members.ts",
      "if (leader?.session !== session) return;",
      "if (leader?.session !== session || partition > 0) return;",
    ]),
  ),
  tripping(
    "the removal of an in-sync replica revokes",
    bug(
      "revocation-not-recorded",
      "The removal of an in-sync replica leaves its read lease valid.",
      [
        "cluster/coordination/core/sessions/revocations.ts",
        "= revocationsOf(before, after);",
        "= [];",
      ],
    ),
  ),
  tripping(
    "a read lease ends with",
    bug("read-lease-outlasts-session", "A read lease is longer than the session's lease.", [
      "cluster/coordination/core/sessions/lease.ts",
      "readsFrom, deadlineMs }",
      "readsFrom, deadlineMs: 2 * deadlineMs - sentMs }",
    ]),
  ),
];

/** For the `jobs` scenario. */
export const assertedJobBugs: readonly ClusterBug[] = [
  tripping(
    "a token is reserved",
    bug("token-not-reserved", "A lock's token is beyond the reserved block.", [
      "cluster/services/jobs/core/locks.ts",
      "grant.token + TOKEN_BLOCK",
      "TOKEN_BLOCK",
    ]),
  ),
  tripping(
    "only a free lock",
    bug("held-lock-granted-inline", "A held lock is treated as free.", [
      "cluster/services/jobs/core/locks.ts",
      "holder !== undefined || !inline",
      "!inline",
    ]),
  ),
  tripping(
    "a singleton has one grant",
    bug("singleton-granted-twice", "A running singleton is granted again.", [
      "cluster/services/jobs/core/singletons.ts",
      " || this.#grants.has(name)",
      "",
    ]),
  ),
  tripping(
    "a run's token is at least",
    bug("run-token-ignores-epoch", "The tokens of a job start at 1.", [
      "cluster/services/jobs/core/runs.ts",
      "Math.max(this.#lastToken + 1, epoch)",
      "this.#lastToken + 1",
    ]),
  ),
];

/** For the `store` scenario. The first fails in a handler of the RPC layer, which catches the error. */
export const assertedStoreBugs: readonly ClusterBug[] = [
  tripping(
    "committed changes are never replaced",
    bug("follower-replaces-committed", "A follower stores a change again that it has committed.", [
      "cluster/store/core/replica/replica.ts",
      "if (this.#lacks(change)) this.#accept(change);",
      "this.put(change);",
    ]),
  ),
  tripping(
    "a fenced leader appends nothing",
    bug("leader-skips-fence", "A new leader does not raise its own replica's epoch.", [
      "cluster/store/core/leader/leader.ts",
      "replica.fence(assignment.epoch);",
      "",
    ]),
  ),
  tripping(
    "the leader is in sync",
    bug("leader-not-in-sync", "A new assignment lacks the leader among the in-sync replicas.", [
      "cluster/store/core/leader/leader.ts",
      "replicator.update(input.assignment);",
      "replicator.update({ ...input.assignment, inSync: [] });",
    ]),
  ),
];

/** For the `postgres` scenario. */
export const assertedDatabaseBugs: readonly ClusterBug[] = [
  tripping(
    "a partition has one write in flight",
    bug("write-stays-in-flight", "A finished write to the database still counts as in flight.", [
      "cluster/store/core/database/database_replica.ts",
      "    this.#inFlight = undefined;\n    this.#header = header;",
      "    this.#header = header;",
    ]),
  ),
];

/** For the `queue` scenario. */
export const assertedQueueBugs: readonly ClusterBug[] = [
  tripping(
    "only a waiting task is claimed",
    bug("claimed-task-stays-ready", "A claimed task stays among the ready ones.", [
      "cluster/services/queues/core/task_index.ts",
      "else if (line === undefined) this.#readyOf(task.isSuspect).delete(task);",
      "",
    ]),
  ),
];

/** For the `workers` scenario. */
export const assertedWorkerBugs: readonly ClusterBug[] = [
  tripping(
    "time does not go back",
    bug(
      "claims-expire-by-two-clocks",
      "The leases of claims are also measured on the wall clock.",
      [
        "cluster/services/queues/engine/recovery.ts",
        "this.#expiry.advance(this.#context.clock.now(),",
        "this.#expiry.advance(this.#context.wallMs(), false);\n" +
        "this.#expiry.advance(this.#context.clock.now(),",
      ],
    ),
  ),
];

/** For the `network` scenario. */
export const assertedLivenessBugs: readonly ClusterBug[] = [
  tripping(
    "no connection is replaced without a ping",
    bug("ping-forgotten", "The stall detector forgets its ping before it replaces a connection.", [
      "transport/liveness/core/stall_detector.ts",
      "const backoff = { replacedAtMs",
      "delete silence.ping;\nconst backoff = { replacedAtMs",
    ]),
  ),
];

/** For the `bullmq` scenario. */
export const assertedBullmqBugs: readonly ClusterBug[] = [
  tripping(
    "only an active job has a lock",
    bug("lock-outlasts-attempt", "A job keeps its lock when it leaves the active state.", [
      "cluster/services/bullmq/core/queue.ts",
      "job.fields.lock = undefined;",
      "",
    ]),
  ),
];
