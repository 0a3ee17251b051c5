// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Machines, untilAborted } from "../cluster/acceptance/_harness.ts";
import { pause } from "../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { channel, queue } from "../cluster/services/messaging.ts";
import { keyLedBy } from "../cluster/services/queues/api/_harness.ts";
import { elect, exclusive, objects, once } from "../cluster/services/objects/mod.ts";

/** They cover all three partitions, including the one that the work itself holds up. */
const KEYS = [..."abcdefgh"];

/** Each starts work that calls `work` once. `key` is led by the member. */
const KINDS = {
  "a task": ({ cluster, work }) => {
    queue(cluster, "q").work(work);
    return queue(cluster, "q").add(1);
  },
  "a job": ({ cluster, key, work }) => once(cluster, key, "* * * * * *", work),
  "a singleton": ({ cluster, key, work }) =>
    elect(cluster, key, ({ signal }) => untilAborted(signal).then(work)),
  "a lock's holder": ({ cluster, key, work }) => exclusive(cluster, key, work),
  "a hook": ({ callbacks, work }) => callbacks.hook = work,
  "an object's method": ({ callbacks, things, key, work }) => {
    callbacks.method = work;
    return things.get(key).run();
  },
  "an object's stop()": ({ callbacks, things, key, work }) => {
    callbacks.stop = () => work({ callsObjects: false });
    return things.get(key).ping();
  },
};

for (
  const [title, names, closing] of [
    ["one of three members closes", "abc", "a"],
    ["the only member closes", "a", "a"],
    ["all members close", "abc", "abc"],
  ]
) {
  describe(`while ${title}`, () => {
    for (const [kind, begin] of Object.entries(KINDS)) {
      it(`${kind} can use the API`, async () => {
        const callbacks = {};
        const leaderElected = async ({ cluster, signal }) => {
          await untilAborted(signal);
          if (cluster.self.name === "a") await callbacks.hook?.();
        };
        const machines = await Machines.with(names, { partitions: 3, hooks: { leaderElected } });
        const { cluster, sim } = machines.of("a");
        assertEquals(new Set(KEYS.map((key) => cluster.partition(key))).size, 3);
        const [things] = machines.all.map(({ cluster }) =>
          objects(
            cluster,
            "thing",
            () => ({ ping() {}, run: () => callbacks.method(), stop: () => callbacks.stop?.() }),
          )
        );
        const closeCalled = Promise.withResolvers();
        let outcome = "unfinished";
        const useApi = async ({ callsObjects = true } = {}) => {
          await closeCalled.promise;
          await pause(sim.clock, 1_000);
          for (const key of KEYS) {
            await exclusive(cluster, key, () => cluster.store("s").increment(key));
            await queue(cluster, "next").add(key);
            if (callsObjects) await things.get(key).ping();
          }
          await cluster.setting("s").set(1);
          const heard = Promise.withResolvers();
          await channel(cluster, "news").subscribe(heard.resolve);
          await channel(cluster, "news").publish("done");
          return await heard.promise;
        };
        let running;
        const work = (options) =>
          running ??= useApi(options).catch(String).then((result) => void (outcome = result));
        begin({ cluster, key: keyLedBy(cluster), work, callbacks, things });
        await machines.advance(1_500);
        const sinceMs = machines.time.nowMs;
        const closed = Promise.all([...closing].map((name) => machines.of(name).cluster.close()));
        closeCalled.resolve();
        await machines.time.during(closed);
        assertEquals(outcome, "done");
        assert(machines.time.nowMs - sinceMs < 5_000, "it waited for a timeout");
        await assertRejects(() => cluster.store("s").get("a"), StoppedError);
      });
    }
  });
}

describe("a member that is closing", () => {
  it("is not held up by callers that never pause, and starts no new work", async () => {
    const machines = await Machines.with("a", { partitions: 3 });
    const { cluster, sim } = machines.of("a");
    const loops = KEYS.map((key, i) =>
      assertRejects(
        async () => {
          for (;;) {
            await exclusive(
              cluster,
              key,
              () => pause(sim.clock, 1_100 + 70 * i).then(() => cluster.store("s").set(key, 1)),
            );
          }
        },
        StoppedError,
        "take a lock",
      )
    );
    await machines.advance(100);
    const sinceMs = machines.time.nowMs;
    const closed = cluster.close();
    let runs = 0;
    queue(cluster, "q").work(() => void runs++);
    once(cluster, "job", "* * * * * *", () => void runs++);
    await machines.time.during(Promise.all([closed, queue(cluster, "q").add(1), ...loops]));
    assertEquals([runs, machines.time.nowMs - sinceMs < 4_000], [0, true]);
  });
});

describe("close({ drain })", () => {
  async function close(machines, names, drain, withinMs = 10_000) {
    let open = names.length;
    for (const name of names) {
      const member = machines.of(name);
      member.cluster.close({ drain: (context) => drain(member, context) }).then(() => open--);
    }
    await machines.within(withinMs, () => open === 0);
  }

  for (
    const [names, closing, expected] of [
      ["abc", "a", { leads: false, needsServer: false }],
      ["a", "a", { leads: true, needsServer: false }],
      ["abc", "abc", { needsServer: true }],
    ]
  ) {
    it(`serves stores, locks and objects while ${closing} of ${names} drains`, async () => {
      const machines = await Machines.with(names, { partitions: 3 });
      const [things] = machines.all.map(({ cluster }) =>
        objects(cluster, "thing", () => ({ ping: () => 1 }))
      );
      let seen;
      await close(machines, closing, async ({ cluster, sim }, { needsServer }) => {
        if (cluster.self.name !== "a") return;
        const leads = KEYS.some((key) => cluster.leader(key)?.self);
        await pause(sim.clock, 4_000);
        for (const key of KEYS) {
          await exclusive(cluster, key, () => cluster.store("s").set(key, 1));
          await things.get(key).ping();
        }
        seen = { needsServer, ...(closing === "a" && { leads }) };
      });
      assertEquals(seen, expected);
      await assertRejects(
        async () => await machines.of("a").cluster.store("s").get("a"),
        StoppedError,
      );
    });
  }

  for (
    const [fault, drain, line] of [
      ["throws", () => assert(false), "'drain' callback of close() failed"],
      ["hangs", () => new Promise(() => {}), "before the 'drain' callback has ended"],
    ]
  ) {
    it(`logs a callback that ${fault}, and closes`, async () => {
      const machines = await Machines.with("a", { drainTimeoutMs: 3_000 });
      await close(machines, "a", drain, 3_100);
      assert(machines.of("a").log.join().includes(line));
    });
  }

  it("calls the callback of a member that never joined, or has closed", async () => {
    const machines = new Machines();
    machines.start("a");
    await machines.advance(100);
    let calls = 0;
    for (const expected of [1, 2]) {
      await close(machines, "a", () => calls++);
      assertEquals(calls, expected);
    }
  });
});
