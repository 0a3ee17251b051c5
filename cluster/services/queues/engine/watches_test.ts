// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Task } from "../core/task.ts";
import { TaskIndex } from "../core/task_index.ts";
import { Watches } from "./watches.ts";

/** Workers that watch again after each response, and never claim. */
function leader(workers) {
  const timers = new Set();
  let nowMs = 0;
  const setTimer = (ms, act) => {
    const timer = { dueMs: nowMs + ms, act };
    timers.add(timer);
    return () => timers.delete(timer);
  };
  const watches = new Watches({ setTimer }, 1_000);
  const told = [];
  const watch = (worker, version = 0) =>
    watches.watch({ queue: "q", version }).then((ready) => {
      for (const [partition] of ready.partitions) told.push(worker + partition);
      watch(worker, ready.version);
    });
  for (const worker of workers) watch(worker);
  return {
    watches,
    watch,
    claim: (partition) => watches.update("q", partition, undefined),
    announce(partition, count) {
      const index = new TaskIndex("q", () => null);
      for (let i = 0; i < count; i++) index.add(new Task(`${i}`, 1, i, 0, 0));
      watches.update("q", partition, index);
    },
    /** Who has been told of which partition since the last call. */
    async after(ms) {
      for (const endMs = nowMs + ms; nowMs < endMs;) {
        nowMs++;
        for (const timer of timers) if (timer.dueMs <= nowMs && timers.delete(timer)) timer.act();
        await Promise.resolve();
      }
      return told.splice(0).sort();
    },
  };
}

describe("Watches", () => {
  it("tells one worker of each task that is claimed in time", async () => {
    const { announce, claim, after } = leader("abc");
    for (const partition of [0, 1, 2]) announce(partition, 1);
    assertEquals(await after(9), ["a0", "b1", "c2"]);
    claim(0);
    assertEquals(await after(10), []);
    for (const partition of [1, 2]) claim(partition);
    assertEquals(await after(100), []);
  });

  it("tells as many arriving workers as there are tasks, and all if the tasks stay", async () => {
    const { announce, watch, after } = leader("");
    announce(0, 2);
    for (const worker of "abc") watch(worker);
    assertEquals(await after(9), ["a0", "b0"]);
    assertEquals(await after(1), ["c0"]);
    assertEquals(await after(100), []);
  });

  it("tells a worker later of a task that its response left out", async () => {
    const { announce, claim, after } = leader("ab");
    for (const partition of [0, 1, 2]) {
      announce(partition, 1);
      await after(1);
    }
    for (const partition of [0, 2]) claim(partition);
    assertEquals(await after(17), ["a1", "b1"]);
    assertEquals(await after(100), []);
  });

  it("announces a partition again only for a higher priority, a new kind or a first suspect", async () => {
    const { watches, after } = leader("a");
    const index = { backlog: [1] };
    const steps = [
      [{ priority: 1, kinds: 1 }, ["a0"]],
      [{ priority: 1, kinds: 1 }, []],
      [{ priority: 2, kinds: 1 }, ["a0"]],
      [{ priority: 2, kinds: 3 }, ["a0"]],
      [{ priority: 1, kinds: 4 }, []],
      [{ priority: 1, kinds: 4, isSuspect: true }, ["a0"]],
      [{ priority: 1, kinds: 4, isSuspect: true }, []],
    ];
    for (const [step, told] of steps) {
      Object.assign(index, { next: () => step, ready: { kinds: step.kinds, first: step } });
      watches.update("q", 0, index);
      assertEquals(await after(50), told, JSON.stringify(step));
    }
  });

  it("responds for a request's further queues", async () => {
    const { watches, announce } = leader("");
    announce(7, 1);
    const ready = await watches.watch({ queue: "a", version: 0, others: [["b", 0], ["q", 0]] });
    assertEquals(ready.others.map(([at, [[partition]]]) => [at, partition]), [[1, 7]]);
  });

  it("refuses more than 65,536 watches, until they time out after a lease", async () => {
    const { watches, after } = leader("");
    const isRefused = async (others) =>
      await Promise.race([watches.watch({ queue: "q", version: 0, others }), "waits"]) === null;
    assertEquals(await isRefused(Array(65_535).fill(["r", 0])), false);
    await after(999);
    assertEquals(await isRefused(), true);
    await after(1);
    assertEquals(await isRefused(), false);
  });
});
