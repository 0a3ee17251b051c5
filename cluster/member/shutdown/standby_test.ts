// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { elect, once } from "../../services/jobs/mod.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { queue } from "../../services/messaging.ts";
import { addrOf, Machines } from "../../acceptance/_harness.ts";
import { internalsOf } from "../internals.ts";
import { awaitStandbyEnd } from "./standby.ts";

const WORK = {
  async task(cluster, run) {
    await queue(cluster, "q").add(1);
    queue(cluster, "q").work(run);
  },
  job: (cluster, run) => once(cluster, "job", "* * * * * *", run),
  singleton: (cluster, run) => elect(cluster, "one", run),
};

/** Lets the member `a` stand by while it runs work of `workMs`. Times count from the signal. */
async function signalDuring(work, workMs, names, options) {
  const machines = await Machines.with(names, { partitions: 2, ...options });
  const { cluster } = machines.of("a"), internals = internalsOf(cluster, "test");
  const engine = internals.running("test"), seen = {};
  work(cluster, async ({ signal }) => {
    seen.signal = signal;
    await pause(engine.clock, workMs);
    seen.hasSucceeded = !signal.aborted;
  });
  await machines.within(3_000, () => seen.signal);
  const signalMs = machines.time.nowMs;
  awaitStandbyEnd(engine, internals, new AbortController().signal)
    .then(() => seen.endMs = machines.time.nowMs - signalMs);
  internals.standBy();
  return { machines, cluster, seen };
}

const statsOf = (machines, name) =>
  machines.time.during(queue(machines.of(name).cluster, "q").stats());
const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };

describe("a standby", () => {
  for (const kind of ["task", "job"]) {
    for (
      const [names, options] of [
        ["abc", { thread: true }],
        ["abc", { disk: true }],
        ["a", {
          disk: true,
        }],
      ]
    ) {
      it(`lasts while a ${kind} runs (${names}, ${Object.keys(options)})`, async () => {
        const { machines, seen } = await signalDuring(WORK[kind], 70_000, names, options);
        await machines.within(77_000, () => seen.endMs, 1_000);
        assert(seen.hasSucceeded && seen.endMs >= 74_000, JSON.stringify(seen));
        assertEquals(await statsOf(machines, "a"), EMPTY);
      });
    }
  }

  it("outlasts the replacement of all other members", async () => {
    const { machines, seen } = await signalDuring(WORK.task, 70_000, "abc");
    for (const name of "def") machines.start(name, { seeds: [..."bcd"].map(addrOf) });
    await machines.advance(10_000);
    for (const name of "bc") await machines.time.during(machines.of(name).cluster.close());
    await machines.within(67_000, () => seen.endMs, 1_000);
    assertEquals([seen.hasSucceeded, await statsOf(machines, "d")], [true, EMPTY]);
  });

  it("is not prolonged by a task that has ended, or a singleton that ignores its signal", async () => {
    for (const [work, workMs] of [[WORK.task, 10_000], [WORK.singleton, 70_000]]) {
      const { machines, seen } = await signalDuring(work, workMs, "a");
      await machines.advance(26_000);
      assertEquals(Math.round(seen.endMs), 25_000);
    }
  });

  for (const thread of [false, true]) {
    it(`releases a task within an explicit drainTimeoutMs${thread ? ", with a thread" : ""}`, async () => {
      const options = { thread, drainTimeoutMs: 25_000 };
      const { machines, seen } = await signalDuring(WORK.task, 70_000, "a", options);
      await machines.advance(25_001);
      assert(seen.endMs && seen.signal.aborted);
      assertEquals(await statsOf(machines, "a"), { ...EMPTY, waiting: 1 });
    });
  }

  it("ends with close(), which counts a task's time from the signal", async () => {
    for (const [closeMs, leftMs] of [[10_000, 15_000], [40_000, 1_000]]) {
      const { machines, cluster, seen } = await signalDuring(WORK.task, 70_000, "abc");
      await machines.advance(closeMs);
      cluster.close().then(() => seen.isClosed = true);
      await machines.within(leftMs, () => seen.isClosed, 500);
      assertEquals(await statsOf(machines, "b"), { ...EMPTY, waiting: 1 });
    }
  });
});
