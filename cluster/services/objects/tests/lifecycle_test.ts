// @ts-nocheck: test code
import {
  assert,
  assertEquals,
  assertLessOrEqual,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../../mod.ts";
import { needs } from "../../../../tests/_needs.ts";
import { internalsOf } from "../../../member/internals.ts";
import { PROCESS_MEMORY } from "../owner/owner.ts";
import { objects } from "../mod.ts";
import { assertFails, never, range, TestCluster } from "./_harness.ts";
import { Client } from "../../../../sim/objects/client.ts";

function setMemory({ owner }, containerLimitBytes, usedBytes) {
  const usage = () => ({ heapBytes: 0, totalBytes: usedBytes() });
  const memory = { heapLimitBytes: Infinity, containerLimitBytes, usage };
  internalsOf(owner.cluster, "test").running("test").components.get(PROCESS_MEMORY, () => memory);
}

describe("objects: lifecycle and limits", () => {
  it("100 first calls run make once; if it throws all get the error, and it runs at most once a second", async () => {
    let made = 0;
    const env = await new TestCluster(async (_, { sleep }) => {
      made++;
      await sleep(10);
      if (made === 1) throw new RangeError("not now");
      return { made: () => made };
    }).start();
    const fails = () => assertRejects(env.k.made, RangeError, "not now");
    await Promise.all(range(100).map(fails));
    await env.advance(900);
    await fails();
    await env.advance(400);
    assertEquals(new Set(await Promise.all(range(100).map(() => env.k.made()))), new Set([2]));
  });

  it("a make that hangs is abandoned after a minute; one that returns nothing fails", async () => {
    let made = 0;
    const env = await new TestCluster<{ run(): void }>(() => made++ === 0 ? never() : undefined!)
      .start(1);
    await assertFails(env.k.run(), "notStarted", "not-done");
    await env.advance(50_000);
    await assertRejects(env.k.run, TypeError, "must return an object");
  });

  it("callbacks of an ended activation cannot write, send or set alarms, even after reactivation", async () => {
    const left: (() => unknown)[] = [];
    const env = await new TestCluster(({ storage, alarm }) => ({
      open: (socket) =>
        left.push(
          () => storage.set("a", 1),
          () => storage.clear(),
          () => alarm("a", new Date()),
          () => socket.send("a"),
          () => socket.close(),
          () => socket.data = 1,
        ),
      size: () => storage.size,
    }), { idleMs: 100 }).start(1);
    await new Client().connect(env.k);
    await env.advance(500);
    await env.k.size();
    assertEquals(left.map((act) => assertThrows(act, ClusterError).reason), Array(6).fill("gone"));
  });

  it("stop gets the reason, with the signal aborted, and what it stores is kept", async () => {
    const env = await new TestCluster(({ storage, signal }, { sleep }) => ({
      stop: (why) => sleep(400).then(() => storage.append([why, signal.aborted])),
      stops: () => [...storage.entries()].map(([, value]) => value),
    }), { idleMs: 1_000 }).start();
    await env.k.stops();
    await env.advance(1_300); // it is stopping
    await env.k.stops();
    await env.move(env.third);
    await env.k.stops();
    await env.third.cluster.close();
    assertEquals(await env.k.stops(), [["idle", true], ["moving", true], ["closing", true]]);
  });

  it("at the limit the least recently used object is evicted; if none is idle a new key is refused", async () => {
    const stopped: string[] = [];
    const held = Promise.withResolvers<void>();
    const env = await new TestCluster(({ key }) => ({
      run() {},
      hold: () => held.promise,
      stop: () => stopped.push(key),
    }), { storage: false }).start(1);
    setMemory(env, 50_000 * 2_048 * 8, () => 0);
    const { get } = env.gateway;
    for (const key of ["a", "b", "a", ...range(30).map(String)]) await get(key).run();
    const calls = range(49_999).map((index) => get(`${index}`).hold());
    await env.advance(1);
    assertEquals(stopped, ["b"]);
    calls.push(get("a").hold());
    await assertFails(get("c").run(), "overloaded", "not-done");
    held.resolve();
    await Promise.all(calls);
  });

  it("large objects are evicted before they fill a small container", async () => {
    let [live, peak] = [0, 0];
    const env = await new TestCluster(() => {
      peak = Math.max(peak, ++live);
      return { run() {}, stop: () => live-- };
    }, { storage: false }).start(1);
    setMemory(env, 256 * 2 ** 20, () => live * 160_000);
    for (const index of range(2_000)) await env.gateway.get(`${index}`).run();
    await env.advance(250);
    assertLessOrEqual(peak, 1_071);
    assert(live > 700 && live < 1_000, `${live} are active`);
  });

  it("a hot key refuses a 1,001st fetch, and its neighbours nothing", async () => {
    const env = await new TestCluster((_, { sleep }) => ({ run: () => sleep(100) })).start();
    await env.k.run();
    const calls = range(1_000).map(() => env.k.run());
    assertEquals((await env.k.fetch(new Request("http://localhost/"))).status, 503);
    await Promise.all([...calls, env.gateway.get(env.keysInSamePartition(1)[0]!).run()]);
  });

  it(
    "metrics count objects, moves and the ten busiest kinds, and name keys only on request",
    needs("env", "sys", "read"),
    async () => {
      const env = await new TestCluster(() => ({ run() {} })).start();
      const { cluster } = env.owner;
      const scrape = async () => await (await cluster.metricsRoutes().request("/metrics")).text();
      for (const index of range(12)) {
        const kind = objects(cluster, `kind${index}`, () => ({ run() {} }), {
          keysInMetrics: index === 3,
        });
        for (const _ of range(index + 1)) await kind.get("k").run();
      }
      const text = await scrape();
      for (
        const line of [
          "live 12",
          "waiting 0",
          "refused_writes_total 0",
          'events_total{kind="kind11"} 12',
        ]
      ) {
        assertStringIncludes(text, `clusterkit_objects_${line}\n`);
      }
      assertEquals(text.match(/objects_events_total\{/g)!.length, 10);
      assertEquals(text.match(/key_events\{.*/g), ['key_events{kind="kind3",key="k"} 4']);
      await env.move(env.third);
      assertStringIncludes(await scrape(), "objects_moves_total 1\n");
    },
  );

  it("an event loop that is blocked for 10 s costs the leaderships, not the membership", async () => {
    const env = await new TestCluster((_, { sleep }) => ({ run: () => sleep(100) })).start();
    const call = assertFails(env.k.run(), "ownerLost", "unknown");
    await env.advance(50);
    env.world.pause(env.owner.name, 10_000);
    await Promise.all([call, env.advance(9_000)]);
    assert(env.gateway.cluster.partitions.every(({ leader }) => leader!.name !== env.owner.name));
    assertEquals(env.gateway.cluster.members.length, 3);
    await env.advance(3_000);
    await env.owner.get("k").run();
  });

  it("the last member stops its objects and closes at once, also with a socket open", async () => {
    const stops: string[] = [];
    const env = await new TestCluster(() => ({ open() {}, stop: (why) => stops.push(why) })).start(
      1,
    );
    const client = await new Client().connect(env.k);
    const { nowMs } = env;
    await env.gateway.cluster.close();
    assertEquals([stops, client.closedWith?.[0]], [["closing"], 1012]);
    assertLessOrEqual(env.nowMs - nowMs, 200);
  });

  it("a stop or a handler that hangs is abandoned 5 s after drainTimeoutMs; the others still stop", async () => {
    const signals: AbortSignal[] = [];
    const env = await new TestCluster(({ key, signal, storage }) => {
      signals.push(signal);
      return {
        stop: () => key === "k" ? never() : storage.append(0),
        size: () => storage.size,
        hang: never,
      };
    }).start();
    const [hanging, healthy] = env.keysInSamePartition(2).map(env.gateway.get);
    const call = assertFails(hanging!.hang(), "ownerLost", "unknown");
    await Promise.all([env.k.size(), healthy!.size()]);
    const { nowMs } = env;
    await Promise.all([env.move(env.third), call]);
    assertLessOrEqual(Math.abs(env.nowMs - nowMs - 30_200), 200);
    assert(signals.every(({ aborted }) => aborted));
    assertEquals(await healthy!.size(), 1);
    assertStringIncludes(env.warnings.join(), "did not stop within 5 s");
  });
});
