// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { getEventListeners } from "node:events";
import * as fc from "fast-check";
import { Pacer } from "./pacer.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

/** An event loop whose clock only handlers advance. */
function loop() {
  let deferred = [];
  const own = {
    nowMs: 0,
    reports: [],
    /** Runs turns until none is due, and returns their lengths. */
    async run(each = () => {}) {
      const lengths = [];
      for (let startMs = own.nowMs; lengths.length < 10_000; startMs = own.nowMs) {
        await settle();
        lengths.push(own.nowMs - startMs);
        if (deferred.length === 0) return lengths;
        each();
        own.turn();
      }
      throw new Error("the pacer keeps deferring");
    },
    turn() {
      const due = deferred;
      deferred = [];
      for (const act of due) act();
    },
    /** Claims jobs together, each with a handler that is many promises away. */
    jobs(costs, ran = []) {
      costs.forEach(async (costMs) => {
        await new Promise((start) => own.pacer.startJob(start));
        for (let hop = 0; hop < 30; hop++) await null;
        own.nowMs += costMs;
        ran.push("job");
      });
    },
    /** Completes calls together, each with a handler that is `depth` awaits away. */
    burst(costs, depth = 0, ran = []) {
      costs.forEach(async (costMs, i) => {
        await own.pacer.pace(Promise.resolve());
        for (let hop = 0; hop < depth; hop++) await null;
        own.nowMs += costMs;
        ran.push(i);
      });
      return ran;
    },
  };
  own.pacer = new Pacer({
    clock: { now: () => own.nowMs, setTimer: () => () => {} },
    defer: (act) => deferred.push(act),
    onOverload: (waitMs) => own.reports.push([own.nowMs, waitMs]),
  });
  return own;
}

describe("Pacer", () => {
  it("ends a slice after exactly 25 ms, and resumes one waiter at a time", async () => {
    const own = loop();
    assert(own.pacer.hasTime);
    own.nowMs = 25;
    assert(!own.pacer.hasTime);
    own.turn();
    const ran = [];
    for (let i = 0; i < 3; i++) {
      own.pacer.resume(() => queueMicrotask(() => ran.push(own.nowMs += 30)));
    }
    await settle();
    assertEquals(ran, [55]);
  });

  it("delivers to a promise's resolvers in slices, in line with other results, until an abort", async () => {
    const own = loop();
    const ran = own.burst([20, 20]);
    await null;
    const abort = new AbortController();
    for (const [value, signal] of [["a"], ["b", abort.signal], ["c"]]) {
      const { promise, resolve, reject } = Promise.withResolvers();
      own.pacer.deliver(resolve, value, signal && { signal, reject });
      promise.then(() => (own.nowMs += 30, ran.push(value)), (reason) => ran.push(reason));
    }
    await settle();
    abort.abort("aborted");
    assertEquals(await own.run(), [0, 30, 30, 0]);
    assertEquals(ran, [0, 1, "aborted", "a", "c"]);
  });

  it("gives an idle member its results and errors in the same turn", async () => {
    const { pacer } = loop();
    assertEquals(await pacer.pace(Promise.resolve(1)), 1);
    await assertRejects(() => pacer.pace(Promise.reject(new Error("no"))), Error, "no");
    await pacer.start();
    assertEquals([pacer.hasTime, pacer.isOverloaded, pacer.hasResults], [true, false, false]);
  });

  it("keeps turns short and results in order, whatever the handlers cost", async () => {
    const costs = fc.array(fc.constantFrom(0, 0, 0, 1, 5), { maxLength: 400, size: "max" });
    await fc.assert(
      fc.property(costs, fc.nat(8), async (costs, depth) => {
        const own = loop();
        const ran = own.burst(costs, depth);
        assert(Math.max(...await own.run()) <= 25 + 5 * (depth + 2));
        assertEquals(ran, costs.map((_, i) => i));
      }),
      { numRuns: 30 },
    );
  });

  it("ends each slice with the handler that used it up, once handlers are known to be costly", async () => {
    const own = loop();
    own.burst(Array(100).fill(5), 10);
    assertEquals(new Set((await own.run()).slice(1, -2)), new Set([25]));
  });

  it("rejects a waiting result at once when its signal aborts, and leaves no listener", async () => {
    const own = loop();
    const [aborted, kept] = [new AbortController(), new AbortController()];
    own.burst([30, 30]);
    const results = [aborted, aborted, kept].map(({ signal }) =>
      own.pacer.pace(Promise.resolve("value"), signal).catch((reason) => reason)
    );
    await settle();
    assertEquals(getEventListeners(aborted.signal, "abort").length, 1);
    aborted.abort("reason");
    assertEquals(await Promise.all(results.slice(0, 2)), ["reason", "reason"]);
    assertEquals(await own.pacer.start(aborted.signal).catch((reason) => reason), "reason");
    assertEquals(await own.pacer.pace(Promise.reject("own"), aborted.signal).catch(String), "own");
    await own.run();
    assertEquals(await results[2], "value");
    assertEquals([aborted, kept].flatMap(({ signal }) => getEventListeners(signal, "abort")), []);
  });

  for (const [when, costMs] of [["in", 1], ["after", 30]]) {
    it(`rejects a result that is due ${when} the slice whose handler aborts it`, async () => {
      const own = loop();
      const abort = new AbortController();
      const outcomes = [];
      const note = (outcome) => outcomes.push(outcome);
      own.pacer.deliver(() => (own.nowMs += costMs, abort.abort("aborted")));
      own.pacer.deliver(note, "value", { signal: abort.signal, reject: note });
      await settle();
      assertEquals(outcomes, ["aborted"]);
      await own.run();
      assertEquals([outcomes, getEventListeners(abort.signal, "abort")], [["aborted"], []]);
    });
  }

  it("shares the slices between results and starts", async () => {
    const own = loop();
    const ran = own.burst(Array(20).fill(25));
    await settle();
    for (let i = 0; i < 3; i++) own.pacer.resume(() => (own.nowMs += 25, ran.push("start")));
    await own.run();
    assertEquals(ran.slice(0, 8), [0, "start", 1, "start", 2, "start", 3, 4]);
  });

  it("lets a local read pass only the results that arrived in this slice", async () => {
    const own = loop();
    const behind = [];
    for (const costMs of [1, 30, 1, 1, 1, 1, 1, 1]) {
      own.pacer.pace(Promise.resolve()).then(() => {
        behind.push(own.pacer.hasResults);
        own.nowMs += costMs;
      });
    }
    await own.run();
    assertEquals(behind, [false, false, true, true, true, true, true, false]);
  });

  it("batches the calls of one slice", async () => {
    const own = loop();
    const ran = own.burst(Array(50).fill(0));
    const sizes = [];
    await null; // the first result is on its way
    own.pacer.batch(() => sizes.push(ran.length));
    await settle();
    own.pacer.batch(() => sizes.push("idle"));
    await null;
    assertEquals(sizes, [50, "idle"]);
  });

  it("is overloaded while the wait exceeds a quarter of a second, and reports that once a second", async () => {
    const own = loop();
    own.burst(Array(700).fill(5));
    const samples = [];
    await own.run(() => samples.push([own.pacer.isOverloaded, own.pacer.hasBacklog]));
    assertEquals([samples[1], samples.at(-1)], [[true, true], [false, false]]);
    assertEquals(own.reports.map(([atMs]) => Math.floor(atMs / 1_000)), [1, 2, 3]);
  });

  it("is not overloaded by a short or a cheap backlog", async () => {
    for (const costs of [Array(45).fill(5), Array(20_000).fill(0.01)]) {
      const own = loop();
      own.burst(costs);
      await own.run(() => assert(!own.pacer.isOverloaded));
    }
  });

  it("is overloaded in a long turn, and no longer after it", () => {
    const own = loop();
    assert(!own.pacer.isOverloaded);
    own.nowMs += 251;
    assertEquals([own.pacer.isOverloaded, own.pacer.hasBacklog], [true, false]);
    own.turn();
    assert(!own.pacer.isOverloaded);
    assertEquals(own.reports, []);
  });

  it("delivers what waits when it is closed, without another turn", async () => {
    const own = loop();
    const ran = own.burst(Array(100).fill(5));
    await settle();
    own.pacer.close();
    await settle();
    assertEquals([ran.length, own.pacer.isOverloaded], [100, false]);
  });
});

describe("claimed jobs", () => {
  /** A loop that has seen a costly job. */
  async function warmLoop() {
    const own = loop();
    own.jobs([20]);
    await own.run();
    return own;
  }

  it("start for 10 ms in each turn, and leave the rest of the slice to results", async () => {
    const own = await warmLoop();
    own.jobs(Array(6).fill(5));
    assertEquals(await own.run(() => assert(own.pacer.hasTime)), [10, 10, 10, 0]);
  });

  it("use the whole slice if they are cheap", async () => {
    const own = loop();
    own.jobs(Array(160).fill(0.125));
    assertEquals(await own.run(), [20, 0]);
  });

  it("are no overload, however many and long, nor is a result that waits behind them", async () => {
    const own = await warmLoop();
    own.jobs(Array(20).fill(300));
    await own.run(() => {
      assertEquals([own.pacer.isOverloaded, own.pacer.hasBacklog], [false, false]);
      if (own.nowMs < 3_000) own.burst([30]);
    });
    assertEquals(own.reports, []);
  });

  it("hide no spike of requests, in the lines or in a turn", async () => {
    const own = await warmLoop();
    own.jobs(Array(100).fill(8));
    await settle();
    assert(!own.pacer.isOverloaded);
    own.nowMs += 251;
    assert(own.pacer.isOverloaded);
    own.burst(Array(700).fill(5));
    await own.run();
    assert(own.reports.length >= 3);
  });

  it("take turns with results and starts, and an urgent one goes first", async () => {
    const own = await warmLoop();
    const ran = own.burst([25, 25, 25]);
    await settle();
    own.jobs([25, 25], ran);
    own.pacer.startJob((name) => ran.push(name), "urgent", true);
    for (let i = 0; i < 2; i++) own.pacer.resume(() => (own.nowMs += 25, ran.push("start")));
    await own.run();
    assertEquals(ran, [0, "start", "urgent", "job", 1, "start", "job", 2]);
  });

  const BEHIND = {
    "results wait": (own) => own.burst(Array(200).fill(8)),
    "many jobs wait": (own) => own.jobs(Array(1_000).fill(8)),
    "jobs that end fill a turn": (own) => (own.pacer.endJob(), own.nowMs += 81),
  };
  for (const [name, fallBehind] of Object.entries(BEHIND)) {
    it(`hold their slots while ${name}, until the pacer closes`, async () => {
      const own = await warmLoop();
      fallBehind(own);
      await settle();
      const held = own.pacer.endJob();
      assert(held !== undefined);
      own.pacer.close();
      await held;
      assertEquals(own.pacer.endJob(), undefined);
    });
  }

  it("do not hold their slots for their own length", async () => {
    const own = await warmLoop();
    own.jobs([300, 300]);
    await own.run(() => assertEquals(own.pacer.endJob(), undefined));
  });
});
