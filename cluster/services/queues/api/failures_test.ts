// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { assertRefused, clusterOf, range, usageOf } from "../../../store/_harness.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { memberOnly, queue } from "../../../../tests/support/callers.ts";
import { elapse, EMPTY, gated, keyLedBy } from "./_harness.ts";

describe("a queue under failures", () => {
  it(
    "counts a crash as an attempt, and keeps a task whose last one crashed",
    memberOnly("leases"),
    async () => {
      const { world, members: [a, b, c] } = await clusterOf("abc");
      const [first, second] = [gated(), gated()];
      queue(b, "q").work(first.handler, { concurrency: 2 });
      await queue(a, "q").add("again", { key: keyLedBy(b) });
      await queue(a, "q").add("last", { key: keyLedBy(a), attempts: 1 });
      await world.advance(100);
      queue(c, "q").work(second.handler, { concurrency: 2 });
      world.crash("b");
      await world.advance(15_000);
      assertEquals(second.started.map(({ data, attempt }) => [data, attempt]), [["again", 2]]);
      assert(second.started[0].token > first.started[0].token);
      const failed = await Array.fromAsync(queue(a, "q").failed());
      assertEquals(failed.map(({ data, error }) => [data, error]), [
        ["last", "The worker's member stopped or lost its lease"],
      ]);
    },
  );

  it("keeps claims, order, delays and failures when the leader crashes", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const [mail, key] = [queue(b, "q"), keyLedBy(a)];
    const { started, handler } = gated();
    for (const member of [b, c]) queue(member, "q").work(handler, { concurrency: 5 });
    await mail.add("failed", { key, attempts: 1 });
    for (const i of range(20)) await mail.add(i, { key });
    await mail.add("delayed", { key, delayMs: 60_000 });
    started[0].fail(new Error("no"));
    await world.advance(100);
    world.crash("a");
    await world.advance(20_000);
    assertEquals(await mail.stats(), { waiting: 19, delayed: 1, active: 1, failed: 1 });
    assertEquals([started.length, started[1].signal.aborted], [2, false]);
    for (const _ of range(20)) await world.advance(50, started.at(-1).finish());
    assertEquals(started.map(({ data }) => data), ["failed", ...range(20)]);
    await world.advance(40_000);
    assertEquals(started.at(-1).data, "delayed");
  });

  it(
    "repeats a task whose report was lost with its partition, and leaves a running one alone",
    memberOnly("leases"),
    async () => {
      const { world, members: [a], join } = await clusterOf("abc", { evictAfterMs: 20_000 });
      await join("voter", { weight: 0 });
      const worker = await join("worker", { weight: 0 });
      await world.advance(5_000);
      const [mail, key] = [queue(worker, "q"), keyLedBy(a)];
      const otherKey = range(1_000).map((i) => `other${i}`)
        .find((other) => a.partition(other) === a.partition(key));
      const { started, handler } = gated();
      await mail.add("reported", { key });
      await mail.add("running", { key: otherKey });
      await mail.add("next", { key });
      mail.work(handler, { concurrency: 2 });
      await world.advance(100);
      world.split(["b"], ["a", "c", "voter", "worker"]);
      await world.advance(10_000);
      await world.advance(100, started[0].finish());
      await world.advance(100, started[2].finish());
      world.crash("a");
      world.crash("c");
      world.split();
      for (const name of "ac") await join(name);
      await world.advance(20_000);
      assertEquals(started.map(({ data }) => data), ["reported", "running", "next", "reported"]);
      await world.advance(100, started[3].finish());
      assertEquals([started.at(-1).data, started[1].signal.aborted], ["next", false]);
    },
  );

  it("aborts the task of an isolated member before another member starts it", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const first = gated();
    const wasAborted = [];
    queue(b, "q").work(first.handler);
    await queue(a, "q").add(1, { backoffMs: 0, key: keyLedBy(a) });
    await world.advance(100);
    queue(c, "q").work(() => {
      wasAborted.push(first.started[0].signal.aborted);
      return new Promise(() => {});
    });
    world.split(["b"], ["a", "c"]);
    await world.advance(3_000);
    assert(!first.started[0].signal.aborted);
    await world.advance(35_000);
    assertEquals(wasAborted, [true]);
    world.split();
    await world.advance(10_000);
    first.started[0].fail(new Error("late"));
    await world.advance(5_000);
    assertEquals(await queue(a, "q").stats(), { ...EMPTY, active: 1 });
    await queue(a, "q").add(2);
    await world.advance(100);
    assertEquals(first.started.map(({ data }) => data), [1, 2]);
  });

  it("waits for a result through an outage that is longer than the timeout of a read", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const tasks = queue(a, "q", { keepResultMs: 60_000 });
    const result = tasks.result(await tasks.add(1)).catch((error) => error);
    world.split(["a"], ["b", "c"]);
    await world.advance(45_000);
    world.split();
    queue(b, "q").work(() => "done");
    await world.advance(15_000);
    assertEquals(await result, "done");
  });

  it("releases a claim whose response never came, without counting it", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const { requests } = runtimeOf(b);
    const run = requests.run.bind(requests);
    let losses = 1;
    requests.run = (partition, operation, ...rest) =>
      run(partition, operation, ...rest).then((result) => {
        if (!operation.text?.includes('"claim"') || losses-- <= 0) return result;
        throw new ClusterError("timeout", "timed out", { outcome: "unknown" });
      });
    const attempts = [];
    queue(b, "q").work(({ attempt }) => void attempts.push(attempt));
    await queue(a, "q").add(1);
    await world.advance(2_000);
    assertEquals([losses < 0, attempts, await queue(a, "q").stats()], [true, [1], EMPTY]);
  });

  it("works on while one partition does not respond", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    await queue(a, "q").add("stalled", { key: keyLedBy(a) });
    const { requests } = runtimeOf(b);
    const run = requests.run.bind(requests);
    const stall = Promise.withResolvers();
    requests.run = (partition, ...rest) =>
      partition === a.partition(keyLedBy(a))
        ? stall.promise.then(() => run(partition, ...rest))
        : run(partition, ...rest);
    const { started, handler } = gated();
    queue(b, "q").work(handler);
    await world.advance(100);
    await queue(a, "q").add("other", { key: keyLedBy(c) });
    await world.advance(1_500);
    await world.advance(100, stall.resolve());
    assertEquals(await queue(a, "q").stats(), { ...EMPTY, active: 1, waiting: 1 });
    await world.advance(100, started[0].finish());
    assertEquals(started.map(({ data, attempt }) => [data, attempt]), [
      ["other", 1],
      ["stalled", 1],
    ]);
  });
});

describe("a full queue", () => {
  it("drains after every task has failed once, within half the budget more", async () => {
    const maxDataBytes = 4 * 2 ** 20;
    const { world, members: [a] } = await clusterOf("a", { maxDataBytes });
    const mail = queue(a, "q");
    let [added, done, peakBytes] = [0, 0, 0];
    for (let isFull = false; !isFull;) {
      await Promise.all(range(100).map(() => mail.add(0).then(() => added++, () => isFull = true)));
    }
    mail.work(({ attempt }) => {
      peakBytes = Math.max(peakBytes, usageOf(a).entryBytes);
      if (attempt === 1) throw new Error("x".repeat(1_000));
      done++;
    }, { concurrency: 200 });
    await world.advance(5_000);
    assertEquals(done, added);
    assert(peakBytes > maxDataBytes && peakBytes < 1.5 * maxDataBytes, `${peakBytes}`);
  });
});

describe("closing", () => {
  it("a worker waits for its tasks, and takes no more", async () => {
    const { members: [a, b], world } = await clusterOf("ab");
    const worker = queue(b, "q").work(() => elapse(b, 60_000), { concurrency: 2 });
    await Promise.all(range(5).map((i) => queue(a, "q").add(i)));
    await world.advance(100);
    await worker.close();
    assertEquals(await queue(a, "q").stats(), { ...EMPTY, waiting: 3 });
  });

  it("a worker with a signal releases its tasks", async () => {
    const { members: [a, b], world } = await clusterOf("ab");
    const [first, second] = [gated(), gated()];
    const worker = queue(b, "q").work(first.handler);
    await queue(a, "q").add(1, { attempts: 1 });
    await world.advance(100);
    queue(a, "q").work(second.handler);
    await worker.close({ signal: AbortSignal.abort() });
    await world.advance(100, first.started[0].finish());
    assertEquals([first.started[0].signal.aborted, second.started[0].attempt], [true, 1]);
    assertEquals(await queue(a, "q").stats(), { ...EMPTY, active: 1 });
  });

  it(
    "a member finishes short tasks, and returns the others without counting their attempts",
    memberOnly("leases"),
    async () => {
      const { members: [a, b, c], world, warnings } = await clusterOf("abc", {
        drainTimeoutMs: 10_000,
      });
      queue(b, "q").work(async ({ data }) => {
        await elapse(b, data === "long" ? 60_000 : 2_000);
        if (data === "refused") throw new Error("The database pool has ended");
      }, { concurrency: 3 });
      for (const data of ["short", "long", "refused"]) {
        await queue(a, "q").add(data, { attempts: 1 });
      }
      await world.advance(100);
      const seen = [];
      queue(c, "q").work(({ data, attempt }) => void seen.push([data, attempt]));
      await b.close();
      await world.advance(100);
      assertEquals([seen, await queue(a, "q").stats()], [[["refused", 1], ["long", 1]], EMPTY]);
      assertEquals(warnings.filter((line) => line.includes("outlasted the shutdown")).length, 1);
    },
  );

  it("the last member commits the reports of its tasks", memberOnly("leases"), async () => {
    const { members: [a], world } = await clusterOf("a");
    const { data } = runtimeOf(a);
    queue(a, "q").work(() => elapse(a, 8_000));
    await queue(a, "q").add(1);
    await world.advance(100);
    const tasks = () =>
      data.replicas.all.values().flatMap(({ replica }) => replica.entries.keys())
        .filter((key) => key.includes('"tasks"')).toArray().length;
    const left = [tasks()];
    runtimeOf(a).drains.add(() => left.push(tasks()));
    await a.close();
    assertEquals(left, [1, 0]);
  });
});

describe("a backup", () => {
  it("moves queues to a cluster of another size, where active tasks wait again", async () => {
    const source = await clusterOf("abc");
    const mail = queue(source.members[0], "q");
    const before = gated();
    mail.work(before.handler);
    await mail.add("failed", { attempts: 1, id: "f" });
    await source.world.advance(100);
    before.started[0].fail(new Error("no"));
    for (const i of range(10)) await mail.add(i, { key: "k" });
    await mail.add("delayed", { delayMs: 120_000, id: "d" });
    const bytes = await new Response(source.members[1].backup()).bytes();

    const { world, members: [a, b] } = await clusterOf("ab", { partitions: 11 });
    const restored = queue(a, "q");
    const seen = [];
    let isRestored = false;
    const early = queue(b, "q").work(() => {});
    await restored.add("leaves no data behind");
    await world.advance(100).then(() => early.close());
    queue(b, "q").work(({ data, attempt, token }) => {
      seen.push([data, attempt, token > before.started[1].token]);
    });
    await a.restore(new Blob([bytes]).stream(), {
      onProgress: () => isRestored ||= seen.length > 0,
    });
    await world.advance(1_000);
    assertEquals([isRestored, seen], [false, range(10).map((i) => [i, 1, true])]);
    assertEquals(await restored.stats(), { ...EMPTY, delayed: 1, failed: 1 });
    await assertRefused(a.restore(new Blob([bytes]).stream()), "notEmpty");
    await restored.add("duplicate", { id: "d" });
    assertEquals(await restored.retry("f"), true);
    await world.advance(130_000);
    assertEquals(seen.slice(10).map(([data]) => data), ["failed", "delayed"]);
  });
});
