// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import type { Cluster } from "../../../mod.ts";
import { assertRefused } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { queue } from "../../../../tests/support/callers.ts";

const HOUR_MS = 3_600_000;
const perKey = { concurrency: 2, rate: { limit: 2, windowMs: HOUR_MS } };
const limits = { keepResultMs: HOUR_MS, keepFailedMs: HOUR_MS, maxBytes: 50_000 };

/** Uses every control of a queue, in a cluster with one partition. */
export async function useControls(member: Cluster): Promise<void> {
  const tasks = queue(member, "controls", { perKey, ...limits });
  const worker = tasks.work(({ id }) => {
    if (id === "failed") throw new RangeError("outer", { cause: new Error("inner") });
    return new Date(7);
  });
  for (const id of ["done", "failed", "throttled"]) {
    await tasks.add(undefined, { id, key: "spent", attempts: 1 });
  }
  await assertRejects(() => tasks.result("failed", { key: "spent" }), RangeError);
  await tasks.pause();
  await worker.close();
  await tasks.add("old", { id: "low", priority: 5 });
  for (const id of ["first", "second"]) await tasks.add(id, { id, key: "pair" });
  await tasks.add("low", { id: "low", priority: -1, onDuplicate: "replace" });
  await tasks.add("high", { id: "high", priority: 1 });
  await tasks.add("x".repeat(limits.maxBytes), { delayMs: HOUR_MS });
}

/** Checks that all of {@link useControls} has survived, on a member that declares no policy. */
export async function assertControls(member: Cluster): Promise<void> {
  const tasks = queue(member, "controls");
  const started: unknown[] = [];
  const all = Promise.withResolvers<void>();
  await using _worker = tasks.work(({ data }) => {
    if (started.push(data) === 4) all.resolve();
    return all.promise;
  }, { concurrency: 10 });
  assertEquals(await tasks.result("done", { key: "spent" }), new Date(7));
  const error = await assertRejects(() => tasks.result("failed", { key: "spent" }), RangeError);
  assertEquals((error.cause as Error).message, "inner");
  await assertRefused(tasks.add(1), "full", "maxBytes");
  assertEquals([await tasks.isPaused(), started], [true, []]);
  assertEquals(runtimeOf(member).state.queues![0]!.policy, { ...perKey, ...limits });
  await tasks.resume();
  await tasks.result("low");
  assertEquals(started, ["high", "first", "second", "low"]);
  assertEquals(await tasks.stats(), { waiting: 1, delayed: 1, active: 0, failed: 1 });
}
