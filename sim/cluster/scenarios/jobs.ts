import { assertedJobBugs } from "../../planted/assertions.ts";
import { DisposalsWorkload } from "../jobs/disposals.ts";
import { JobsWorkload } from "../jobs/workload.ts";
import type { Scenario } from "../scenario.ts";

/**
 * Locks, singletons, jobs and claims: mutual exclusion, increasing tokens, no duplicate run,
 * and progress after faults.
 */
export const scenario: Scenario = {
  workloads: (world) => [new JobsWorkload(world), new DisposalsWorkload(world)],
  bugs: [
    ...assertedJobBugs,
    {
      name: "offer-before-save",
      what: "A grant is offered before it is stored.",
      patches: [{
        file: "cluster/services/jobs/engine/scheduler.ts",
        search: "!await store.committed(after) || ",
        replace: "",
      }],
    },
    {
      name: "unreachable-is-dead",
      what: "An unreachable lock holder is treated as dead.",
      patches: [{
        file: "cluster/services/jobs/engine/scheduler.ts",
        search: "if (sessions.hasEnded(grant.session)) return",
        replace: "return",
      }],
    },
    {
      name: "holder-not-notified",
      what: "Work is not aborted when the lease ends.",
      patches: [{
        file: "cluster/services/jobs/engine/grants.ts",
        search: "Math.min(CHECK_INTERVAL_MS, leftMs)",
        replace: "10_000",
      }],
    },
    {
      name: "lock-tokens-forgotten",
      what: "A new leader restarts lock tokens from its epoch.",
      patches: [{
        file: "cluster/services/jobs/core/locks.ts",
        search: "saved.get(LAST_TOKEN) as number | undefined ?? 0",
        replace: "0",
      }],
    },
    {
      name: "held-locks-not-reported",
      what: "A new leader does not learn of the locks that were granted without a write.",
      patches: [{
        file: "cluster/services/jobs/engine/scheduler.ts",
        search: '{ type: "reported", session, held }',
        replace: '{ type: "reported", session, held: [] }',
      }],
    },
    {
      name: "singleton-grant-not-stored",
      what: "A singleton's grant to a non-leader is not stored.",
      patches: [{
        file: "cluster/services/jobs/core/singletons.ts",
        search: "session === this.#leaderSession && ",
        replace: "",
      }],
    },
    {
      name: "singleton-not-awaited",
      what: "A leadership moves before its singletons have ended.",
      patches: [{
        file: "cluster/services/jobs/engine/runner.ts",
        search: "singletons.map(({ ended }) => ended)",
        replace: "[]",
      }],
    },
    {
      name: "offer-taken-again",
      what: "A finished run starts again when a new leader queries it.",
      patches: [{
        file: "cluster/services/jobs/engine/runner.ts",
        search: "execution === undefined || newer !== 0",
        replace: "execution === undefined || newer !== 0 || execution.hold.hasEnded",
      }],
    },
    {
      name: "run-forgotten-before-commit",
      what: "A member forgets the last run of a disposed job before its end is committed.",
      patches: [{
        file: "cluster/services/jobs/engine/retired_grants.ts",
        search: 'retired.grant.kind === "duty"',
        replace: "true",
      }],
    },
    {
      name: "declared-only-once",
      what: "Members do not redeclare their jobs to a new leader.",
      patches: [{
        file: "cluster/services/jobs/engine/lock_client.ts",
        search: "this.#declarations.size + this.#waiters.size > 0",
        replace: "false",
      }],
    },
    {
      name: "retry-forgotten",
      what: "A lost run is not retried.",
      patches: [{
        file: "cluster/services/jobs/core/runs.ts",
        search: 'outcome === "lost" && record.plan.retry',
        replace: "false",
      }],
    },
    {
      name: "if-available-waits",
      what: "A call with ifAvailable waits for the holder.",
      patches: [{
        file: "cluster/services/jobs/engine/scheduler.ts",
        search: '=== "busy") return true',
        replace: '=== "busy") return null',
      }],
    },
    {
      name: "poll-frees-lock",
      what: "A holder that is polled reports its lock as released.",
      patches: [{
        file: "cluster/services/jobs/engine/job_service.ts",
        search: 'isPoll ? { outcome: "busy" }',
        replace: 'isPoll ? { outcome: "done" }',
      }],
    },
    {
      name: "inline-grant-before-commit",
      what: "A response grants a lock before its token and session are committed.",
      patches: [{
        file: "cluster/services/jobs/engine/scheduler.ts",
        search: "return await store.committed() &&",
        replace: 'return request.type === "wishes" || await store.committed() &&',
      }],
    },
  ],
};
