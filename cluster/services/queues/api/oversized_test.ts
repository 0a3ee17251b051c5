// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { assertRefused, clusterOf, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { memberOnly, queue } from "../../../../tests/support/callers.ts";
import { PartitionQueues } from "../core/partition_queues.ts";
import { UnrecoverableError } from "../worker/unrecoverable_error.ts";
import { Watches } from "../engine/watches.ts";
import { EMPTY, gated } from "./_harness.ts";

const limitChanges = (leader) => runtimeOf(leader).data.leaderOf(0).limits.maxChangeBytes = 4_000;

describe("a queue's command that is too large to replicate", () => {
  it("fails an add, and keeps the uncommitted adds around it", async () => {
    const { members: [a] } = await clusterOf("abc", { partitions: 1 });
    const mail = queue(a, "q");
    await mail.add("first");
    limitChanges(a);
    const large = "语".repeat(2_000);
    await Promise.all([
      mail.add("before", { id: "before" }),
      assertRefused(mail.add(large, { id: "large" }), "full"),
      mail.add("after", { id: "after" }),
      assertRefused(mail.add(large), "full"),
    ]);
    assertEquals(await mail.stats(), { ...EMPTY, waiting: 3 });
  });

  it("ends each task of a report once, and replaces only what does not fit", async () => {
    const { world, members: [a, b] } = await clusterOf("abc", { partitions: 1 });
    const mail = queue(a, "q", { keepResultMs: 60_000 });
    const { started, handler } = gated();
    for (const id of ["small", "result", "error", "medium"]) await mail.add(id, { id });
    queue(b, "q").work(handler, { concurrency: 4 });
    await world.advance(100);
    limitChanges(a);
    started[0].finish("ok");
    started[1].finish("语".repeat(2_000));
    started[2].fail(new UnrecoverableError("语".repeat(2_000)));
    started[3].finish("x".repeat(3_000));
    assertEquals(await mail.result("small"), "ok");
    await assertRefused(mail.result("result"), "resultNotStored", "too large");
    await assertRejects(() => mail.result("error"), Error, "too large");
    assertEquals(await mail.result("medium"), "x".repeat(3_000));
    await world.advance(30_000);
    assertEquals([started.length, await mail.stats()], [4, { ...EMPTY, failed: 1 }]);
  });

  for (const step of ["claim", "recover", "expire"]) {
    it(
      `continues "${step}" task by task`,
      step === "recover" ? memberOnly("leases") : {},
      async () => {
        const { world, members: [a], join } = await clusterOf("abc", { partitions: 1 });
        const worker = await join("worker", { weight: 0 });
        const mail = queue(a, "q", { keepFailedMs: 60_000 });
        const { started, handler } = gated();
        for (const i of range(20)) await mail.add(i, { id: `${i}`.padEnd(200, "语"), attempts: 1 });
        if (step === "claim") limitChanges(a);
        queue(worker, "q").work(handler, { concurrency: 20 });
        await world.advance(5_000);
        assertEquals(started.map(({ attempt }) => attempt), range(20).map(() => 1));
        if (step === "recover") limitChanges(a);
        world.crash("worker");
        await world.advance(40_000);
        assertEquals(await mail.stats(), { ...EMPTY, failed: 20 });
        limitChanges(a);
        await world.advance(65_000);
        assertEquals(await mail.stats(), EMPTY);
      },
    );
  }
});

/** Makes a method throw a number of times, each after it has done its work. */
function throwing({ prototype }, name, matches, times = 1) {
  const method = prototype[name], restore = () => prototype[name] = method;
  prototype[name] = function (...args) {
    const result = method.apply(this, args);
    if (!matches(...args)) return result;
    if (--times === 0) restore();
    throw new TypeError("a bug");
  };
  return { [Symbol.dispose]: restore };
}

describe("a queue's command that throws in its leader", () => {
  const failNext = (matches) => throwing(PartitionQueues, "step", matches);

  it("changes nothing, and is reported as leaderFailed", async () => {
    const { world, members: [a, b] } = await clusterOf("abc", { partitions: 1 });
    const mail = queue(b, "q"), outcomes = [];
    await mail.add(1, { id: "kept", key: "k" });
    const calls = {
      add: () => mail.add(2, { id: "new" }),
      addBatch: () => mail.add(3),
      remove: () => mail.remove("kept"),
      retry: () => mail.retry("kept", { key: "k" }),
    };
    for (const [name, call] of Object.entries(calls)) {
      using _ = failNext(({ type }) => type === name);
      outcomes.push(
        await call().catch(({ reason, outcome }) => outcome === "not-done" ? reason : outcome),
      );
    }
    assertEquals(outcomes, Array(4).fill("leaderFailed"));
    assertEquals(await mail.stats(), { ...EMPTY, waiting: 1 });
    await world.advance(1_000);
    assertMatch(a.health.reasons.join(), /a command of a queue failed on a/);
  });

  it("ends a task whose report it was, and names the cause", memberOnly("internals"), async () => {
    const { world, members: [a] } = await clusterOf("a", { partitions: 1 });
    const mail = queue(a, "q", { keepResultMs: 60_000 });
    const { started, handler } = gated();
    await mail.add(1, { id: "task" });
    mail.work(handler);
    await world.advance(100);
    // The report first rides on a claim, and is then repeated alone.
    using _ = throwing(PartitionQueues, "step", ({ reports }) => reports?.length > 0, 2);
    started[0].finish("ok");
    await assertRefused(mail.result("task"), "resultNotStored", "its leader failed");
  });

  it("is followed by another load if the first cannot announce its tasks", async () => {
    const { world, members: [a] } = await clusterOf("a", { partitions: 1 });
    const mail = queue(a, "q"), { started, handler } = gated();
    await mail.add(1);
    using _step = failNext(() => true);
    using _start = throwing(Watches, "update", (_queue, _partition, index) => index);
    await assertRefused(mail.add(2), "leaderFailed");
    mail.work(handler, { concurrency: 2 });
    await world.advance(1_000);
    assertMatch(a.health.reasons.join(), /loading tasks failed/);
    assertEquals(started.length, 0);
    await world.advance(6_000);
    assertEquals(started.map(({ data }) => data), [1]);
  });
});
