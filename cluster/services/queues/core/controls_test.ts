// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { nameOf, Partition } from "./_harness.ts";
import { KEYED, KEYLESS } from "./commands.ts";
import { Hints } from "./hints.ts";
import { addGrant, nextGrantMs } from "./rate.ts";
import { resultKey, stateKey, taskKey, withoutClaim } from "./records.ts";

for (const failsOver of [false, true]) {
  const partitionWith = (policy = {}) => new Partition(policy, failsOver);

  describe(`the controls of a queue, ${failsOver ? "with a failover after each command" : "at one leader"}`, () => {
    it("start a key's tasks in order up to its concurrency, past one in backoff", () => {
      const q = partitionWith({ concurrency: 2 });
      q.add("a1 a2 a3 a4", { attempts: 2, backoffMs: 100 });
      assertEquals([q.claim(), q.claim()], ["a1 a2", ""]);
      q.end("a1", "failed", "no");
      assertEquals([q.claim(), q.claimAfter(100)], ["a3", ""]);
      q.end("a3 a2", "released");
      assertEquals(q.claim(), "a1' a2");
    });

    it("let a delayed task block its key, but not the retry of an earlier one", () => {
      const q = partitionWith({ concurrency: 9 });
      q.add("a1", { attempts: 2 });
      q.add("a2", { delayMs: 10 });
      q.add("a3");
      q.end(q.claim(), "failed", "no");
      assertEquals([q.claim(), q.claimAfter(10)], ["a1'", "a2 a3"]);
    });

    it("apply a changed policy to the tasks that exist", () => {
      const q = partitionWith();
      q.add("a1 a2 a3 a4 a5 a6");
      const under = (policy) => (q.record = { policy }, q.claim());
      assertEquals([q.claim(), under({ concurrency: 3 })], ["a1", "a2 a3"]);
      q.end("a1 a3", "done");
      const rate = (limit, windowMs) => under({ concurrency: 9, rate: { limit, windowMs } });
      assertEquals(
        [under({}), rate(1, 99), rate(2, 99), q.claimAfter(50), rate(2, 9)],
        ["", "a4", "a5", "", "a6"],
      );
    });

    it("limit the rate of each key, also of one that had no task in between", () => {
      const q = partitionWith({ concurrency: 9, rate: { limit: 2, windowMs: 100 } });
      q.add("a1");
      q.end(q.claim(), "done");
      q.add("a2 a3 a4 b1 b2 b3");
      assertEquals(q.claimAfter(30), "a2 b1 b2");
      assertEquals([q.index.backlog, q.index.nextDueMs], [[0, 0], 1_101]);
      assertEquals([q.claimAfter(70), q.claimAfter(1)], ["", "a3"]);
      q.add("x y z");
      assertEquals([q.claim(), q.claimAfter(30).split(" ").sort()], ["x y z", ["a4", "b3"]]);
    });

    it("run higher priorities first, and never reorder a key", () => {
      const q = partitionWith({ concurrency: 9 });
      for (
        const [id, priority] of [
          ["low", -1],
          ["b1", -2],
          ["x", 0],
          ["a1", 1],
          ["a2", 9],
          ["y", 2],
          ["z", 2],
        ]
      ) {
        q.add(id, { priority });
        q.step.wallMs++;
      }
      assertEquals([q.index.backlog, q.index.ready.sinceMs], [[2, 1_005, 2, KEYLESS], 1_000]);
      assertEquals(q.claim(), "y z a1 a2 x low b1");
    });

    it("replace a waiting or delayed task in its place, and a failed one at the end", () => {
      const q = partitionWith({ concurrency: 9 });
      const replace = (id, options) => q.add(id, { onDuplicate: "replace", ...options });
      q.add("a1");
      q.end(q.claim(), "failed", "no");
      q.add("a2 a3 b1 c1");
      assertEquals([q.add("a1"), q.add("a1", { onDuplicate: "error" })], [null, "duplicate"]);
      replace("a1");
      replace("a2", { delayMs: 10 });
      replace("c1", { priority: 1 });
      assertEquals(q.claimAfter(9), "c1 b1");
      replace("a2", { delayMs: 10, data: "222" });
      assertEquals([q.claimAfter(9), q.claimAfter(1), q.index.bytes], ["", "a2 a3 a1", 27]);
      assert(q.read(taskKey("q", nameOf("a2"))).endsWith("]222"));
    });

    it("run a task that was replaced while active once more, however its attempt ends", () => {
      for (const outcome of [["done"], ["released"], ["failed", "no"], undefined]) {
        const q = partitionWith();
        q.add("a1 a2");
        q.claim();
        q.add("a1 a1", { onDuplicate: "replace", delayMs: 10 });
        assertEquals(q.claim(), "");
        const key = stateKey("q", nameOf("a1"));
        if (outcome) q.end("a1", ...outcome);
        else q.failOver(q.entries.apply(key, withoutClaim(q.read(key)), 1)); // a restore
        assertEquals([q.claimAfter(9), q.claimAfter(1)], ["", "a1"]);
        q.end("a1", "done");
        assertEquals(q.claim(), "a2");
      }
    });

    it("delete failed tasks from the end of their retention", () => {
      const q = partitionWith({ keepFailedMs: 10 });
      for (const id of ["x", "a1", "y"]) {
        q.add(id);
        q.end(q.claimAfter(1), "failed", "no");
      }
      q.step.wallMs += 9;
      q.run({ type: "expire" });
      assertEquals([[...q.index.tasks.keys()], q.index.nextExpiryMs], [["y"], 1_013]);
    });

    it("keep only what takes no more memory when the queue or the member is full", () => {
      for (const full of [{ queueBytes: 500 }, { isFull: true }]) {
        const q = partitionWith({ keepResultMs: 10, maxBytes: 500 });
        q.add("x y z w");
        q.claim();
        Object.assign(q.step, full);
        q.end("x", "done", "7");
        q.end("y", "done", "7".repeat(300));
        q.end("z", "failed", "no", "{}");
        assertEquals([..."xy"].map((id) => q.read(resultKey("q", id))[0]), ["7", "!"]);
        assert(!q.read(stateKey("q", "z")).includes("details"));
        if (full.isFull) continue;
        const replace = (data) => q.add("w", { onDuplicate: "replace", data });
        assertEquals(
          [q.add("new"), q.add("w"), replace("2"), replace("22")],
          ["full", null, null, "full"],
        );
      }
    });
  });
}

describe("fairness", () => {
  it("gives keys turns, and alternates them with tasks that have none", () => {
    const q = new Partition({ concurrency: 9 });
    q.add("a1 a2 a3 x y b1 b2 c1 a4");
    assertEquals(q.index.backlog, [5, 1_000, 0, KEYED | KEYLESS]);
    assertEquals(Array.from({ length: 9 }, () => q.claim(1)).join(" "), "x a1 y b1 c1 a2 b2 a3 a4");
  });

  const claims = (hints, backlogs, count, except = []) =>
    Array.from({ length: count }, () => {
      const [partition] = hints.next(new Set(except));
      hints.delete(partition);
      hints.add(partition, backlogs[partition]);
      return partition;
    });

  it("rotates a worker over the partitions of the highest priority", () => {
    const hints = new Hints();
    const backlogs = [
      [9, 0, -1, KEYED | KEYLESS],
      [9, 1, 0, KEYED],
      [9, 5],
      [9, 4],
      [9, 7, 0, KEYED],
      [9, 9, 1, KEYED],
      [0, 0],
    ];
    backlogs.forEach((backlog, partition) => hints.add(partition, backlog));
    assertEquals(claims(hints, backlogs, 2), [5, 5]);
    assertEquals(claims(hints, backlogs, 6, [5]), [3, 1, 3, 4, 3, 1]);
    assertEquals(hints.next(new Set([0, 1, 2, 3, 4, 5])), undefined);
  });

  it("includes partition 0 in the rotation", () => {
    const hints = new Hints();
    const backlogs = [[9, 2, 0, KEYED], [9, 1, 0, KEYED]];
    backlogs.forEach((backlog, partition) => hints.add(partition, backlog));
    assertEquals(claims(hints, backlogs, 3), [0, 1, 0]);
  });

  it("reports the age of the oldest ready task, whichever key's turn it is", () => {
    const q = new Partition({ concurrency: 9 });
    q.add("a1 a2");
    q.step.wallMs++;
    q.add("b1");
    assertEquals([q.claim(1), q.index.ready.sinceMs], ["a1", 1_000]);
  });

  it("keeps a priority or a key that a late response or a failed claim does not show", () => {
    const hints = new Hints();
    const backlogs = [[9, 1], [9, 5], [9, 5]];
    hints.add(1, [1, 5, 1, KEYLESS]);
    hints.add(2, [1, 5, 0, KEYED]);
    backlogs.forEach((backlog, partition) => hints.add(partition, backlog));
    hints.delete(1);
    hints.restore(1, 9);
    claims(hints, backlogs, 1, [1, 2]);
    assertEquals(claims(hints, backlogs, 4), [1, 2, 0, 0]);
  });
});

describe("the rate limit of a key", () => {
  it("holds in every window, delays by at most 1/32 of it, and keeps a bounded log", async () => {
    const rates = fc.record({
      limit: fc.integer({ min: 1, max: 90 }),
      windowMs: fc.integer({ min: 1, max: 900 }),
    });
    await fc.assert(
      fc.property(rates, fc.array(fc.nat(12), { minLength: 200 }), (rate, gapsMs) => {
        const [grants, times] = [[], []];
        for (const gapMs of gapsMs) {
          const wantedMs = (times.at(-1) ?? 0) + gapMs;
          const exactMs = Math.max(
            wantedMs,
            (times.at(-rate.limit) ?? -Infinity) + rate.windowMs + 1,
          );
          const atMs = Math.max(wantedMs, nextGrantMs(grants, rate));
          assert(atMs >= exactMs && atMs <= exactMs + (rate.limit > 32 ? rate.windowMs / 32 : 0));
          addGrant(grants, rate, atMs);
          times.push(atMs);
          assert(grants.length <= 2 * 34);
        }
      }),
      { seed: 46 },
    );
  });
});
