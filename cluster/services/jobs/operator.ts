import { shown } from "../../../kit/pure/words.ts";
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import type { CommandContext } from "../../member/service.ts";
import type { ManualRun } from "./core/runs.ts";
import { jobServiceOf } from "./engine/job_service.ts";
import { leaderTimeoutError } from "./messages.ts";

/** Starts a run of a job. */
export interface RunJob {
  readonly type: "runJob";
  readonly name: string;
}

/** Yields the `dueMs` of the run, once its start is committed. */
export async function* runJob(
  { name }: RunJob,
  { runtime, signal }: CommandContext,
): AsyncGenerator<number> {
  const partition = runtime.host.partition(name);
  const response = await jobServiceOf(runtime).requestLeader<ManualRun>(
    partition,
    { type: "run", name, by: crypto.randomUUID() },
    { timeoutMs: CALL_TIMEOUT_MS, signal },
  );
  if (typeof response === "number") return yield response;
  if (response === null) {
    const { message } = leaderTimeoutError("start a run", name, {
      state: runtime.state,
      partition,
    });
    throw new Error(`${message}. It may still start: see jobs show before you repeat this`);
  }
  const cause = response === "running" ? "its previous run has not ended" : "no member declares it";
  throw new Error(`Cannot start the job ${shown(name)} as ${cause}: see jobs`);
}
