// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../../../store/_harness.ts";
import { groupOf, namespaceOf } from "../../../store/core/keys.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { coordinator, elect, once } from "../mod.ts";
import { RunQueue } from "./run_queue.ts";
import { Scheduler } from "./scheduler.ts";
import { StateStore } from "./state_store.ts";

const GROUP = groupOf("jobs");
const settle = () => range(20).reduce((promise) => promise.then(), Promise.resolve());

describe("jobs and locks at their limits", () => {
  it("run jobs and expire claims on a full member, where only new ones wait", async () => {
    const { world, members: [a] } = await clusterOf("a", { maxDataBytes: MIB, partitions: 1 });
    const runs = { old: 0, new: 0 };
    once(a, "old", "* * * * * *", () => Promise.reject(new Error(`run ${++runs.old}`)));
    await coordinator(a).shouldRun("report", 5_000);
    const filled = usageOf(a).add.bind(usageOf(a), namespaceOf(GROUP));
    filled(16 * MIB);
    await world.advance(2_000);
    await assertRefused(coordinator(a).shouldRun("other", 5_000), "full");
    once(a, "new", "* * * * * *", () => runs.new++);
    runs.old = 0;
    await world.advance(15_000);
    assertEquals(runs, { old: 15, new: 0 });
    const stored = new Map(runtimeOf(a).data.leaderOf(0).entries(GROUP));
    assertEquals([...stored.keys()], ["job old"]);
    assertEquals(JSON.parse(stored.get("job old")).runs[0].error, "…");
    filled(-16 * MIB);
    await world.advance(5_000);
    assert(runs.new > 0);
  });

  it("split a step of many megabytes: counters first, deletes last, and the next step after it", async () => {
    const changes = [], commits = [];
    const append = (writes) => {
      changes.push(writes.map(([key]) => key.slice(GROUP.length)).join(" "));
      return new Promise((resolve) => commits.push(resolve));
    };
    const store = new StateStore({ context: { data: { lead: () => ({ append }) } } });
    store.save("deleted", undefined);
    for (const key of "abc") store.save(key, { name: "x".repeat(1.5 * MIB) });
    store.save("counter", 7);
    let isCommitted = false;
    store.committed("a").then(() => isCommitted = true);
    await settle();
    store.save("next", {});
    for (const expected of ["counter a b", "c deleted", "next"]) {
      await settle();
      assertEquals([changes.splice(0), isCommitted], [[expected], expected === "next"]);
      commits.shift()(true);
    }
  });

  it("survive a stopped singleton that throws an error which cannot be read", async () => {
    const { world, members: [a], warnings } = await clusterOf("a");
    const unreadable = Object.defineProperty({}, "name", { get: () => assert(false) });
    const singleton = elect(a, "s", async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      throw unreadable;
    });
    await world.advance(1_000);
    singleton[Symbol.dispose]();
    await world.advance(1_000);
    assertEquals(warnings.filter((one) => one.endsWith("failed")), ["a singleton failed"]);
  });

  it("halt a scheduler that cannot read the schedule of a stored run, and throw nothing", async () => {
    const { members: [a] } = await clusterOf("a");
    const plan = { cron: "* * * * *", timeZone: "Mars/Olympus" };
    const grant = { kind: "job", name: "j", session: 1, dueMs: 0, attempt: 1, token: 1 };
    const [stop, halted] = [new AbortController(), Promise.withResolvers()];
    new Scheduler({
      context: runtimeOf(a),
      saved: new Map([["job j", { plan, grant, handledMs: 0, counts: {} }]]),
      store: { committed: () => true },
      queue: new RunQueue(1, () => {}),
      sessions: { send: () => ({ outcome: "done" }) },
      signal: stop.signal,
      halted: (error) => halted.resolve(error, stop.abort()),
    });
    assert(await halted.promise instanceof Error);
  });
});
