// @ts-nocheck: test code
import { assert, assertAlmostEquals, assertEquals, assertLess } from "@std/assert";
import { describe, it } from "node:test";
import { Machines } from "../../../acceptance/_harness.ts";
import { engineInternalsOf } from "../../../member/internals.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import { Client } from "../../../../sim/objects/client.ts";
import { callForClient } from "../gateway/client_call.ts";
import { objects } from "../mod.ts";
import { range, setSuccessor } from "./_harness.ts";
import { keyAt, load, MOVES, stocks, timed } from "./_harness_moves.ts";

/** Each starts a handler of 800 ms with the given label. */
const EVENTS = {
  calls: (env) => (label) => env.k.work(800, label),
  "calls of a client": (env) => async (label) => {
    const request = { kind: "thing", key: "k", method: "work", args: ["800", `${label}`] };
    const { host, cluster } = env.gateway;
    return JSON.parse((await callForClient(host.gateway, cluster.partition("k"), request)).value);
  },
  requests: (env) => async (label) =>
    (await env.k.fetch(new Request(`http://localhost/${label}`, { method: "POST" }))).text(),
  async messages(env) {
    const client = await new Client().connect(env.k);
    const replies = [];
    client.onMessage = (text) => replies[text.split(" ")[0]](text.split(" ")[1]);
    return (label) => new Promise((resolve) => (replies[label] = resolve, client.send(`${label}`)));
  },
};

describe("a partition that is never quiet by itself", () => {
  for (const [how, move] of Object.entries(MOVES)) {
    for (const [kind, prepare] of Object.entries(EVENTS)) {
      it(`a ${how} under ${kind} takes one handler's time, and each runs once, in order`, async () => {
        const { env, started } = await stocks();
        const stop = load(env.gateway.sleep, 50, await prepare(env));
        await env.advance(1_000);
        assertLess(await timed(env, () => move(env)), 1_200);
        await env.advance(200);
        const results = await env.during(stop());
        assertEquals(started.map(({ label }) => label), range(results.length));
        assertEquals(results, started.map(({ name }) => name));
        assertEquals(new Set(results).size, 2);
      });
    }
  }

  it("alarms are held too, and fire once at the next owner", async () => {
    const { env, started } = await stocks();
    await Promise.all(range(40).map((label) => env.k.plan(label, env.nowMs + 100 * label)));
    await env.advance(1_000);
    assertLess(await timed(env, () => env.move(env.third)), 1_000);
    await env.advance(5_000);
    assertEquals(started.map(({ label }) => label), range(40));
  });

  it("handlers of just under 2 s allow a move within 3 s", async () => {
    const { env } = await stocks();
    const stop = load(env.gateway.sleep, 20, () => env.k.work(1_990));
    await env.advance(2_000);
    assertLess(await timed(env, () => env.move(env.third)), 2_200);
    assertEquals(new Set(await env.during(stop())), new Set(["m2", "m1"]));
  });

  it("new chains are held although handlers of other objects make their calls", async () => {
    const { env } = await stocks();
    const front = env.gateway.get(await keyAt(env, env.gateway));
    const stop = load(env.gateway.sleep, 20, () => front.relay(0, ["k"], 800));
    await env.advance(1_000);
    assertLess(await timed(env, () => env.move(env.third)), 1_200);
    assertEquals(new Set(await env.during(stop())), new Set(["m2", "m1"]));
  });

  it("a hold activates no object and opens no socket, and the next owner does both", async () => {
    const { env } = await stocks();
    const [key] = env.keysInSamePartition(1);
    const call = env.k.work(1_000);
    const moved = env.move(env.third);
    await env.advance(100);
    const opened = new Client().connect(env.gateway.get(key));
    await env.advance(500);
    assertEquals(env.owner.host.owner.pools.get("thing").live, 1);
    const [client] = await Promise.all([opened, call, moved]);
    client.send("1");
    await env.advance(1_000);
    assertEquals(client.received, ["1 m1"]);
  });

  it("a socket whose gateway is lost during a hold gets its close handler", async () => {
    const { env, started } = await stocks();
    await new Client().connect(env.k);
    const call = env.third.get("k").work(1_000);
    const moved = env.move(env.third);
    await env.advance(100);
    env.gateway.host.gateway.routes.get(env.gateway.cluster.partition("k")).owner.link.end();
    await Promise.all([call, moved]);
    assertEquals(started.filter(({ label }) => label === "closed").length, 1);
  });

  for (const count of [1, 3]) {
    it(`a whole cluster of ${count} closes soon, and serves the calls that it held`, async () => {
      const { env } = await stocks(count);
      const stop = load(env.gateway.sleep, 50, () => env.k.work(800));
      await env.advance(1_000);
      const closed = timed(
        env,
        () => Promise.all(env.members.map(({ cluster }) => cluster.close())),
      );
      await env.advance(600);
      const results = stop();
      assertLess(await closed, 3_000);
      assertEquals((await results).filter((one) => one.includes("Error")), []);
    });
  }

  for (const thread of [false, true]) {
    for (const how of ["close", "leave"]) {
      it(`${how}() waits for many busy partitions at once (thread: ${thread})`, async () => {
        const machines = await Machines.with("abc", { thread, partitions: 24, replicas: 2 });
        const [kind] = machines.all.map(({ cluster, application }) =>
          objects(cluster, "stock", ({ storage, signal }) => ({
            work: () =>
              pause(application.clock, 800).then(() => (storage.set("a", 1), signal.aborted)),
          }))
        );
        await machines.advance(500);
        const { cluster } = machines.of("c");
        const keys = range(40).map(String).filter((key) => cluster.isLeader(key));
        assert(new Set(keys.map((key) => cluster.partition(key))).size > 4);
        const sleep = (ms) => pause(machines.of("a").application.clock, ms);
        const stop = load(sleep, 300, () => Promise.all(keys.map((key) => kind.get(key).work())));
        await machines.advance(1_000);
        const startMs = machines.time.nowMs;
        await machines.time.during(cluster[how]());
        assertLess(machines.time.nowMs - startMs, 3_000);
        assertEquals(new Set((await machines.time.during(stop())).flat()), new Set([false]));
      });
    }
  }
});

describe("a partition with a long handler among short ones", () => {
  for (const [how, move] of Object.entries(MOVES)) {
    it(`a ${how} holds calls for 2 s once, and tries again when the long one has ended`, async () => {
      const { env, started } = await stocks();
      const long = env.k.work(15_000);
      const stop = load(env.gateway.sleep, 100, () => env.k.work(800, env.nowMs));
      await env.advance(100);
      assertAlmostEquals(await timed(env, () => move(env)), 15_700, 400);
      assertEquals(await long, "m2");
      assertEquals((await env.during(stop())).filter((one) => !/^m\d$/.test(one)), []);
      const short = started.slice(1);
      assertEquals(short, short.toSorted((a, b) => a.label - b.label));
      const delays = short.map(({ label, atMs }) => atMs - label);
      assertAlmostEquals(Math.max(...delays), 1_950, 55);
      assertEquals(delays.slice(25, 145).filter((ms) => ms > 10), []);
    });
  }

  it("a long call that was held runs to its end at the next owner", async () => {
    const { env } = await stocks();
    const front = env.gateway.get(await keyAt(env, env.gateway));
    const short = env.k.work(1_500);
    const moved = env.move(env.third);
    await env.advance(500);
    const calls = [short, env.k.work(15_000), front.relay(0, ["k"], 15_000), moved];
    assertEquals(await Promise.all(calls), ["m2", "m1", "m1", undefined]);
  });

  it("the partition serves for a second between two holds", async () => {
    const { env, started } = await stocks();
    const stop = load(env.gateway.sleep, 100, () => env.k.work(2_300, env.nowMs));
    await env.advance(1_000);
    await env.during(setSuccessor(env, env.third.runtime.local.member));
    await env.advance(6_000);
    await env.during(stop());
    const isHeld = started.map(({ label, atMs }) => atMs - label > 10 ? "h" : ".").join("");
    assert(/^\.+h{19,21}\.{9,13}h{19,21}\./.test(isHeld), isHeld);
  });

  it("a move that is cancelled holds no more", async () => {
    const { env } = await stocks();
    const calls = [env.k.work(1_900)];
    await env.during(setSuccessor(env, env.third.runtime.local.member));
    await env.advance(100);
    calls.push(env.k.work(5_000), env.k.work(0));
    await env.during(setSuccessor(env, null));
    assertLess(await timed(env, () => calls[2]), 50);
    for (const _ of range(10)) assertLess(await timed(env, () => env.k.work(400)), 450);
    assertEquals(await Promise.all(calls), ["m2", "m2", "m2"]);
  });

  it("with threads, a move that is cancelled holds no more", async () => {
    const machines = await Machines.with("ab", { thread: true, partitions: 1 });
    const [k] = machines.all.map(({ cluster, application }) =>
      objects(cluster, "stock", () => ({ work: (ms) => pause(application.clock, ms) })).get("k")
    );
    await machines.time.during(k.work(0));
    const long = k.work(3_000);
    const { cluster } = machines.all.find(({ cluster }) => !cluster.isLeader("k"));
    const gateway = { cluster, runtime: engineInternalsOf(cluster, "test").running("test") };
    await machines.time.during(setSuccessor({ gateway }, gateway.runtime.local.member));
    await machines.advance(100);
    let isDone = false;
    k.work(0).then(() => isDone = true);
    await machines.advance(300);
    assert(!isDone);
    await machines.time.during(setSuccessor({ gateway }, null));
    await machines.within(100, () => isDone);
    await machines.time.during(long);
  });
});
