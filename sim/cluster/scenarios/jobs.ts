import { Jobs } from "../jobs/workload.ts";
import type { Scenario } from "../scenario.ts";

/** Locks, duties, jobs and claims: one holder at a time, growing tokens, no run twice, and all goes on after the faults. */
export const scenario: Scenario = {
  workloads: (world) => [new Jobs(world)],
  bugs: [
    {
      name: "offer-before-save",
      what: "A turn is offered before it is stored.",
      patches: [{
        file: "jobs/scheduler.ts",
        search: "if (!await ledger.confirmed(after)) return;",
        replace: "",
      }],
    },
    {
      name: "silent-is-dead",
      what: "A holder that does not answer counts as dead.",
      patches: [{
        file: "jobs/scheduler.ts",
        search: "if (line.isOver(turn.session)) return",
        replace: "return",
      }],
    },
    {
      name: "holder-not-told",
      what: "Work is not aborted when the lease ends.",
      patches: [{
        file: "jobs/grants.ts",
        search: "Math.min(LOOK_MS, leftMs)",
        replace: "10_000",
      }],
    },
    {
      name: "lock-tokens-forgotten",
      what: "A new leader counts tokens of locks from its own.",
      patches: [{
        file: "jobs/core/locks.ts",
        search: "saved.get(LAST_TOKEN) as number | undefined ?? 0",
        replace: "0",
      }],
    },
    {
      name: "duty-elsewhere-not-stored",
      what: "A duty that runs beside its leader is not stored.",
      patches: [{
        file: "jobs/core/singletons.ts",
        search: "session === this.#own && ",
        replace: "",
      }],
    },
    {
      name: "duty-not-awaited",
      what: "A leadership moves before its duties have ended.",
      patches: [{
        file: "jobs/runner.ts",
        search: "duties.map(({ ended }) => ended)",
        replace: "[]",
      }],
    },
    {
      name: "offer-taken-again",
      what: "A run that has ended begins again when another leader asks about it.",
      patches: [{
        file: "jobs/runner.ts",
        search: "taken === undefined || newer !== 0",
        replace: "taken === undefined || newer !== 0 || taken.hold.hasEnded",
      }],
    },
    {
      name: "declared-only-once",
      what: "A new leader is not told what members can run.",
      patches: [{
        file: "jobs/lock_client.ts",
        search: "this.#declarations.size + this.#waiters.size > 0",
        replace: "false",
      }],
    },
    {
      name: "retry-forgotten",
      what: "A lost run is not begun again.",
      patches: [{
        file: "jobs/core/runs.ts",
        search: 'outcome === "lost" && record.plan.retry',
        replace: "false",
      }],
    },
  ],
};
