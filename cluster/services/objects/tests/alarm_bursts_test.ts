// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { kindOf } from "../kind.ts";
import { metricsOf } from "../metrics.ts";
import { objects } from "../objects.ts";
import { never, range, TestCluster } from "./_harness.ts";

/** An alarm's handler takes `workMs`. One named `hangs` never ends, and `fails` throws once. */
async function mailers(options, { members = 1, workMs = 100 } = {}) {
  const seen = { started: [], running: 0, peak: 0 };
  const env = await new TestCluster(({ alarm }, { name: member, sleep }) => ({
    plan: (names, atMs) => names.forEach((name) => alarm(name, atMs ? new Date(atMs) : undefined)),
    async alarm(name) {
      const isFirst = name === "fails" && !seen.started.some((one) => one.name === name);
      seen.started.push({ name, member });
      if (isFirst) throw new Error("not yet");
      seen.peak = Math.max(seen.peak, ++seen.running);
      await (name === "hangs" ? never() : sleep(workMs));
      seen.running--;
    },
  }), { idleMs: 200, ...options }).start(members);
  const names = () => seen.started.map(({ name }) => name);
  return { env, seen, names };
}

const numbers = (count) => range(count).map(String);

describe("objects: alarms that are due together", () => {
  for (const [alarmConcurrency, peak] of [[undefined, 256], [7, 7], [Infinity, 600]]) {
    it(`run ${peak} at a time with alarmConcurrency ${alarmConcurrency}, each once`, async () => {
      const { env, seen, names } = await mailers({ alarmConcurrency });
      const atMs = env.nowMs + 1_000;
      for (const key of numbers(30)) {
        await env.gateway.get(key).plan(numbers(20).map((name) => `${key}.${name}`), atMs);
      }
      await env.advance(12_000);
      assertEquals([seen.peak, names().length, new Set(names()).size], [peak, 600, 600]);
    });
  }

  it("start by date across partitions, a retry by its own time, and activate no object before", async () => {
    const { env, names } = await mailers({ alarmConcurrency: 1 }, { workMs: 2_000 });
    const atMs = env.nowMs + 1_000;
    await env.k.plan(["fails"], atMs);
    for (const at of [5, 2, 7, 0, 3, 6, 1, 4]) {
      await env.gateway.get(`key ${at}`).plan([`${at}`], atMs + 100 + 200 * at);
    }
    await env.advance(2_900);
    assertEquals(env.owner.host.owner.pools.get("thing").live, 1);
    await env.advance(20_000);
    assertEquals(names(), ["fails", "0", "1", "2", "3", "4", "fails", "5", "6", "7"]);
  });

  it("can be cancelled or postponed while they wait, and delay no call and no other kind", async () => {
    const { env, names } = await mailers({ alarmConcurrency: 1 }, { workMs: 1_000 });
    let hasRung = false;
    const bell = objects(env.owner.cluster, "bell", ({ alarm }) => ({
      set: () => alarm("ring", new Date(env.nowMs)),
      alarm: () => hasRung = true,
    })).get("k");
    await env.k.plan(["a", "cancelled", "postponed", "b"], env.nowMs);
    await bell.set();
    await env.advance(100);
    await env.k.plan(["cancelled"], 0);
    await env.k.plan(["postponed"], env.nowMs + 5_000);
    assertEquals([hasRung, names()], [true, ["a"]]);
    await env.advance(4_000);
    assertEquals(names(), ["a", "b"]);
    await env.advance(2_000);
    assertEquals(names(), ["a", "b", "postponed"]);
  });

  it("show in metrics and health, and get the place of a handler that is reported hung", async () => {
    const { env, seen, names } = await mailers({ alarmConcurrency: 1 });
    const { cluster, host } = env.owner;
    await env.k.plan(["hangs", "a", "b"], env.nowMs);
    await env.advance(50_000);
    assertEquals(cluster.health.status, "healthy");
    const text = await metricsOf(host).metrics();
    assertMatch(text, /alarms_running\{kind="thing"\} 1\n/);
    assertMatch(text, /alarms_waiting\{kind="thing"\} 2\n/);
    assertMatch(text, /alarm_delay_seconds\{kind="thing"\} 50/);
    await env.advance(15_000);
    assertMatch(JSON.stringify(cluster.health), /degraded.*have waited for over 60 s on m0/);
    await env.advance(530_000);
    assertEquals(names(), ["hangs"]);
    await env.advance(70_000);
    assertEquals([names(), seen.peak], [["hangs", "a", "b"], 2]);
    assert(!JSON.stringify(cluster.health).includes("have waited"));
  });

  const departures = {
    "a partition that waits to move": (env) => env.move(env.third),
    "a closing member": (env) => env.owner.cluster.close(),
  };
  for (const [subject, leave] of Object.entries(departures)) {
    it(`are left to the next owner by ${subject}, which cuts no handler`, async () => {
      const { env, seen, names } = await mailers(
        { alarmConcurrency: 2 },
        { members: 3, workMs: 7_000 },
      );
      await env.k.plan(["first"], env.nowMs);
      await env.advance(3_000);
      await env.k.plan(numbers(5), env.nowMs);
      await env.advance(100);
      await env.during(leave(env));
      await env.advance(20_000);
      assertEquals(seen.started.filter(({ member }) => member === env.owner.name).length, 2);
      assertEquals(names().sort(), [...numbers(5), "first"]);
    });
  }

  it("a move that waits for a slow handler does not keep back an alarm for which a place is free", async () => {
    const { env, names } = await mailers({}, { members: 3, workMs: 15_000 });
    await env.k.plan(["slow"], env.nowMs);
    await env.k.plan(["punctual"], env.nowMs + 4_000);
    await env.advance(100);
    const moved = env.move(env.third);
    await env.advance(4_100);
    assertEquals(names(), ["slow", "punctual"]);
    await env.during(moved);
  });

  it("alarmConcurrency must be a positive integer, or Infinity", () => {
    for (const alarmConcurrency of [0, -1, 1.5, NaN, "8"]) {
      assertThrows(() => kindOf("a", () => ({}), { alarmConcurrency }), Error, "alarmConcurrency");
    }
  });
});
