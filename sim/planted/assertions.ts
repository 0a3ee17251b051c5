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
      "coordination/core/reducer/draft.ts",
      "epoch: this.#version,",
      "epoch: member.session.number,",
    ]),
  ),
  tripping(
    "all leaderships end with their session",
    bug("leadership-outlasts-session", "The end of a session frees only some of its leaderships.", [
      "coordination/core/reducer/members.ts",
      "if (leader?.session !== session) return;",
      "if (leader?.session !== session || partition > 0) return;",
    ]),
  ),
  tripping(
    "the removal of an in-sync replica revokes",
    bug(
      "revocation-not-recorded",
      "The removal of an in-sync replica leaves its read lease valid.",
      ["coordination/core/sessions/revocations.ts", "= revocationsOf(before, after);", "= [];"],
    ),
  ),
  tripping(
    "a read lease ends with",
    bug("read-lease-outlasts-session", "A read lease is longer than the session's lease.", [
      "coordination/core/sessions/lease.ts",
      "deadlineMs: sentMs + this.#usableMs",
      "deadlineMs: sentMs + 2 * this.#usableMs",
    ]),
  ),
];

/** For the `jobs` scenario. */
export const assertedJobBugs: readonly ClusterBug[] = [
  tripping(
    "a token is reserved",
    bug("token-not-reserved", "A lock's token is beyond the reserved block.", [
      "jobs/core/locks.ts",
      "grant.token + TOKEN_BLOCK",
      "TOKEN_BLOCK",
    ]),
  ),
  tripping(
    "only a free lock",
    bug("held-lock-granted-inline", "A held lock is treated as free.", [
      "jobs/core/locks.ts",
      "holder !== undefined || !inline",
      "!inline",
    ]),
  ),
  tripping(
    "a singleton task has one grant",
    bug("singleton-granted-twice", "A running singleton task is granted again.", [
      "jobs/core/singletons.ts",
      " || this.#grants.has(name)",
      "",
    ]),
  ),
  tripping(
    "a run's token is at least",
    bug("run-token-ignores-epoch", "The tokens of a job start at 1.", [
      "jobs/core/runs.ts",
      "Math.max(record.token + 1, epoch)",
      "record.token + 1",
    ]),
  ),
];
