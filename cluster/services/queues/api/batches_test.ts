// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { queueCountersOf } from "../caller/counters.ts";
import { clusterOf, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { memberOnly, queue } from "../../../../tests/support/callers.ts";
import { EMPTY } from "./_harness.ts";

async function drained(world, tasks) {
  const seen = [];
  tasks.work(({ data }) => void seen.push(data));
  await world.advance(10_000);
  return seen;
}

describe("adds that are started together", () => {
  it("share a log entry, up to 16 KiB of data", async () => {
    const { members: [a] } = await clusterOf("ab", { partitions: 1 });
    const tasks = queue(a, "q");
    await tasks.add(0);
    const { log } = runtimeOf(a).data.replica(0);
    for (const [length, entries] of [[2, 1], [4_096, 10]]) {
      const before = log.lastIndex;
      await Promise.all(range(40).map(() => tasks.add("x".repeat(length - 2))));
      assertEquals(log.lastIndex - before, entries);
    }
  });

  it("keep their queues, their options and their order with other calls", async () => {
    const { world, members: [a] } = await clusterOf("ab", { partitions: 1 });
    const tasks = queue(a, "q");
    await tasks.add("a");
    void queue(a, "other").add("other");
    const options = [{}, { id: "c" }, {}, { delayMs: 500 }, {}, { priority: 1 }];
    options.forEach((one, at) => void tasks.add("bcdefg"[at], one));
    assertEquals(await tasks.stats(), { ...EMPTY, waiting: 6, delayed: 1 });
    assertEquals(await drained(world, tasks), [..."gabcdfe"]);
  });

  it("keep their attempts and backoffs", async () => {
    const { world, members: [a] } = await clusterOf("a", { partitions: 1 });
    const tasks = queue(a, "q");
    const runs = [0, 0, 0];
    [[1, 0], [2, 0], [2, 60_000]].forEach(([attempts, backoffMs], at) =>
      void tasks.add(at, { attempts, backoffMs })
    );
    tasks.work(({ data }) => Promise.reject(new Error(`run ${++runs[data]}`)));
    await world.advance(1_000);
    assertEquals(runs, [1, 2, 1]);
  });

  it("are refused one by one at maxBytes", async () => {
    const { world, members: [a] } = await clusterOf("ab", { partitions: 1 });
    const tasks = queue(a, "q", { maxBytes: 2_000 });
    const data = range(50).map((i) => `${i}`.padEnd(100));
    const reasons = await Promise.all(
      data.map((one) => tasks.add(one).then(() => {}, ({ reason }) => reason)),
    );
    assertEquals([reasons[0], reasons[49]], [undefined, "full"]);
    assertEquals(await drained(world, tasks), data.filter((_, at) => !reasons[at]));
  });

  it("each count as a failure on a full member", async () => {
    const { members: [a] } = await clusterOf("a", { partitions: 1, maxDataBytes: 2 ** 20 });
    const tasks = queue(a, "q");
    await tasks.add("x".repeat(900_000));
    await tasks.add("x".repeat(900_000));
    const results = await Promise.allSettled(range(5).map((i) => tasks.add(i)));
    assert(results.every(({ reason }) => reason?.reason === "full"));
    assertEquals(queueCountersOf(runtimeOf(a)).of("q").adds.failures.get("full"), 5);
  });

  it(
    "each count as a failure if the queue's policy cannot be committed",
    memberOnly("internals"),
    async () => {
      const { world, members: [a] } = await clusterOf("abc", { partitions: 1 });
      world.split(["a"], ["b", "c"]);
      const tasks = queue(a, "q", { maxBytes: 2_000 });
      const [{ reason }] = await Promise.allSettled(range(5).map((i) => tasks.add(i)));
      assertEquals([...queueCountersOf(runtimeOf(a)).of("q").adds.failures], [[reason.reason, 5]]);
    },
  );

  it("each count in the latency histogram", async () => {
    const { members: [a] } = await clusterOf("a", { partitions: 1 });
    await Promise.all(range(5).map((i) => queue(a, "q").add(i)));
    assertEquals(queueCountersOf(runtimeOf(a)).of("q").adds.latency.stats.count, 5);
  });

  it("are stored although the member leaves at once", async () => {
    const { members: [a, b] } = await clusterOf("abc");
    await Promise.all([...range(10).map((i) => queue(a, "q").add(i)), a.leave()]);
    assertEquals(await queue(b, "q").stats(), { ...EMPTY, waiting: 10 });
  });

  it("run once each, whenever the leader crashes", async () => {
    for (const afterMs of range(6)) {
      const { world, members } = await clusterOf("abc", { partitions: 1 });
      const tasks = queue(members.find((one) => !one.isLeader("")), "q");
      await tasks.add(-1);
      const added = Promise.all(range(20).map((i) => tasks.add(i)));
      await world.advance(afterMs);
      world.crash(members.find((one) => one.isLeader("")).self.name);
      const seen = await drained(world, tasks);
      await added;
      assertEquals(seen, [-1, ...range(20)]);
    }
  });
});
