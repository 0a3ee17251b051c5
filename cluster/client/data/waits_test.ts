// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { backendOf } from "../../coordination/coordination.ts";
import { clusterOf } from "../../store/_harness.ts";
import { operation } from "../../store/core/operation.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { virtualClient } from "../../../sim/cluster/clients/virtual_client.ts";

const secret = "correct horse battery staple";

/** The client's member does not lead the key `k`. */
async function setUp(timeoutMs) {
  const { world, members } = await clusterOf("abc", { secret });
  const leader = members.find((member) => member.isLeader("k"));
  const member = members.find((member) => member !== leader);
  const { view, options: { clusterName: cluster } } = runtimeOf(member);
  const host = backendOf(world).simulatedHost("client");
  let blockedMs = 0;
  const clock = {
    now: () => host.clock.now() + blockedMs,
    setTimer: (...args) => host.clock.setTimer(...args),
  };
  const client = await virtualClient(
    { ...host, clock },
    { cluster, hash: "xxh64", view },
    { endpoints: [member.self.addr], discover: false, secret, timeoutMs },
  );
  /** Takes the turn of an update whose function is slow. */
  const reserve = (forMs) =>
    host.during(
      runtimeOf(member).requests
        .run(member.partition("k"), operation("reserve", "s\0k", null, forMs), {}, (_, call) => {
          call.nextHandler = new Promise(() => {});
        }).catch(() => {}) && world.advance(10),
    );
  const block = (forMs) => blockedMs += forMs;
  return { world, leader, member, reserve, block, store: client.store("s") };
}

const timeoutOf = async (call) => (await assertRejects(() => call, Error, "timed out")).message;

describe("a client that waits in another's getOrSet", () => {
  for (const timeoutMs of [30, 300]) {
    it(`gets the value, long after its timeout of ${timeoutMs} ms`, async () => {
      const { world, member, store } = await setUp(timeoutMs);
      const { promise, resolve } = Promise.withResolvers();
      const computing = member.store("s").getOrSet("k", () => promise);
      await world.advance(100);
      const waiting = [];
      for (let i = 0; i < 20; i++) {
        waiting.push(store.getOrSet("k", () => "the client's").catch(String));
        await world.advance(777);
      }
      resolve("the member's");
      assertEquals(new Set(await Promise.all([computing, ...waiting])), new Set(["the member's"]));
    });
  }

  it("still times out when its member is lost", async () => {
    const { world, member, store } = await setUp(300);
    member.store("s").getOrSet("k", () => new Promise(() => {})).catch(() => {});
    await world.advance(100);
    const waiting = timeoutOf(store.getOrSet("k", () => 1));
    await world.advance(100);
    world.crash(member.self.name);
    assertMatch(await waiting, /after [12] s/);
  });
});

describe("the timeout of a client's write", () => {
  it("names the updates that held its key, also for the calls behind it", async () => {
    for (const write of [(store) => store.update("k", () => 1), (store) => store.set("k", 1)]) {
      const { store, reserve } = await setUp(500);
      await reserve(2_000);
      for (const message of await Promise.all([write(store), store.get("k")].map(timeoutOf))) {
        assertMatch(message, /after 5\d\d ms: updates of its key took the time/);
      }
    }
  });

  it("names its own slow function", async () => {
    const { world, leader, store, block } = await setUp(500);
    const change = () => (block(600), world.pause(leader.self.name, 100), 1);
    assertMatch(await timeoutOf(store.update("k", change)), /the function of this update was slow/);
  });

  it("names the leader if that does not respond", async () => {
    const { world, leader, store } = await setUp(1_500);
    world.pause(leader.self.name, 2_000);
    const message = await timeoutOf(store.update("k", () => 1));
    assert(message.includes(`its leader "${leader.self.name}" did not complete it`), message);
  });
});
