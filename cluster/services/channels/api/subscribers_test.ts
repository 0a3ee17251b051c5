// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { seeded } from "../../../../kit/pure/_harness_seeded.ts";
import { Pacer } from "../../../../kit/scheduling/pacer.ts";
import { MAX_BACKLOG_BYTES } from "../core/limits.ts";
import { Subscribers } from "./subscribers.ts";

/** Subscribers on a real pacer, whose clock only listeners advance. */
function setUp() {
  const deferred = [];
  const clock = { nowMs: 0, now: () => clock.nowMs };
  const defer = (act) => deferred.push(act);
  const logger = { warn() {}, error() {} };
  const subscribers = new Subscribers({ clock, defer, logger, pacer: new Pacer({ clock, defer }) });
  const turn = async () => {
    await nextTurn();
    for (const act of deferred.splice(0)) act();
    await nextTurn();
  };
  const drain = async () => {
    await turn();
    for (let turns = 0; deferred.length > 0 && turns < 1_000; turns++) await turn();
  };
  const send = (...pairs) =>
    subscribers.deliver(
      pairs.map(([channel, value]) => ({ channel, text: JSON.stringify(value) })),
    );
  return { subscribers, clock, turn, drain, send };
}

/** A promise that waits for nothing, behind some `async` functions. */
// deno-lint-ignore require-await
const nested = async (depth) => depth === 0 ? undefined : nested(depth - 1);

describe("the listeners of a process", () => {
  it("are called in the order of arrival, except those that wait, which keep their own", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const next = seeded(seed);
      const below = (limit) => Math.floor(next() * limit);
      const { subscribers, clock, turn, drain, send } = setUp();
      const prompt = [], expected = [], gates = [];
      const results = [
        () => undefined,
        () => nested(below(8)),
        () => Promise.reject(new Error("failed")),
      ];
      const listeners = Array.from({ length: 8 }, (_, id) => {
        const one = { id, channel: `c${below(3)}`, waits: id % 4 === 1, heard: [], sent: [] };
        const listener = (value) => {
          clock.nowMs += below(4);
          one.heard.push(value);
          if (one.waits) return new Promise((resolve) => gates.push(resolve));
          prompt.push([value, id]);
          return results[below(results.length)]();
        };
        subscribers.add(one.channel, { listener });
        return one;
      });
      for (let value = 0; value < 100;) {
        const batch = Array.from({ length: 1 + below(20) }, () => [`c${below(3)}`, value++]);
        for (const [channel, value] of batch) {
          for (const one of listeners.filter((one) => one.channel === channel)) {
            one.sent.push(value);
            if (!one.waits) expected.push([value, one.id]);
          }
        }
        send(...batch);
        if (below(2)) gates.shift()?.();
        if (below(2)) await turn();
      }
      await drain();
      assertEquals(prompt, expected, `seed ${seed}`);
      while (gates.length > 0) {
        for (const open of gates.splice(0)) open();
        await drain();
      }
      for (const { heard, sent } of listeners) assertEquals(heard, sent, `seed ${seed}`);
      assertEquals(subscribers.backlogs.bytes, 0, `seed ${seed}`);
    }
  });

  it("let publishers take turns, and keep the order of each publisher and each channel", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const next = seeded(seed);
      const below = (limit) => Math.floor(next() * limit);
      const { subscribers, clock, turn, drain } = setUp();
      const heard = [], sent = [];
      const listener = (value) => (clock.nowMs += 10, void heard.push(sent[value]));
      for (const name of "wxyz") subscribers.add(name, { listener });
      const publish = (channel, sender) => {
        const value = sent.length;
        sent.push({ channel, publisher: sender.client ?? sender.origin, value });
        subscribers.deliver([{ channel, text: String(value), ...sender }]);
        return sent[value];
      };
      for (let i = 0; i < 200; i++) publish("w", { origin: 1 });
      for (let turns = below(20); turns > 0; turns--) await turn();
      const before = heard.length;
      const urgent = publish("x", seed % 2 ? { origin: 2 } : { origin: 1, client: "c" });
      for (let i = 0; i < 100; i++) {
        publish("wxyz"[below(4)], { origin: below(4), ...(below(3) === 0 && { client: "c" }) });
        if (below(4) === 0) await turn();
      }
      await drain();
      assert(heard.indexOf(urgent) - before <= 1, `seed ${seed}`);
      for (const key of ["channel", "publisher"]) {
        const group = (all) => Object.groupBy(all, (one) => one[key]);
        assertEquals(group(heard), group(sent), `seed ${seed}`);
      }
    }
  });

  it("give a publisher that starts late one turn in each round, and no more", async () => {
    const { subscribers, clock, turn, drain } = setUp();
    const heard = [];
    const listener = (value) => (clock.nowMs += 30, void heard.push(value));
    for (const name of "xy") subscribers.add(name, { listener });
    const burst = (channel, origin) =>
      subscribers.deliver(Array(10).fill({ channel, text: `"${channel}"`, origin }));
    burst("x", 1);
    while (heard.length < 6) await turn();
    burst("y", 2);
    await drain();
    assertEquals(heard.join(""), "xxxxxxyxyxyxyxyyyyyy");
  });

  it("share a slice, and go on in later turns", async () => {
    const { subscribers, clock, drain, send } = setUp();
    const heard = [];
    const listener = (value) => (clock.nowMs += 10, void heard.push(value));
    for (const name of "xy") subscribers.add(name, { listener });
    send(...[0, 1, 2, 3, 4, 5, 6].map((value) => ["xxy"[value % 3], value]));
    assertEquals(heard, [0, 1, 2]);
    await drain();
    assertEquals(heard, [0, 1, 2, 3, 4, 5, 6]);
  });

  it("are not delayed by a turn for one that waits", async () => {
    const { subscribers, send } = setUp();
    const heard = Promise.withResolvers();
    let hasTurnEnded = false;
    subscribers.add("slow", { listener: () => new Promise(() => {}) });
    subscribers.add("quick", { listener: heard.resolve });
    const ended = nextTurn().then(() => hasTurnEnded = true);
    send(["slow", 0], ["slow", 1], ["quick", 2]);
    assertEquals([await heard.promise, hasTurnEnded], [2, false]);
    await ended;
  });

  it("go on when the one at the head of the line is closed or loses its backlog", async () => {
    const { subscribers, clock, drain, send } = setUp();
    const heard = [];
    const listener = (value) => (clock.nowMs += 30, void heard.push(value));
    const closed = subscribers.add("closed", { listener });
    subscribers.add("full", { listener, onGap: () => heard.push("gap") });
    subscribers.add("last", { listener });
    send(["closed", 0], ["closed", 1], ["full", 2], ["last", 3]);
    send(["full", "x".repeat(MAX_BACKLOG_BYTES)], ["full", 4]);
    subscribers.delete(closed);
    await drain();
    assertEquals(heard, [0, "gap", 3, 4]);
  });

  it("share a decoded value, also after it has waited", async () => {
    const { subscribers, clock, drain, send } = setUp();
    const heard = [];
    const listener = (value) => (clock.nowMs += 30, void heard.push(value));
    for (const _ of "ab") subscribers.add("x", { listener });
    send(["x", null], ["x", { a: 1 }]);
    await drain();
    assertEquals(heard, [null, null, { a: 1 }, { a: 1 }]);
    assert(heard[2] === heard[3]);
  });
});
