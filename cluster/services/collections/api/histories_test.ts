// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { seeded } from "../../../../kit/pure/_harness_seeded.ts";
import { Machines } from "../../../acceptance/_harness.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { range } from "../../../store/_harness.ts";
import { lists, sets } from "../mod.ts";

const SEEDS = 3;
const KEYS = ["1", "2", "3"];
/** The removals never exhaust a collection of this size. */
const STOCK = range(300).map((i) => String(i).padStart(3, "0"));

/** Items are unique, so results alone give the order in which the calls took effect. */
const CALLS = {
  push: (host, key, item) => lists(host, "log").push(key, [item]),
  range: (host, key) => lists(host, "log").range(key),
  shift: async (host, key) => (await lists(host, "stock").shift(key, 1))[0],
  take: async (host, key) => (await sets(host, "stock").take(key, 1))[0].item,
};

/** Calls from all members, while one or all of them crash and restart. */
async function historyOf(machines, random) {
  const oneOf = (values) => values[Math.floor(random() * values.length)];
  const history = [];
  let tick = 0;
  const callFor = async (steps, maxStepMs) => {
    for (const _ of range(steps)) {
      const started = machines.all.filter(({ cluster }) => cluster.health.ready);
      for (const { cluster } of started) {
        const type = oneOf(Object.keys(CALLS)), item = history.length;
        const call = { type, key: oneOf(KEYS), item, start: tick++, outcome: "unknown" };
        history.push(call);
        CALLS[type](cluster, call.key, item).then(
          (result) => Object.assign(call, { outcome: "done", result, end: tick++ }),
          (error) => Object.assign(call, { outcome: error.outcome, error }),
        );
      }
      await machines.advance(random() * maxStepMs);
    }
  };
  for (const victims of [oneOf("abc"), "abc", oneOf("abc")]) {
    await callFor(40, 2);
    machines.kill(victims);
    await callFor(20, oneOf([20, 500]));
    for (const name of victims) machines.start(name);
    await callFor(20, 200);
    await machines.within(60_000, () => machines.all.every(({ cluster }) => cluster.health.ready));
  }
  await machines.advance(10_000);
  return history;
}

/** Fails if a call that ended before another began has a later place than that one. */
function assertRealTimeOrder(calls, placeOf) {
  for (const later of calls) {
    const wrong = calls.find((one) => one.end < later.start && placeOf(one) > placeOf(later));
    assertEquals(wrong, undefined, `it ended before ${JSON.stringify(later)} began`);
  }
}

function assertAppends(calls, log) {
  const pushes = calls.filter(({ type, outcome }) => type === "push" && outcome !== "not-done");
  const applied = pushes.filter(({ item }) => log.includes(item));
  assertEquals(applied.length, log.length, "an item is there twice, or its push was refused");
  for (const { outcome, item, result } of pushes) {
    if (outcome === "done") assertEquals(log[result - 1], item, "an acknowledged push is lost");
  }
  const reads = calls.filter(({ type, outcome }) => type === "range" && outcome === "done");
  for (const { result } of reads) assertEquals(result, log.slice(0, result.length));
  assertRealTimeOrder(
    [...applied, ...reads],
    ({ type, item, result }) => type === "push" ? log.indexOf(item) + 1 : result.length + 0.5,
  );
}

function assertRemovals(calls, left) {
  const { done = [], unknown = [] } = Object.groupBy(calls, ({ outcome }) => outcome);
  const removed = STOCK.slice(0, STOCK.length - left.length);
  assertEquals([...removed, ...left], STOCK);
  const delivered = removed.filter((item) => done.some(({ result }) => result === item));
  assertEquals(delivered.length, done.length, "an item was delivered twice, or has returned");
  assert(removed.length <= done.length + unknown.length, "no call accounts for a missing item");
  assertRealTimeOrder(done, ({ result }) => Number(result));
}

describe("histories of lists and sets", () => {
  for (const seed of range(SEEDS)) {
    it(`are linearizable through crashes, with seed ${seed}`, { timeout: 110_000 }, async () => {
      const machines = new Machines({ disk: true, partitions: 3 }, seed);
      const during = (use) => machines.time.during(use(machines.of("a").cluster));
      for (const name of "abc") machines.start(name);
      await machines.advance(5_000);
      for (const key of KEYS) {
        await during((a) => lists(a, "stock").push(key, STOCK));
        await during((a) => sets(a, "stock").add(key, STOCK));
      }
      const history = await historyOf(machines, seeded(seed));
      for (const { error } of history) if (error && !(error instanceof ClusterError)) throw error;
      const { done = [], unknown = [] } = Object.groupBy(history, ({ outcome }) => outcome);
      assert(done.length > history.length / 2 && unknown.length > 0, `${done.length} succeeded`);
      for (const [key, calls] of Map.groupBy(history, ({ key }) => key)) {
        const { shift, take } = Object.groupBy(calls, ({ type }) => type);
        assertAppends(calls, await during((a) => lists(a, "log").range(key)));
        assertRemovals(shift, await during((a) => lists(a, "stock").range(key)));
        const rows = await during((a) => sets(a, "stock").range(key));
        assertRemovals(take, rows.map(({ item }) => item));
      }
    });
  }
});
