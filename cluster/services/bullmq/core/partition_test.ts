// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { memoryAt, newJob, randomOf, TestPartition } from "./_harness.ts";
import { READS, WRITES } from "./commands.ts";
import { FAILURE } from "./failures.ts";
import { BullmqPartition } from "./partition.ts";
import {
  encodeBody,
  JOB_STATES,
  KIND,
  parseEntryKey,
  placementOf,
  withoutLock,
} from "./records.ts";

const QUEUES = ["q", "r"];
const iteration = (nowMs) => ({ dueMs: 0, nowMs, data: "{}", opts: {} });

/** A valid command. Few ids and queues make commands meet, also in cycles of parents. */
function randomCommand(int, nowMs) {
  const pick = (...values) => values[int(values.length)];
  const id = () => pick("a", "b", "c", "d", `${1 + int(12)}`);
  const flag = () => int(2) === 0;
  const job = () =>
    newJob({
      id: pick(undefined, id()),
      timestamp: nowMs,
      delay: pick(0, 0, 30),
      priority: pick(0, 0, 1, 2),
      lifo: flag(),
      hasChildren: int(5) === 0,
      parent: pick(undefined, {
        id: id(),
        queueKey: pick(...QUEUES),
        [pick("none", "fpof", "cpof", "idof", "rdof")]: true,
      }),
      deduplication: pick(undefined, undefined, {
        id: pick("x", "y"),
        ttl: pick(0, 50),
        replace: flag(),
        extend: flag(),
        keepLastIfActive: flag(),
      }),
    });
  const attempt = () => ({ id: id(), token: pick("t", "t", "0"), nowMs });
  const claim = () => ({ token: "t", nowMs, lockMs: 300, retention: { failed: { count: 1 } } });
  const state = pick("completed", "failed");
  const retention = pick({}, { count: 0 }, { count: 2 }, { age: 0.1 });
  const finish = { state, text: "1", retention, maxAttempts: 1, maxPoints: 2 };
  const [name, ...args] = pick(
    ["addJobs", [job(), job()]],
    ["addFlow", [job(), job(), job()].map((job) => ({ queue: pick(...QUEUES), job }))],
    ["claim", claim()],
    ["claim", claim()],
    ["finish", attempt(), finish, pick(null, claim())],
    ["finish", attempt(), finish, null],
    ["postpone", attempt(), 20, flag(), null],
    ["retryNow", attempt(), flag()],
    ["giveBack", attempt()],
    ["awaitChildren", attempt(), null],
    ["recoverStalled", 1, 10],
    ["setPriority", id(), int(3), flag()],
    ["retryFinished", id(), state, { isFirst: flag() }],
    ["addLog", id(), "row", int(3)],
    ["remove", id(), flag()],
    pick(["removeUnprocessedChildren", id()], ["removeParent", id()], ["enqueueAll", state, nowMs]),
    pick(
      ["clean", pick(...JOB_STATES), nowMs, 2, null],
      ["drain", flag(), null],
      ["trimEvents", 5],
    ),
    pick(
      ["upsertScheduler", "s", { every: pick(10, 40) }, iteration(nowMs)],
      ["removeScheduler", "s"],
    ),
  );
  return [name, pick(...QUEUES), ...args];
}

function listsOf(partition) {
  const lists = [...JOB_STATES, "schedulers"];
  return partition.batch(QUEUES.flatMap((queue) => [
    ...lists.map((list) => ["range", queue, list, 0, -1, true]),
    ...["a", "b", "c", "d"].map((id) => ["children", queue, id, "unprocessed", 0, -1]),
  ]));
}

describe("BullmqPartition", () => {
  it("rebuilds the same lists from its entries, and leaves none behind", () => {
    for (let seed = 1; seed <= 40; seed++) {
      const int = randomOf(seed), partition = new TestPartition();
      try {
        for (let step = 0; step < 100; step++) {
          partition.advance(int(20));
          // Half of the seeds have a budget that trims events, and often is full.
          if (seed % 2) partition.now.memory = memoryAt([0, 0, 0.9, 1, 1.2, 1.45][int(6)], 64_000);
          const commands = Array.from(
            { length: 1 + int(4) },
            () => randomCommand(int, partition.now.wallMs),
          );
          assert(partition.batch(commands).every(Array.isArray));
          if (step % 10 > 0) continue;
          const before = [listsOf(partition), partition.events()];
          partition.failOver();
          assertEquals([listsOf(partition), partition.events()], before);
        }
        partition.now.memory = memoryAt(0);
        partition.batch(
          QUEUES.flatMap((queue) => [["setPaused", queue, true], ["obliterate", queue, true]]),
        );
        const left = partition.entries.keys().filter((key) =>
          parseEntryKey(key).kind !== KIND.deduplication ||
          partition.entries.get(key).expiresAtMs === Infinity
        );
        assertEquals([left, partition.core.indexes.size], [[], 0]);
      } catch (cause) {
        throw new Error(`seed ${seed}: ${cause.message}`, { cause });
      }
    }
  });

  it("loads its indexes in small slices, and misses no job when other entries expire", () => {
    const partition = new TestPartition(), { entries } = partition;
    for (let i = 0; i < 1_000; i++) partition.add(1, { deduplication: { id: `${i}`, ttl: 1 } });
    const ids = partition.ids("waiting");
    const expiring = entries.keys().filter((key) => parseEntryKey(key).kind === KIND.deduplication);
    const core = partition.core = new BullmqPartition((key) => entries.get(key).text);
    let loaded = 0;
    for (const work of core.load(entries)) {
      const { size } = core.view("q", partition.now).list("waiting");
      assert(work < 1_100 && size - loaded <= work / 7, `${size - loaded} jobs for ${work}`);
      loaded = size;
      for (const key of expiring.splice(0, 500)) entries.apply(key, null, 1);
    }
    assertEquals([partition.ids("waiting"), expiring], [ids, []]);
  });

  it("tells a claim that a later command of its batch has added a job", () => {
    const partition = new TestPartition();
    const claim = (queue) => ["claim", queue, { token: "t", nowMs: 1_000, lockMs: 1 }];
    const responses = partition.batch([
      claim("q"),
      claim("r"),
      ["meta", "q"],
      ["addJobs", "q", [
        newJob(),
      ]],
    ]);
    assertEquals(responses, [[{ hasMissed: true }], [{}], [{}], [["1"]]]);
  });

  it("refuses malformed commands one by one, and never throws", async () => {
    const partition = new TestPartition();
    const names = fc.constantFrom(...Object.keys({ ...READS, ...WRITES }), "toString", 7);
    const int = randomOf(1);
    const damage = (value, junk) => {
      if (typeof value !== "object" || value === null || int(4) === 0) return junk;
      const keys = Object.keys(value);
      const key = keys[int(keys.length)];
      return Object.assign(structuredClone(value), key && { [key]: damage(value[key], junk) });
    };
    await fc.assert(
      fc.property(
        names,
        fc.array(fc.jsonValue(), { maxLength: 4 }),
        fc.string(),
        (name, args, text) => {
          const damaged = damage(randomCommand(int, 1_000), args[0] ?? -1e308);
          const responses = partition.batch([[name, "q", ...args], damaged, ["meta", "other"]]);
          assertEquals(responses.at(-1), [{}]);
          partition.batch(text);
        },
      ),
      { seed: 1, numRuns: 1_500 },
    );
    assertMatch(partition.batch([["remove", "q", "a\0b", true]])[0], /without NUL/);
    assertMatch(partition.batch([["remove", "q", "a".repeat(4_097), true]])[0], /4096 characters/);
    assertEquals(partition.batch([["remove", "q", "a".repeat(4_096), true]]), [[1]]);
    assertMatch(partition.batch([["setPaused", "q", true]], false)[0], /does not know it/);
  });

  it("stores neither reads nor the data of claimed jobs for a retry", () => {
    const partition = new TestPartition();
    const claim = ["claim", "q", { token: "t", nowMs: 1_000, lockMs: 1 }];
    const [, [{ job }]] = partition.batch([["addJobs", "q", [newJob()]], claim, ["isMaxed", "q"]]);
    assertEquals(job.body, newJob().body);
    assertEquals(JSON.parse(partition.step.storedResponse), [[["1"]], [{ id: "1" }], null]);
  });

  it("leaves out what a caller can ask for again once a response is large", () => {
    const partition = new TestPartition();
    partition.add(2, { body: encodeBody("job", {}, `"${"x".repeat(3 * 2 ** 20)}"`) });
    const read = ["job", "q", "1", true];
    const claim = ["claim", "q", { token: "t", nowMs: 1_000, lockMs: 1 }];
    const responses = partition.batch([read, read, read, claim]);
    assertEquals(responses.slice(2), [null, [{ id: "1" }]]);
    assert(responses[1][0].body.length > 2 ** 20);
  });

  it("adds a flow whole or not at all", () => {
    const partition = new TestPartition();
    const node = (id, parentId) => ({
      queue: "q",
      job: newJob({
        id,
        hasChildren: !parentId,
        parent: parentId && { id: parentId, queueKey: "q" },
      }),
    });
    assertEquals(partition.run("addFlow", [node("p"), node("c", "p")]), ["p", "c"]);
    for (const last of [node("c", "p3"), node("d", "p3")]) {
      const flow = [node("p2"), node("d", "p2"), node("p3"), last];
      assertEquals(partition.run("addFlow", flow), { refusal: FAILURE.otherParent, position: 3 });
      assertEquals(partition.step.writes, []);
    }
    const flows = [node("e", "missing"), node("p3"), node("f", "e"), node("g", "p3")];
    assertEquals(partition.run("addFlow", flows), [FAILURE.noParent, "p3", FAILURE.noParent, "g"]);
    assertEquals(partition.ids("waiting"), ["c", "g"]);
  });

  it("renews locks without a write, and starts each again at a new leader", () => {
    const partition = new TestPartition();
    partition.add(2);
    partition.claim();
    partition.claim();
    partition.advance(999);
    assertEquals(partition.run("renewLocks", [["1", "t"], ["2", "other"], ["3", "t"]], 1_000), [
      "2",
      "3",
    ]);
    assertEquals(partition.step.writes, []);
    partition.advance(1);
    assertEquals(partition.finish("2"), FAILURE.noLock);
    assertEquals(partition.run("extendLock", "1", "t", 5_000), 1);
    partition.failOver();
    partition.advance(4_999);
    assertEquals(
      [partition.finish("1", {}, "other"), partition.finish("1")],
      [FAILURE.otherLock, null],
    );
  });

  it("recovers a job without a lock at its second check, and fails one that stalls too often", () => {
    const partition = new TestPartition();
    partition.add(2);
    const check = (
      afterMs,
    ) => (partition.advance(afterMs), partition.run("recoverStalled", 1, 500));
    for (const failure of [undefined, "job stalled more than allowable limit"]) {
      assertEquals(partition.claim().id, "1");
      assertEquals([check(1_000), check(499), check(1)], [[], [], ["1"]]);
      assertEquals(partition.run("job", "1", false).fields.deferredFailure, failure);
    }
    partition.claim();
    assertEquals([check(500), check(499)], [[], []]);
    partition.failOver();
    assertEquals([check(0), check(999), check(500)], [[], [], ["1"]]);
  });

  it("extends a lock only for its holder", () => {
    const partition = new TestPartition();
    partition.add(1);
    partition.claim();
    const extend = (id, token) => partition.run("extendLock", id, token, 5_000);
    assertEquals([extend("2", "t"), extend("1", "other"), extend("1", "t")], [0, 0, 1]);
    partition.advance(4_999);
    assertEquals(partition.finish("1"), null);
  });

  it("fails the stalled job of a scheduler only once that is removed", () => {
    const partition = new TestPartition();
    const [id] = partition.run("upsertScheduler", "s", { every: 1e6 }, iteration(1_000));
    const stall = () => {
      partition.claim();
      partition.run("recoverStalled", 0, 0);
      partition.advance(1_000);
      assertEquals(partition.run("recoverStalled", 0, 0), [id]);
      return partition.run("job", id, false).fields.deferredFailure;
    };
    assertEquals(stall(), undefined);
    partition.run("removeScheduler", "s");
    assertMatch(stall(), /stalled more than/);
  });

  it("limits claims by the leader's clock", () => {
    const partition = new TestPartition();
    partition.add(4);
    const claim = () => partition.claim("t", { max: 2, durationMs: 100, nowMs: 0 });
    assertEquals(
      [partition.run("limiter", 0), claim().id, partition.run("limiter", 2)],
      [-2, "1", 0],
    );
    partition.advance(40);
    assertEquals([claim().id, claim(), partition.run("limiter", 0)], ["2", { limitedMs: 60 }, 60]);
    partition.advance(60);
    assertEquals(claim().id, "3");
    assertEquals([partition.run("setLimiter", 500), claim()], [1, { limitedMs: 500 }]);
    assertEquals([partition.run("setLimiter", null), partition.run("setLimiter", null)], [1, 0]);
  });

  it("frees a deduplication id by the leader's clock, later if it is extended", () => {
    const partition = new TestPartition();
    const add = (afterMs, more) => {
      partition.advance(afterMs);
      return partition.add(1, { deduplication: { id: "x", ttl: 100, ...more }, delay: 9_000 })[0];
    };
    assertEquals(
      [add(0), add(99), add(1), add(99, { extend: true }), add(99), add(1)],
      [..."113336"],
    );
    assertEquals([add(50, { replace: true }), add(49), add(1)], [..."779"]);
    assertEquals([add(50, { replace: true, extend: true }), add(99)], ["10", "10"]);
  });

  it("on a full member refuses adds, but completes jobs and runs schedulers", () => {
    const partition = new TestPartition();
    partition.add(2);
    partition.run("upsertScheduler", "s", { every: 10, startDate: 1_010 }, iteration(1_000));
    partition.add(1, { delay: 20, id: "later" });
    partition.now.memory = memoryAt(1);
    assertEquals(
      [...partition.add(1), ...partition.add(1, { id: "later" })],
      [FAILURE.full, "later"],
    );
    assertEquals(partition.run("upsertScheduler", "new", { every: 1 }, iteration(0)), FAILURE.full);
    assertEquals(partition.run("publish", "news", [], 10), FAILURE.full);
    const pauses = [
      ["setPaused", "new", true],
      ["setPaused", "q", true],
      ["setPaused", "q", false],
    ];
    assertEquals(partition.batch(pauses), [[FAILURE.full], [null], [null]]);
    partition.advance(20);
    assertEquals(partition.claim().id, "1");
    const grow = (
      id,
    ) => [partition.run("addLog", id, "row", 0), partition.run("setData", id, "[1,2]")];
    assertEquals([grow("1"), grow("2")], [[1, null], [FAILURE.full, FAILURE.full]]);
    assertEquals([partition.run("setData", "2", "[]"), partition.finish("1")], [null, null]);
    assertEquals([1, 2, 3].map(() => partition.claim().id), ["2", "repeat:s:1010", "later"]);
  });

  it("visits at most a page of jobs in each bulk command, and reaches them all", () => {
    const partition = new TestPartition();
    const pages = (next) => {
      let count = 1;
      for (; next(); count++) assert(partition.step.writes.length < 2_200);
      return count;
    };
    partition.add(1_200, { timestamp: 2_000 });
    partition.add(1_300);
    let cursor = null;
    assertEquals(
      pages(() => cursor = partition.run("clean", "waiting", 1_000, 1_250, cursor).cursor),
      3,
    );
    assertEquals(partition.events().at(-1)[1], ["event", "cleaned", "count", "1250"]);
    cursor = partition.run("drain", true, null);
    const [late] = partition.add(1);
    assertEquals([partition.run("drain", true, cursor), partition.ids("waiting")], [null, [late]]);
    partition.add(2_500, { delay: 5 });
    partition.advance(5);
    partition.claim();
    assertEquals(partition.ids("delayed").length, 1_499);
    assertEquals(pages(() => partition.run("enqueueAll", "delayed", Number.MAX_VALUE)), 2);
    assertEquals(partition.run("obliterate", true), "notPaused");
    partition.run("setPaused", true);
    assertEquals(partition.run("obliterate", false), "active");
    assertEquals(pages(() => partition.run("obliterate", true) === "more"), 3);
    assertEquals(partition.entries.size, 0);
  });

  it("lets the parents of cleaned or drained jobs run in the order of those", () => {
    for (const remove of [["clean", "waiting", 1_000, 0, null], ["drain", false, null]]) {
      const partition = new TestPartition();
      for (const id of "abc") {
        partition.run("addFlow", [
          { queue: "r", job: newJob({ id, hasChildren: true }) },
          { queue: "q", job: newJob({ parent: { id, queueKey: "r" } }) },
        ]);
      }
      partition.run(...remove);
      const [[waiting]] = partition.batch([["range", "r", "waiting", 0, -1, true]]);
      assertEquals(waiting.map(([id]) => id), [..."abc"]);
    }
  });

  it("continues a scheduler at its next slot after missed ones, also with a new interval", () => {
    const partition = new TestPartition();
    const upsert = (every, nowMs) =>
      partition.run("upsertScheduler", "s", { every }, iteration(nowMs))[0];
    const start = (nowMs) =>
      partition.run("continueScheduler", "s", partition.claim("t", { nowMs }).id, iteration(nowMs));
    assertEquals([upsert(100, 1_070), start(1_520)], ["repeat:s:1070", "repeat:s:1570"]);
    assertEquals(start(1_870), "repeat:s:1970");
    partition.claim("t", { nowMs: 1_970 });
    assertEquals([upsert(50, 2_010), start(2_205)], ["repeat:s:2010", "repeat:s:2210"]);
  });

  it("keeps the ids of events rising when the clock falls, and trims old events", () => {
    const partition = new TestPartition();
    partition.run("setMeta", [["opts.maxLenEvents", "4"]]);
    partition.add(150);
    assertEquals(partition.events().length, 300);
    const [cursor] = partition.events().at(-1);
    partition.advance(-500);
    partition.failOver();
    for (let i = 0; i < 3; i++) {
      const id = partition.run("publish", "news", ["n", `${i}`], 100);
      assertEquals(partition.events(cursor).at(-1), [id, ["event", "news", "n", `${i}`]]);
    }
    assertEquals([partition.events(cursor).length, partition.events().length], [3, 103]);
    partition.add(1);
    assertEquals(partition.events().length, 4);
    assertEquals(partition.run("trimEvents", 2), { count: 2, hasMore: false });
  });

  it("splits events into bounded entries and pages", () => {
    const partition = new TestPartition();
    const firstPage = (after) => partition.core.view("q", partition.now).events.after(after);
    partition.add(600);
    assertEquals(firstPage("0").length, 1_000);
    const [cursor] = partition.events().at(-1);
    const large = ["publish", "q", "news", ["text", "x".repeat(600_000)], 10_000];
    partition.batch([large, large, large]);
    assertEquals(firstPage(cursor).length, 2);
  });

  it("reads a job's log in both directions, and clears it", () => {
    const partition = new TestPartition();
    partition.add(1);
    for (const row of "abcd") partition.run("addLog", "1", row, 3);
    const logs = (...range) => partition.run("logs", "1", ...range);
    assertEquals([logs(0, 1, true).logs, logs(0, 1, false).logs], [["b", "c"], ["d", "c"]]);
    partition.run("clearLogs", "1", 1);
    assertEquals(logs(0, -1, true), { logs: ["d"], count: 1 });
  });

  it("lets a worker fail a parent at once, also a delayed one, and forgets that at a retry", () => {
    for (const state of [{ hasChildren: true }, { delay: 9_000 }]) {
      const partition = new TestPartition();
      const child = newJob({ id: "c", parent: { id: "p", queueKey: "q", fpof: true } });
      const flow = [newJob({ id: "p", ...state }), child].map((job) => ({ queue: "q", job }));
      partition.run("addFlow", flow);
      partition.finish(partition.claim().id, { state: "failed" });
      assertEquals(partition.claim().job.fields.deferredFailure, "child q:c failed");
      partition.finish("p", { state: "failed" });
      partition.run("retryFinished", "p", "failed", {});
      assertEquals(partition.claim().job.fields.deferredFailure, undefined);
    }
  });

  it("deletes a finished job once it has reached its retention's age", () => {
    const partition = new TestPartition();
    const kept = [0, 999, 1].map((afterMs) => {
      partition.advance(afterMs);
      partition.add(1);
      partition.finish(partition.claim().id, { retention: { age: 1 } });
      return partition.ids("completed").join();
    });
    assertEquals(kept, ["1", "1,2", "2,3"]);
  });

  it("counts finished jobs by the minute", () => {
    const partition = new TestPartition();
    for (const afterMs of [0, 0, 60_000, 180_000, 1]) {
      partition.advance(afterMs);
      partition.add(1);
      partition.finish(partition.claim().id, { maxPoints: 4 });
    }
    const points = ["0", "0", "1", "2"];
    assertEquals(partition.run("metrics", "completed", 0, -1), [["5", "241000", "3"], points, 4]);
    assertEquals(partition.run("metrics", "completed", 1, 2)[1], ["0", "1"]);
  });

  it("forgets a listener that leaves or falls silent", () => {
    const partition = new TestPartition();
    for (const name of ["a", "b", "c:qe"]) partition.run("announce", name, name, "host");
    assertEquals([...partition.core.listeners.countWorkers(0)], [["q", 2]]);
    partition.advance(14_999);
    partition.run("announce", "a", "a", "host");
    partition.run("leave", "b");
    const names = () => partition.run("listeners").map(({ name }) => name);
    assertEquals([names(), partition.batch([["listeners", "r"]])], [["c:qe", "a"], [[[]]]]);
    partition.advance(1);
    assertEquals(partition.run("listeners"), [{ name: "a", host: "host", ageMs: 15_000 }]);
  });
});

describe("BullMQ's records", () => {
  it("are placed by their queue's tag", () => {
    const queues = ["bull:a", "{x}:a", "bull:{y}{z}", "bull:{}{z}", "bull:a}{", "bull:{a"];
    assertEquals(queues.map(placementOf), ["bullmq", "x", "y", "bullmq", "bullmq", "bullmq"]);
  });

  it("lose only their lock in a backup", () => {
    const partition = new TestPartition();
    partition.add(1);
    partition.claim();
    partition.run("addLog", "1", "active row", 0);
    for (const key of partition.entries.keys()) {
      partition.entries.apply(key, withoutLock(key, partition.entries.get(key).text), 1);
    }
    partition.failOver();
    assertEquals([partition.finish("1"), partition.ids("active")], [FAILURE.noLock, ["1"]]);
    assertEquals(partition.run("logs", "1", 0, -1, true).logs, ["active row"]);
  });
});
