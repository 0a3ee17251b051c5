// @ts-nocheck: test code
import { assert, assertAlmostEquals, assertEquals, assertLess } from "@std/assert";
import { describe, it } from "node:test";
import { Machines } from "../../cluster/acceptance/_harness.ts";
import { engineInternalsOf } from "../../cluster/internals.ts";
import { pause } from "../../kit/scheduling/clock_waits.ts";
import { Client } from "../../sim/objects/client.ts";
import { callForClient } from "../gateway/client_call.ts";
import { MAX_HELD_REQUESTS, MIB } from "../limits.ts";
import { objects } from "../mod.ts";
import { assertFails, range, setSuccessor, TestCluster } from "./_harness.ts";

/** Objects whose handlers of every kind work for a while. `started` lists them with member and time. */
async function stocks(count = 3) {
  const started = [];
  const env = await new TestCluster(({ storage, signal, alarm }, { name, sleep, runtime }) => {
    const get = (key) => env.members.find((member) => member.name === name).get(key);
    const work = async (ms, label) => {
      started.push({ label, name, atMs: runtime.wallMs() });
      await sleep(ms);
      storage.set("last", ms);
      return signal.aborted ? "aborted" : name;
    };
    return {
      work,
      note: (label) => void started.push({ label, name, atMs: runtime.wallMs() }),
      /** Calls along a list of keys, the last of which works. */
      async relay(afterMs, [key, ...keys], ms) {
        await sleep(afterMs);
        return keys.length > 0 ? get(key).relay(0, keys, ms) : get(key).work(ms, "relayed");
      },
      fetch: async ({ url }) => new Response(await work(800, Number(url.split("/").pop()))),
      message: async (socket, label) => socket.send(`${label} ${await work(800, Number(label))}`),
      close: () => void started.push({ label: "closed", name }),
      plan: (label, atMs) => alarm(`${label}`, new Date(atMs)),
      alarm: (label) => work(800, Number(label)),
    };
  }).start(count);
  await env.k.work(0);
  started.length = 0;
  return { env, started };
}

/** Acts at an interval until `stop()`, which returns the results. */
function load(sleep, intervalMs, act) {
  const results = [];
  let isRunning = true;
  (async () => {
    for (; isRunning; await sleep(intervalMs)) {
      results.push(Promise.resolve(act(results.length)).catch(String));
    }
  })();
  return () => (isRunning = false, Promise.all(results));
}

async function timed(env, act) {
  const startMs = env.nowMs;
  await act();
  return env.nowMs - startMs;
}

/** A key in another partition than that of `k`, which a member then owns. */
async function keyAt(env, member, ...others) {
  const { cluster } = env.gateway;
  const taken = ["k", ...others].map((key) => cluster.partition(key));
  const key = range(50).map(String).find((key) => !taken.includes(cluster.partition(key)));
  await cluster.transferLeadership(key, member.name);
  return key;
}

const MOVES = {
  move: (env) => env.move(env.third),
  shutdown: (env) => env.owner.cluster.close(),
};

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

describe("the calls of running handlers pass a hold", () => {
  it("back to their partition, through other members and past held calls", async () => {
    const { env, started } = await stocks();
    const first = await keyAt(env, env.gateway);
    const second = await keyAt(env, env.third, first);
    const [neighbour] = env.keysInSamePartition(1);
    const startMs = env.nowMs;
    const calls = [["k"], [neighbour], [first, second, "k"]]
      .map((keys) => env.k.relay(500, keys, 100));
    calls.push(env.gateway.get(first).relay(500, ["k"], 100));
    const moved = env.move(env.third);
    await env.advance(100);
    const held = env.k.work(0);
    assertEquals(await Promise.all([...calls, held]), ["m2", "m2", "m2", "m2", "m1"]);
    await moved;
    assertLess(Math.max(...started.map(({ atMs }) => atMs)) - startMs, 700);
  });

  it("on a slow network, and each handler's calls stay in order", async () => {
    const machines = await Machines.with("abc", { partitions: 6 });
    const [seen, bounces] = [[], []];
    const kinds = machines.all.map(({ cluster, sim }) => {
      const kind = objects(cluster, "stock", () => ({
        bounce(key, other, left) {
          bounces.push(machines.time.nowMs);
          return left > 0 ? kind.get(key).bounce(other, key, left - 1) : cluster.self.name;
        },
        async count(id) {
          const calls = [];
          for (const at of range(4)) {
            calls.push(kind.get("k").note(id, at));
            await pause(sim.clock, 5);
          }
          await Promise.all(calls);
        },
        note: (id, at) => void (seen[id] ??= []).push(at),
      }), { storage: false });
      return kind;
    });
    const owner = machines.all.find(({ cluster }) => cluster.isLeader("k")).cluster;
    const far = range(30).map(String).find((key) => !owner.isLeader(key));
    const { name } = owner.leader(far);
    const kind = kinds["abc".indexOf(name)];
    await machines.time.during(kind.get("k").bounce(far, "k", 2));
    let draws = bounces.length = 0;
    machines.network.latencyMs = () => 40 + draws++ * 37 % 80;
    const bounced = kind.get("k").bounce(far, "k", 12);
    await machines.within(500, () => bounces.length > 0, 1);
    const moved = owner.transferLeadership("k", name);
    const stop = load(
      (ms) => pause(machines.of(name).sim.clock, ms),
      3,
      (id) => kind.get(far).count(id),
    );
    await machines.advance(1_000);
    const counted = stop();
    assertEquals(await machines.time.during(bounced), owner.self.name);
    assertLess(Math.max(...bounces.slice(1).map((atMs, at) => atMs - bounces[at])), 250);
    await machines.time.during(Promise.all([moved, counted]));
    assertEquals(new Set(seen.map(String)), new Set(["0,1,2,3"]));
  });

  it("also those of `stop`, between two partitions whose holds began at different times", async () => {
    const stopped = [];
    let peers = {};
    const env = await new TestCluster(({ key }, { name, sleep }) => ({
      work: sleep,
      async stop() {
        const peer = peers[key];
        delete peers[key];
        if (peer === undefined) return;
        await env.members.find((member) => member.name === name).get(peer).work(0);
        stopped.push(key);
      },
    })).start();
    const other = await keyAt(env, env.owner);
    for (const [firstMs, secondMs] of [[1_000, 1_500], [1_800, 500]]) {
      await Promise.all(
        ["k", other].map((key) => env.gateway.cluster.transferLeadership(key, "m2")),
      );
      const work = async (key, ms) => {
        const call = env.gateway.get(key).work(ms);
        await Promise.all([call, env.gateway.cluster.transferLeadership(key, "m1")]);
      };
      await Promise.all([env.k.work(0), env.gateway.get(other).work(0)]);
      peers = { k: other, [other]: "k" };
      const both = () =>
        Promise.all([work("k", firstMs), env.advance(500).then(() => work(other, secondMs))]);
      assertLess(await timed(env, both), 2_300);
      assertEquals(stopped.splice(0).toSorted(), [other, "k"]);
    }
  });
});

describe("the limits of a hold", () => {
  for (const [outcome, slowMs, name] of [["moves", 1_000, "m1"], ["stays", 3_000, "m2"]]) {
    it(`10,000 held calls of an object run in order when it ${outcome}, and more are refused`, async () => {
      const { env, started } = await stocks();
      const calls = [env.k.work(slowMs, -1), env.move(env.third)];
      await env.advance(100);
      for (const label of range(MAX_HELD_REQUESTS)) calls.push(env.k.note(label));
      await assertFails(env.k.note(0), "overloaded", "not-done");
      await Promise.all(calls);
      assertEquals(started.slice(1).map(({ label }) => label), range(MAX_HELD_REQUESTS));
      assertEquals(started.at(-1).name, name);
      assertEquals(env.owner.host.owner.services.heldBytes, 0);
    });
  }

  it("a backlog leaves room for new calls, and the usual limit returns", async () => {
    const { env } = await stocks();
    const calls = [env.k.work(500), env.move(env.third)];
    await env.advance(100);
    for (const _ of range(1_200)) calls.push(env.k.work(200));
    const stop = load(env.gateway.sleep, 1, () => env.k.work(0));
    await Promise.all(calls);
    assertEquals(new Set(await env.during(stop())), new Set(["m1"]));
    await env.advance(10_000);
    const usual = range(1_000).map(() => env.k.work(100));
    await assertFails(env.k.work(0), "overloaded", "not-done");
    await Promise.all(usual);
  });

  it("a member holds 64 MiB for all its objects", async () => {
    const { env } = await stocks();
    const [large, keys] = ["x".repeat(15 * MIB), env.keysInSamePartition(5)];
    const calls = [env.owner.get("k").work(1_000), env.move(env.third)];
    await env.advance(100);
    for (const key of keys.slice(1)) calls.push(env.owner.get(key).note(0, large));
    await assertFails(env.owner.get(keys[0]).note(0, large), "overloaded", "not-done");
    await Promise.all(calls);
  });
});
