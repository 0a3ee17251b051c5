// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";
import { channel, queue } from "../../services/messaging.ts";
import { elect, exclusive, objects, once } from "../../services/objects/mod.ts";
import { SimConn } from "./conn.ts";

const SLOW = { timeout: 60_000 };
const never = () => new Promise(() => {});
const keyLedBy = (cluster) =>
  Array.from({ length: 100 }, (_, i) => `key ${i}`).find((key) => cluster.isLeader(key));

async function trio(thread) {
  const coordination = memory();
  const [log, members] = [[], []];
  for (const name of "abc") {
    const note = (message) => void (name === "c" && log.push(message));
    const logger = { debug() {}, info: note, warn: note, error: note };
    members.push(await Cluster.join({ name, coordination, partitions: 6, logger, thread }));
  }
  await coordination.advance(12_000);
  const [a, b, c] = members;
  return { a, b, c, log, ...coordination, coordination };
}

/** Starts calls, and notes how each has ended. Awaiting one that hangs would let time pass forever. */
function outcomesOf(calls) {
  const outcomes = {};
  for (const [name, call] of Object.entries(calls)) {
    outcomes[name] = "pending";
    (async () => await call())().then(
      () => outcomes[name] = "resolved",
      (error) => outcomes[name] = error.reason ?? `${error}`,
    );
  }
  return outcomes;
}

const all = (outcomes, outcome) =>
  Object.fromEntries(Object.keys(outcomes).map((name) => [name, outcome]));

/** Calls of `c` that need another member. */
function callsOf({ a, b, c }) {
  const key = keyLedBy(b);
  const [, , boxes] = [a, b, c].map((one) => objects(one, "box", () => ({ hang: never })));
  const [store, mail, news] = [
    c.store("s"),
    queue(c, "mail", { keepResultMs: 1e6 }),
    channel(c, "n"),
  ];
  const job = once(c, "report", "0 3 * * *", () => {});
  const setting = c.setting("flag");
  return {
    set: () => store.set(key, 1),
    increment: () => store.increment(key),
    update: () => store.update(key, () => 1),
    list: () => Array.fromAsync(store.list()),
    clear: () => store.clear(),
    lock: () => exclusive(c, "taken", () => {}),
    add: () => Promise.all(Array.from({ length: 20 }, () => mail.add(1))),
    result: () => mail.result("unfinished"),
    queueStats: () => mail.stats(),
    jobStats: () => Promise.all([job.stats(), store.set(key, 1)]),
    object: () => boxes.get(key).hang(),
    subscribe: () => news.subscribe(() => {}),
    setting: () => setting.set(1),
    settingUpdate: () => setting.update(() => 2),
    updateSelf: () => c.updateSelf({ weight: 2 }),
    drain: () => c.drain("a"),
    transfer: () => c.transferLeadership(key, "a"),
    rebalance: () => c.rebalance(),
    backup: () => new Response(c.backup()).arrayBuffer(),
  };
}

for (const thread of [false, true]) {
  describe(`a member that memory() has crashed, with thread: ${thread}`, () => {
    const endings = {
      "close()": (member) => member.close(),
      "leave()": (member) => member.leave(),
      "await using": (member) => member[Symbol.asyncDispose](),
    };
    for (const [name, end] of Object.entries(endings)) {
      it(`ends at ${name}, also if that has begun or the member is paused`, SLOW, async () => {
        const { a, b, c, advance, crash, pause } = await trio(thread);
        exclusive(a, "held", never).catch(() => {});
        await advance(100);
        const outcomes = [outcomesOf({ begun: () => end(a) })];
        await advance(100);
        assertEquals(outcomes, [{ begun: "pending" }]);
        pause("b", 3_600_000);
        await advance(100);
        for (const name of "abc") crash(name);
        outcomes.push(outcomesOf({ paused: () => end(b), running: () => end(c) }));
        await advance(500);
        assertEquals(outcomes, [
          { begun: "resolved" },
          { paused: "resolved", running: "resolved" },
        ]);
      });
    }

    for (const waitedMs of [0, 500]) {
      it(`rejects calls that have waited for ${waitedMs} ms, and later ones`, SLOW, async () => {
        const world = await trio(thread);
        const { a, c, advance, crash, split } = world;
        const calls = callsOf(world);
        channel(a, "n"); // a subscription waits only for members that use channels
        exclusive(a, "taken", never).catch(() => {});
        await queue(a, "mail", { keepResultMs: 1e6 }).add(1, { id: "unfinished" });
        await advance(500);
        split(["a", "b"], ["c"]);
        const pending = outcomesOf(calls);
        if (waitedMs > 0) await advance(waitedMs);
        assertEquals(pending, all(pending, "pending"));
        crash("c");
        await advance(200);
        // The call of the object had not been sent.
        assertEquals(pending, { ...all(pending, "failed"), object: "notRunning" });
        const later = outcomesOf({
          ...calls,
          get: () => c.store("s").get("k"),
          publish: () => channel(c, "n").publish(1),
        });
        await advance(200);
        assertEquals(later, all(later, "failed"));
        assertMatch(c.health.reasons.join(), /^c was crashed by crash\(\)/);
      });
    }

    it("ends its watchers, aborts its work and starts no more", SLOW, async () => {
      const { a, c, advance, crash } = await trio(thread);
      const [signals, ran] = [[], []];
      const hold = ({ signal }) =>
        new Promise((resolve) => (signals.push(signal), signal.onabort = resolve));
      const lock = outcomesOf({ lock: () => exclusive(c, "held", hold) });
      const worker = queue(c, "mail").work(hold);
      elect(c, "one", hold);
      once(c, "tick", "* * * * * *", () => void ran.push("job"));
      await channel(c, "news").subscribe(() => ran.push("listener"));
      await queue(a, "mail").add(1);
      const watchers = outcomesOf({
        view: () => Array.fromAsync(c.watch()),
        setting: () => Array.fromAsync(c.setting("flag").watch()),
      });
      await advance(3_000);
      assertEquals(signals.map(({ aborted }) => aborted), [false, false, false]);

      crash("c");
      ran.length = 0;
      await channel(a, "news").publish(1);
      const closes = outcomesOf({
        worker: () => worker.close(),
      });
      await advance(5_000);
      assertEquals([signals.map(({ aborted }) => aborted), ran], [[true, true, true], []]);
      assertEquals([watchers, closes], [all(watchers, "resolved"), all(closes, "resolved")]);
      assert(lock.lock !== "pending");
    });

    it("sends, logs and emits nothing, even while it closes", SLOW, async () => {
      const { a, c, log, advance, crash } = await trio(thread);
      const { write } = SimConn.prototype;
      const [sent, events] = [[], []];
      c.addEventListener("healthChange", ({ detail }) => events.push(detail));
      await c.store("s").set(keyLedBy(c), 1);
      SimConn.prototype.write = function (bytes) {
        if (this.from === c.self.addr && this.isOpen) sent.push(bytes.length);
        return write.call(this, bytes);
      };
      try {
        // Its first message on a channel dials, and the crash precedes the answer.
        channel(c, "news").subscribe(() => {}).catch(() => {});
        await advance(0.05);
        crash("c");
        log.length = sent.length = 0;
        c.leave();
        await advance(10_000);
      } finally {
        SimConn.prototype.write = write;
      }
      assertEquals([sent, log, events], [[], [], []]);
      assertEquals(a.members.filter(({ live }) => live).map(({ name }) => name), ["a", "b"]);
    });

    // With a thread, join() creates the member only after an import.
    for (const waitedMs of thread ? [0, 1_000] : [undefined, 0, 1_000]) {
      it(
        `rejects its start ${waitedMs === undefined ? "at once" : `after ${waitedMs} ms`}`,
        SLOW,
        async () => {
          const coordination = memory();
          const options = { name: "a", coordination, minClusterSize: 3, logger: false };
          const outcomes = outcomesOf({ join: () => Cluster.join({ ...options, thread }) });
          if (waitedMs !== undefined) await coordination.advance(waitedMs);
          coordination.crash("a");
          await coordination.advance(1_000);
          assertEquals(outcomes, { join: "failed" });
        },
      );
    }
  });
}
