// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { channel, queue } from "../services/messaging.ts";
import { exclusive, once } from "../services/jobs/mod.ts";
import { median } from "../../kit/pure/median.ts";
import { objects } from "../services/objects/mod.ts";
import { assertSays, Machines, untilAborted } from "./_harness.ts";

const CALLS = 120, COST_MS = 30;
const each = (call) => Array.from({ length: CALLS }, (_, i) => call(i));

/** Each makes `CALLS` handlers due together. Run at once, they would outlast the lease. */
const BURSTS = {
  "writes": (cluster, work) => each((i) => cluster.store("s").set(`${i}`, i).then(work)),
  "local reads": (cluster, work) =>
    each(() => cluster.store("s").set("k", 1).then(() => cluster.store("s").get("k")).then(work)),
  "a loop of local reads": async (cluster, work) => {
    await cluster.store("s").set("k", 1);
    for (let i = 0; i < CALLS; i++) work(await cluster.store("s").get("k"));
  },
  "callers of one getOrSet": (cluster, work) =>
    each(() => cluster.store("s").getOrSet("k", () => 1).then(work)),
  "loaders": (cluster, work) => each((i) => cluster.store("s").getOrSet(`${i}`, () => (work(), 1))),
  "adds": (cluster, work) => each((i) => queue(cluster, "q").add(i).then(work)),
  "tasks": async (cluster, work) => {
    await Promise.all(each((i) => queue(cluster, "q").add(i)));
    queue(cluster, "q").work(work, { concurrency: CALLS, timeoutMs: 1_000 });
  },
  "locks": (cluster, work) => each((i) => exclusive(cluster, `${i}`, work)),
  "publishers": (cluster, work) => each((i) => channel(cluster, "c").publish(i).then(work)),
  "messages": async (cluster, work) => {
    await channel(cluster, "c").subscribe(work);
    each((i) => channel(cluster, "c").publish(i));
  },
  "methods of one object": (cluster, work) => {
    const kind = objects(cluster, "kind", () => ({ work }));
    const key = each(String).find((key) => cluster.isLeader(key));
    each(() => kind.get(key).work());
  },
  "callers of an object": (cluster, work) => {
    const kind = objects(cluster, "kind", () => ({ ping() {} }));
    const key = each(String).find((key) => cluster.isLeader(key));
    each(() => kind.get(key).ping().then(work));
  },
};

/** Starts a burst on the member `a`. */
async function burst(start, thread) {
  const machines = await Machines.with("abc", { thread });
  const { cluster, sim, application } = machines.of("a");
  const process = thread ? application : sim;
  const seen = { runs: 0, maxLateMs: 0 };
  const tick = () => {
    const dueMs = process.clock.now() + 10;
    process.clock.setTimer(10, () => {
      seen.maxLateMs = Math.max(seen.maxLateMs, process.clock.now() - dueMs);
      tick();
    });
  };
  tick();
  start(cluster, () => void (seen.runs++, process.work(COST_MS)));
  return { machines, cluster, seen };
}

const assertLacks = (text, pattern) => assert(!pattern.test(text), text);

function keepBlocking({ sim }, isBlocking) {
  if (isBlocking()) sim.clock.setTimer(1, () => (sim.work(300), keepBlocking({ sim }, isBlocking)));
}

describe("handlers that become due together", () => {
  for (const [name, start] of Object.entries(BURSTS)) {
    for (const thread of [false, true]) {
      it(`run in short turns: ${name}${thread ? ", with a thread" : ""}`, async () => {
        const { machines, seen } = await burst(start, thread);
        await machines.within(3 * CALLS * COST_MS, () => seen.runs >= CALLS, 250);
        await machines.advance(500);
        assert(seen.maxLateMs <= 10 * COST_MS, `a turn took ${seen.maxLateMs} ms`);
        assertEquals(seen.runs, CALLS);
        assertLacks(machines.all.flatMap(({ log }) => log).join("\n"), /expired|failed|lost/);
      });
    }
  }

  for (const thread of [false, true]) {
    it(`show in isOverloaded, health and metrics while they wait${thread ? ", with a thread" : ""}`, async () => {
      const { machines, cluster, seen } = await burst(BURSTS.writes, thread);
      const gauge = async () => {
        const response = await machines.time.during(
          Promise.resolve(cluster.metricsRoutes().request("/metrics")),
        );
        return /^clusterkit_overloaded (\d)/m.exec(await machines.time.during(response.text()))[1];
      };
      await machines.advance(2_000);
      assertEquals([cluster.isOverloaded, cluster.health.ready, await gauge()], [true, true, "1"]);
      assertSays(machines.of("a"), /^a is overloaded, and its handlers wait \d\.\d s/);
      await machines.within(3_000, () => seen.runs === CALLS);
      await machines.advance(3_000);
      assertEquals(
        [cluster.isOverloaded, cluster.health.status, await gauge()],
        [false, "healthy", "0"],
      );
    });
  }

  it("keep no update waiting, reject on an abort, and release a lock that is dropped", async () => {
    const { machines, cluster, seen } = await burst(BURSTS.writes, false);
    await machines.within(1_000, () => seen.runs > 0);
    const abort = new AbortController();
    const { signal } = abort;
    const outcomes = [];
    let runsAtUpdate;
    cluster.store("s").update("u", () => runsAtUpdate = seen.runs);
    cluster.store("s").set("done", 1, { signal }).catch((reason) => outcomes.push(reason));
    await machines.advance(1_000);
    abort.abort("aborted");
    await machines.advance(1);
    assertEquals(outcomes, ["aborted"]);
    assert(runsAtUpdate < CALLS / 3 && seen.runs < CALLS);

    // The first lock's work uses up the slice, and aborts the second while that waits.
    const second = new AbortController();
    const [x, y] = each(String).filter((key) => cluster.partition(key) === cluster.partition("0"));
    exclusive(cluster, x, () => (machines.of("a").sim.work(COST_MS), second.abort("dropped")));
    exclusive(cluster, y, () => outcomes.push("ran"), { signal: second.signal })
      .catch((reason) => outcomes.push(reason));
    await machines.within(2_000, () => outcomes.length === 2);
    exclusive(machines.of("b").cluster, y, () => outcomes.push("next"));
    await machines.within(2_000, () => outcomes.length === 3);
    assertEquals(outcomes, ["aborted", "dropped", "next"]);
  });

  it("do not start under a lease that an earlier handler has outlasted", async () => {
    const machines = await Machines.with("abc");
    const { cluster, sim } = machines.of("a");
    const [held, failures] = [[], []];
    const keys = each(String).filter((key) => cluster.partition(key) === cluster.partition("0"));
    for (const key of keys.slice(0, 2)) {
      exclusive(cluster, key, () => {
        held.push(machines.of("a").strategy.holdsLease);
        if (held.length === 1) sim.work(4_000);
      }).catch(({ reason }) => failures.push(reason));
    }
    await machines.within(15_000, () => held.length === 2);
    assertEquals([held, failures], [[true, true], ["gone"]]);
    assertMatch(
      machines.of("a").log.join("\n"),
      /lease has expired, as its event loop was blocked/,
    );
  });
});

describe("a backlog of tasks", () => {
  /** What a handler awaits before its 8 ms of work. */
  const WAITS = {
    "nothing": () => {},
    "a call": (cluster) => cluster.store("s").set("k", 1),
  };
  for (const [name, wait] of Object.entries(WAITS)) {
    for (const thread of [false, true]) {
      it(`that await ${name} lets visitors in${thread ? ", with a thread" : ""}`, async () => {
        const machines = await Machines.with("abc", { thread, partitions: 3 });
        const { cluster, sim, application } = machines.of("a"), { time } = machines;
        const process = thread ? application : sim, tasks = queue(cluster, "q"), waits = [];
        await time.during(Promise.all(Array.from({ length: 600 }, (_, i) => tasks.add(i))));
        let [runs, refused] = [0, 0];
        tasks.work(async () => {
          await wait(cluster);
          runs++, process.work(8);
        }, { concurrency: 50 });
        await machines.advance(1_000);
        runs = 0;
        for (let afterMs = 0; afterMs < 2_500; afterMs += 100) {
          const dueMs = process.clock.now() + afterMs;
          process.clock.setTimer(afterMs, async () => {
            if (cluster.isOverloaded) refused++;
            await cluster.store("s").get("session");
            waits.push(process.clock.now() - dueMs);
          });
        }
        await machines.advance(3_000);
        assertEquals([refused, waits.length], [0, 25]);
        assert(median(waits) <= 100, `visitors waited ${median(waits)} ms`);
        assert(runs * 8 >= 0.9 * 3_000, `${runs} tasks ran`);
      });
    }
  }
});

describe("members that block for 300 ms in every turn", () => {
  it("keep their locks through a crash of the controller, and return to their configured lease", async () => {
    const machines = await Machines.with("abc");
    const controller = machines.all.find(({ strategy }) => strategy.controller.self);
    const survivors = machines.all.filter((one) => one !== controller);
    let [isBlocking, lost, writes] = [true, 0, 0];
    for (const { cluster } of survivors) {
      exclusive(cluster, cluster.self.name, ({ signal }) => untilAborted(signal)).catch(() =>
        lost++
      );
    }
    await machines.advance(1_000);
    for (const one of machines.all) keepBlocking(one, () => isBlocking), await machines.advance(70);
    await machines.advance(10_000);
    machines.kill(controller.cluster.self.name);
    each((i) => survivors[0].cluster.store("s").set(`${i}`, i).then(() => writes++));
    await machines.within(15_000, () => writes === CALLS);
    isBlocking = false;
    await machines.advance(20_000);
    assertEquals(lost, 0);
    for (const { strategy, sim } of survivors) {
      assert(strategy.leaseExpiresMs - sim.clock.now() < 2_500);
    }
  });
});

describe("the crash of a member that had slow turns", () => {
  /** Three members, of which the leader of `k` has just had such turns. */
  async function afterTurns(count, turnMs, options, declare = () => {}) {
    const machines = await Machines.with("abc", options);
    const declared = machines.all.map(({ cluster }) => declare(cluster));
    await machines.advance(2_000);
    const slow = machines.all.find(({ cluster }) => cluster.isLeader("k"));
    const other = machines.all.findIndex((one) => one !== slow);
    for (let turn = 0; turn < count; turn++) {
      slow.sim.pause(turnMs);
      await machines.advance(turnMs + 0.5);
    }
    await machines.advance(1_500);
    const leftMs = slow.strategy.leaseExpiresMs - slow.sim.clock.now();
    const { cluster } = machines.all[other];
    return { machines, name: slow.cluster.self.name, leftMs, cluster, handle: declared[other] };
  }

  it("stops writes for under 3 s after a hiccup", async () => {
    const { machines, name, cluster } = await afterTurns(3, 150);
    machines.kill(name);
    let isWritten = false;
    cluster.store("s").set("k", 1).then(() => isWritten = true);
    await machines.within(3_000, () => isWritten);
  });

  it("delays a cache's fallback by one extended lease, and not by three", async () => {
    const declare = (cluster) => cluster.store("pages", { evict: "lru" });
    const { machines, name, leftMs } = await afterTurns(5, 300, {}, declare);
    assert(leftMs > 5_000);
    machines.kill("abc".replace(name, ""));
    let value;
    declare(machines.of(name).cluster).getOrSet("k", () => "origin").then((one) => value = one);
    await machines.within(leftMs + 6_500, () => value === "origin");
  });

  for (const restarts of [false, true]) {
    it(`drops no scheduled run under an extended lease${restarts ? ", if it restarts" : ""}`, async () => {
      const dues = [];
      const declare = (cluster) => once(cluster, "k", "* * * * * *", ({ due }) => dues.push(+due));
      const { machines, name, leftMs } = await afterTurns(5, 300, {}, declare);
      assert(leftMs > 5_000);
      machines.kill(name);
      if (restarts) machines.start(name);
      const count = dues.length + 12;
      await machines.within(25_000, () => dues.length >= count);
      assertEquals(new Set(dues.slice(1).map((due, i) => due - dues[i])), new Set([1_000]));
    });
  }

  for (const thread of [false, true]) {
    it(`fails no call of an object under a lease of 15 s${thread ? ", with threads" : ""}`, async () => {
      const declare = (cluster) =>
        objects(cluster, "log", ({ storage }) => ({ add: () => (storage.append(0), "added") }));
      const options = { thread, raft: { leaseMs: 5_000 } };
      const { machines, name, leftMs, cluster, handle } = await afterTurns(
        5,
        600,
        options,
        declare,
      );
      assert(leftMs > 10_000);
      const ownKey = each(String).find((key) => cluster.isLeader(key));
      handle.get(ownKey).add();
      await machines.advance(200);
      machines.kill(name);
      await machines.advance(10);
      const results = [];
      for (const key of ["k", ownKey]) {
        handle.get(key).add().catch(({ reason }) => reason).then((one) => results.push(one));
      }
      await machines.within(20_000, () => results.length === 2);
      assertEquals(results, ["added", "added"]);
    });
  }
});

describe("a controller whose port is closed", () => {
  it("is replaced before the election timeout", async () => {
    const machines = await Machines.with("abc");
    machines.kill(machines.all.find(({ strategy }) => strategy.controller.self).cluster.self.name);
    await machines.within(
      200,
      () => machines.all.some(({ strategy }) => strategy.controller?.self),
    );
  });
});

describe("a member that waits for paused peers", () => {
  it("does not call them absent, or suggest recover()", async () => {
    const machines = await Machines.with("abc", { disk: true });
    for (const name of "bc") machines.of(name).sim.pause(20_000);
    machines.of("a").log.length = 0;
    await machines.advance(10_000);
    const { cluster, log } = machines.of("a");
    assertSays(machines.of("a"), /no majority responds in time: b .* may be overloaded, paused or/);
    assertLacks([...cluster.health.reasons, ...log].join("\n"), /recover\(\)|start |bootstraps/);
  });
});
