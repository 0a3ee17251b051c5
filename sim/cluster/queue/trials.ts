/**
 * A script for each control of a queue. Faults strike in the gaps, so a new leader must often continue it.
 *
 * @module
 */
import { MIN_CLIENT_SESSION } from "../../../cluster/coordination/core/sessions/client_sessions.ts";
import { ClusterError } from "../../../cluster/coordination/errors.ts";
import { addBatchesOf } from "../../../cluster/services/queues/caller/add_batches.ts";
import { taskSettingsOf } from "../../../cluster/services/queues/caller/arguments.ts";
import type { TaskOutcome } from "../../../cluster/services/queues/core/commands.ts";
import { taskName } from "../../../cluster/services/queues/core/records.ts";
import { sendCommand, sendQuery } from "../../../cluster/services/queues/caller/send.ts";
import { CallStats } from "../../../cluster/store/stats.ts";
import type { Trial } from "./trial.ts";

/** Longer than most trials, also by skewed clocks. */
const LONG_MS = 60_000;
const SHORT_MS = 300;
/** A leader whose clock is off follows its peers', which it knows only roughly. */
const isWithinLong = (trial: Trial) => trial.maxElapsedMs < LONG_MS / 2;

/** The trials by name. */
export const TRIALS: Readonly<Record<string, (trial: Trial) => Promise<void>>> = {
  async concurrency(trial) {
    await trial.configure({ perKey: { concurrency: 2 } });
    for (const data of ["a1", "a2", "a3", "b1", "b2"]) {
      await trial.queue.add(data, { key: trial.key(data[0]), backoffMs: 0 });
    }
    const first = await trial.claim();
    trial.expect(first.data === "a1 b1 a2 b2", `two keys with two slots each ran ${first.data}`);
    await trial.gap();
    trial.expect(!(await trial.claim()).data.includes("a3"), "a key ran a third task at once");
  },

  async rate(trial) {
    const perKey = (windowMs: number) => ({ concurrency: 9, rate: { limit: 2, windowMs } });
    const add = (data: string) => trial.queue.add(data, { key: trial.key() });
    await trial.configure({ perKey: perKey(LONG_MS) });
    for (const data of "12") await add(data);
    await trial.report(
      (await trial.claim()).attempts.map((attempt) => attempt.done(JSON.stringify(null))),
    );
    await add("3");
    await trial.gap();
    const { data } = await trial.claim();
    trial.expect(data === "" || !isWithinLong(trial), `${data} ran beyond the rate limit`);
    if (!trial.isHealthy) return;
    await trial.configure({ perKey: perKey(SHORT_MS) });
    await eventually(
      trial,
      "a key stays throttled",
      async () => (await trial.claim()).data === "3",
    );
  },

  async priority(trial) {
    for (const priority of [-1, 0, 2]) {
      await trial.queue.add(`${priority}`, { id: trial.key(`${priority} `), priority });
    }
    for (const priority of [1, 3]) {
      await trial.queue.add(`${priority}`, { key: trial.key(), priority });
    }
    await trial.gap();
    const { data } = await trial.claim();
    trial.expect(data === "2 1 0 -1", `the priorities ran as ${data}`);
  },

  async batches(trial) {
    const batches = addBatchesOf(trial.context);
    const stats = new CallStats();
    await Promise.all([0, 0, 1, 1, 1].map((priority, at) =>
      batches.add(trial.partition, {
        type: "add",
        queue: trial.name,
        name: taskName(trial.key(`${at} `), undefined),
        ...taskSettingsOf({ priority }),
        data: `${at}`,
      }, stats)
    ));
    await trial.gap();
    const { data } = await trial.claim();
    trial.expect(data === "2 3 4 0 1", `two batches ran as ${data}`);
  },

  async keyedAdds(trial) {
    await trial.configure({ perKey: { concurrency: Infinity } });
    await Promise.all([..."01234567"].map(async (data, at) => {
      await trial.gap(20 * (at >> 1));
      await trial.queue.add(data, { key: trial.key(), id: at % 3 === 2 ? data : undefined });
    }));
    const { data } = await trial.claim();
    trial.expect(data === "0 1 2 3 4 5 6 7", `the adds of one key ran as ${data}`);
  },

  async unordered(trial) {
    await trial.configure({ perKey: { concurrency: 2, ordered: false } });
    await trial.queue.add("later", { key: trial.key(), delayMs: 365 * 86_400_000 });
    for (const priority of [1, 3, 2]) {
      await trial.queue.add(`${priority}`, { key: trial.key(), priority });
    }
    await trial.gap();
    const { data } = await trial.claim();
    trial.expect(data === "3 2", `an unordered key ran "${data}"`);
  },

  async suspects(trial) {
    const { context, partition, name: queue } = trial, session = MIN_CLIENT_SESSION;
    await trial.queue.add("task", { id: trial.key(), attempts: 2, backoffMs: 0 });
    // A client's claim without a lease is abandoned from the start.
    await trial.claim("ordinary", session);
    await sendCommand(context, partition, { type: "recover", queue, session });
    await trial.gap();
    for (const scope of ["ordinary", "suspect", "alone"] as const) {
      const { data } = await trial.claim(scope);
      trial.expect((data === "task") === (scope === "alone"), `the scope ${scope} got "${data}"`);
    }
  },

  async duplicates(trial) {
    const add = (data: string, onDuplicate: "replace" | "error") =>
      trial.queue.add(data, { id: trial.key(), onDuplicate });
    for (const data of ["old", "new"]) await add(data, "replace");
    trial.expect(await isRefused(add("twice", "error"), "duplicate"), "a duplicate was accepted");
    const { attempts, data } = await trial.claim();
    trial.expect(data === "new", `a replaced task ran with ${data}`);
    await add("again", "replace");
    await trial.gap();
    await trial.report(attempts.map((attempt) => attempt.done(JSON.stringify(null))));
    const { waiting, delayed } = await trial.queue.stats();
    trial.expect(waiting + delayed === 1, "the replacement of an active task was lost");
  },

  async pause(trial) {
    await trial.queue.add("task", { key: trial.key() });
    await trial.queue.pause();
    trial.expect((await trial.claim()).data === "", "a task was claimed right after the pause");
    await trial.configure({ keepFailedMs: LONG_MS });
    await trial.gap();
    trial.expect((await trial.claim()).data === "", "a task was claimed during the pause");
    await trial.queue.resume();
    trial.expect((await trial.claim()).data === "task", "no task was claimed after the pause");
  },

  async result(trial) {
    await trial.configure({ keepResultMs: LONG_MS });
    const id = await trial.queue.add("task", { id: trial.key() });
    await trial.report(
      (await trial.claim()).attempts.map((attempt) => attempt.done(JSON.stringify("receipt"))),
    );
    await trial.gap();
    const query = { type: "result", queue: trial.name, name: id } as const;
    const outcome = await sendQuery<TaskOutcome>(trial.context, trial.partition, query, undefined);
    // If the claim was taken back, the task waits for a worker.
    const isKept = outcome?.[1] === '"receipt"' || (outcome?.[0] === "pending" && !trial.isHealthy);
    trial.expect(isKept || !isWithinLong(trial), "a result was lost");
  },

  async failure(trial) {
    await trial.configure({ keepFailedMs: LONG_MS });
    await trial.queue.add("task", { key: trial.key(), attempts: 1 });
    const error = new Error("outer", { cause: "inner" });
    await trial.report((await trial.claim()).attempts.map((attempt) => attempt.failed(error)));
    await trial.gap();
    for await (const { failure } of trial.queue.failed()) {
      trial.expect(failure.message !== "outer" || failure.cause === "inner", "a cause was lost");
    }
    const { failed, waiting } = await trial.queue.stats();
    trial.expect(failed + waiting === 1 || !isWithinLong(trial), "a failed task expired early");
    if (!trial.isHealthy) return;
    await trial.configure({ keepFailedMs: SHORT_MS });
    await eventually(
      trial,
      "a failed task never expires",
      async () => (await trial.queue.stats()).failed === 0,
    );
  },

  async maxBytes(trial) {
    const add = (id: string) => trial.queue.add("x".repeat(2_000), { id, key: trial.key() });
    await trial.configure({ maxBytes: 1_000 });
    trial.expect(!await isRefused(add("first"), "full"), "an empty queue was full");
    await trial.gap();
    trial.expect(await isRefused(add("second"), "full"), "a queue grew beyond its limit");
    trial.expect(!await isRefused(add("first"), "full"), "a full queue refused a duplicate");
  },
};

/** Any other error ends the trial. */
async function isRefused(call: Promise<unknown>, reason: string): Promise<boolean> {
  try {
    await call;
    return false;
  } catch (error) {
    if (error instanceof ClusterError && error.reason === reason) return true;
    throw error;
  }
}

/** Long enough for a leader whose clock is behind its predecessor's. */
async function eventually(
  trial: Trial,
  otherwise: string,
  holds: () => Promise<boolean>,
): Promise<void> {
  for (let waitedMs = 0; !await holds(); waitedMs += SHORT_MS) {
    if (waitedMs > LONG_MS / 2) return trial.expect(false, otherwise);
    await trial.gap(SHORT_MS);
  }
}
