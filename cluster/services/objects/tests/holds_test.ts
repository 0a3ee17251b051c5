// @ts-nocheck: test code
import { assertEquals, assertLess } from "@std/assert";
import { describe, it } from "node:test";
import { Machines } from "../../../acceptance/_harness.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import { chains, MAX_HOP_MS } from "../chain.ts";
import { PendingCall } from "../gateway/pending.ts";
import { MAX_HELD_REQUESTS, MIB } from "../limits.ts";
import { objects } from "../mod.ts";
import { assertFails, range, TestCluster } from "./_harness.ts";
import { keyAt, load, stocks, timed } from "./_harness_moves.ts";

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

  it("after an earlier call whose transit made their chain seem too young", async () => {
    const { env, started } = await stocks();
    const calls = [env.k.work(1_000, "running"), env.move(env.third)];
    await env.advance(600);
    const { host, cluster, get } = env.owner;
    const { startMs } = host.owner.ownedPartitions.get(cluster.partition("k")).hold;
    const note = (label, afterMs) =>
      chains.run({ chainStartMs: startMs + MAX_HOP_MS + afterMs }, () => get("k").note(label));
    calls.push(note("new", 300), note("first", 20), note("second", -20));
    await env.during(Promise.all(calls));
    assertEquals(
      started.map(({ label, name }) => `${label} ${name}`),
      ["running m2", "first m2", "second m2", "new m1"],
    );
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
  /** As from many gateways. */
  function unwindowed(env, method, argument) {
    const { host: { gateway }, cluster } = env.gateway;
    const target = { partition: cluster.partition("k"), kind: "thing", key: "k" };
    const call = new PendingCall(target, method, [argument], gateway.readers);
    gateway.route(target.partition).submit(call);
    return call.promise;
  }

  for (const [outcome, slowMs, name] of [["moves", 1_000, "m1"], ["stays", 3_000, "m2"]]) {
    it(`10,000 held calls of an object run in order when it ${outcome}, and more are refused`, async () => {
      const { env, started } = await stocks();
      const calls = [env.k.work(slowMs, -1), env.move(env.third)];
      await env.advance(100);
      for (const label of range(MAX_HELD_REQUESTS)) calls.push(unwindowed(env, "note", label));
      await assertFails(env.during(unwindowed(env, "note", 0)), "overloaded", "not-done");
      await env.during(Promise.all(calls));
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
    assertEquals((await env.k.fetch(new Request("http://localhost/"))).status, 503);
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
