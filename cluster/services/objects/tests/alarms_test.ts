// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { SimProcess } from "../../../coordination/memory/process.ts";
import { VirtualTime } from "../../../coordination/memory/virtual_time.ts";
import { AlarmQueues } from "../owner/alarm_queue.ts";
import { Alarms } from "../owner/alarms.ts";
import type { ObjectEvent } from "../owner/event.ts";
import { OwnedData } from "../owner/owned_data.ts";
import { range, TestCluster } from "./_harness.ts";

async function clocks() {
  const fired: { name: string; lateMs: number }[] = [];
  const env = await new TestCluster(({ alarm }, { runtime: { wallMs } }) => ({
    set: (name: string, afterMs?: number) =>
      alarm(name, afterMs === undefined ? undefined : new Date(wallMs() + afterMs)),
    alarm(name, due) {
      fired.push({ name, lateMs: wallMs() - +due });
      if (name === "fails") throw new Error("not yet");
      if (name === "again" && fired.length < 3) alarm(name, due);
    },
  }), { idleMs: 500 }).start();
  return { env, fired };
}

describe("objects: alarms", () => {
  it("fire once and in time, wake an object, follow a move, and can be rescheduled or cancelled", async () => {
    const { env, fired } = await clocks();
    for (
      const [name, afterMs] of [
        ["b", 100],
        ["b", 3_000],
        ["a", 1_500],
        ["no", 900],
        ["again", 50],
      ] as const
    ) {
      await env.k.set(name, afterMs);
    }
    await env.k.set("no");
    await env.advance(2_000);
    await env.move(env.third);
    await env.advance(3_000);
    assertEquals(fired.map(({ name }) => name), ["again", "again", "again", "a", "b"]);
    for (const { lateMs } of fired) assert(lateMs >= 0 && lateMs <= 50, `${lateMs} ms late`);
  });

  it("after a crash one fires within a second of the next owner's start, without a request", async () => {
    const { env, fired } = await clocks();
    await env.k.set("a", 100);
    env.world.crash(env.owner.name);
    const { runtime, cluster } = env.gateway;
    await env.during(
      runtime.until(
        () => ![undefined, env.owner.name].includes(cluster.leader("k")?.name),
        "test",
      ),
    );
    await env.advance(1_000);
    assertEquals(fired.length, 1);
  });

  it("a new owner loads many over several turns, and fires each once", async () => {
    const { env, fired } = await clocks();
    for (const key of env.keysInSamePartition(60)) {
      await Promise.all(range(100).map((i) => env.gateway.get(key).set(`${key}.${i}`, 20_000)));
    }
    const { set } = Alarms.prototype;
    let [count, most] = [0, 0];
    const spend = (entries) => {
      if (count === 0) env.third.runtime.defer(() => count = 0);
      most = Math.max(most, count += entries);
    };
    Alarms.prototype.set = function (...args) {
      spend(1);
      set.apply(this, args);
    };
    const { readOn } = OwnedData.prototype;
    OwnedData.prototype.readOn = function (first, loads, add) {
      return readOn.call(this, first, loads, (page) => (spend(page.length), add(page)));
    };
    try {
      await env.move(env.third);
      await env.advance(1_000);
    } finally {
      Alarms.prototype.set = set;
      OwnedData.prototype.readOn = readOn;
    }
    assertEquals(most, 4_096);
    await env.advance(40_000);
    assertEquals([fired.length, new Set(fired.map(({ name }) => name)).size], [6_000, 6_000]);
  });

  it("one that fails is retried after 1, 2, 4 s, until it is cancelled", async () => {
    const { env, fired } = await clocks();
    await env.k.set("fails", 0);
    await env.advance(8_000);
    await env.k.set("fails");
    await env.advance(8_000);
    assertEquals(fired.map(({ lateMs }) => Math.round(lateMs / 1_000)), [0, 1, 3, 7]);
  });

  it("one that is set again during its handler fires after it, and delays no other alarm", async () => {
    const events: string[] = [];
    const env = await new TestCluster(({ alarm }, { sleep }) => ({
      set: (name: string) => alarm(name, new Date(0)),
      cancel: (name: string) => alarm(name, undefined),
      async alarm(name) {
        events.push(`+${name}`);
        await sleep(1_000);
        events.push(`-${name}`);
      },
    })).start(1);
    for (const call of ["set a", "set a", "cancel a", "set a", "set b", "set b", "cancel b"]) {
      const [method, name] = call.split(" ");
      await env.k[method](name);
      await env.advance(50);
    }
    await env.advance(5_000);
    assertEquals(events, ["+a", "+b", "-a", "+a", "-b", "-a"]);
  });

  it("the log promises a retry only if the failed handler has not set a successor", async () => {
    let firings = 0;
    const env = await new TestCluster(({ alarm }) => ({
      set: () => alarm("a", new Date(0)),
      alarm(name) {
        if (++firings === 2) alarm(name, new Date("2200-01-01"));
        throw new Error("failed");
      },
    })).start(1);
    await env.k.set();
    await env.advance(10_000);
    assertEquals(firings, 2);
    assertMatch(env.warnings.join(), /will be retried.*is not retried, as it was set again/);
  });

  it("health names the kind of a handler that has run for 10 minutes, until it ends", async () => {
    const env = await new TestCluster(({ alarm }, { sleep }) => ({
      set: () => alarm("poll", new Date(0)),
      alarm: () => sleep(700_000),
    })).start(1);
    const { cluster } = env.owner;
    await env.k.set();
    await env.advance(590_000);
    assertEquals(cluster.health.status, "healthy");
    await env.advance(100_000);
    assertMatch(cluster.health.reasons.join(), /kind "thing" has run for over 10 min on m0/);
    assertEquals(env.warnings.filter((line) => line.includes('"key":"k","name":"poll"')).length, 1);
    await env.advance(50_000);
    assertEquals(cluster.health.status, "healthy");
  });

  it("after a day it is still tried each 5 minutes", async () => {
    const time = new VirtualTime();
    const triedMs: number[] = [];
    const clocks = {
      clock: new SimProcess(time).clock,
      wallMs: () => time.nowMs,
      ticking: new Set(),
      defer: (act) => clocks.clock.setTimer(0, act),
    };
    const slot = () => ({
      warn() {},
      hasUnflushedAlarm: () => false,
      dispatch: (event: ObjectEvent) => event.threw(triedMs.push(time.nowMs)),
    });
    const queues = new AlarmQueues(clocks, () => 1);
    new Alarms({ services: clocks, queues, targetOf: slot, isLeaving: () => false })
      .set({ kind: "a", key: "b" }, "c", 0);
    await time.advance(86_400_000);
    assertEquals(Math.round(triedMs.at(-1)! - triedMs.at(-2)!), 300_000);
    assertLessOrEqual(time.nowMs - triedMs.at(-1)!, 300_000);
  });

  it("a load skips the alarms of a kind that is cleared meanwhile", () => {
    const time = new VirtualTime();
    const clocks = { clock: new SimProcess(time).clock, wallMs: () => time.nowMs };
    const alarms = new Alarms({ services: clocks });
    const objects = ["old 1", "old 2", "new 1"].map((id) => id.split(" "));
    const load = alarms.load(objects.map((id) => [JSON.stringify([...id, "a"]), "9e12"]));
    load.next();
    alarms.forget("old").toArray();
    load.toArray();
    assertEquals(objects.map(([kind, key]) => alarms.dueTimesOf({ kind, key }).size), [0, 0, 1]);
  });

  it("a due alarm fires and is retried although make sets the next one", async () => {
    const firedS: number[] = [];
    const env = await new TestCluster((self, { runtime: { wallMs } }) => {
      self.alarm("check", new Date(wallMs() + 5_000));
      return {
        begin() {},
        alarm() {
          if (firedS.push(Math.round((wallMs() - startMs) / 1_000)) === 2) throw new Error("once");
        },
      };
    }, { idleMs: 100 }).start();
    const startMs: number = env.nowMs;
    await env.k.begin();
    await env.advance(17_000);
    assertEquals(firedS, [5, 10, 11, 16]);
  });

  it("one that make sets to the same date fires once, also if a call wakes the object first", async () => {
    let firings = 0;
    const env = await new TestCluster((self) => {
      self.alarm("deadline", deadline);
      return { fetch: () => new Response(), alarm: () => firings++ };
    }).start();
    const deadline: Date = new Date(env.nowMs + 1_000);
    await env.k.fetch(new Request("http://localhost/"));
    env.world.crash(env.owner.name);
    await env.k.fetch(new Request("http://localhost/"));
    await env.advance(2_000);
    assertEquals(firings, 1);
  });

  it("can be read, and destroy() deletes them with the data of that object alone", async () => {
    const fired: string[] = [];
    const env = await new TestCluster(({ key, storage, alarm, alarms, destroy }) => {
      const read = () => [storage.size, ...[...alarms()].flatMap(([name, at]) => [name, +at])];
      return {
        read,
        fill: (atMs: number) => (storage.append(1), alarm("a", new Date(atMs)), read()),
        remove: () => (alarm("unsaved", new Date(0)), destroy(), read()),
        alarm: () => fired.push(key),
      };
    }).start();
    const [other] = env.keysInSamePartition(1) as [string];
    const atMs = Math.round(env.nowMs) + 5_000;
    for (const key of ["k", other]) {
      assertEquals(await env.gateway.get(key).fill(atMs), [1, "a", atMs]);
    }
    assertEquals(await env.k.remove(), [0]);
    await env.move(env.third);
    assertEquals([await env.k.read(), await env.gateway.get(other).read()], [[0], [1, "a", atMs]]);
    await env.advance(6_000);
    assertEquals(fired, [other]);
  });

  it("an object has up to 100, at valid dates", async () => {
    const { env: { k } } = await clocks();
    await Promise.all(range(100).map((index) => k.set(`${index}`, 1e12)));
    await assertRejects(() => k.set("more", 1e12), Error, "at most 100");
    await k.set("0", 1e9);
    await assertRejects(() => k.set("0", 1e20), TypeError, "valid Date");
  });
});
