// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { isThreaded } from "../../tests/support/mode.ts";
import { sfc32 } from "../../kit/pure/prng.ts";
import { clusterOf, range } from "./_harness.ts";
import { AWAIT_PENDING_WRITES } from "./caller/arguments.ts";
import { REFUSED } from "./core/operation.ts";
import { runtimeOf } from "./wal/_harness.ts";
import { memberOnly } from "../../tests/support/callers.ts";

/** A store on a follower of its only partition. `intercept` decides what happens to each attempt. */
async function follower(options = {}) {
  const { world, members } = await clusterOf("abc", { partitions: 1, ...options });
  const leader = members.find((member) => member.isLeader("k"));
  const [member, other] = members.filter((member) => member !== leader);
  const { data, clock, requests } = runtimeOf(member);
  const route = data.route.bind(data);
  const intercept = (decide) => {
    data.route = (partition, operation, reply) => {
      const sent = { ...operation };
      decide((to = reply) => route(partition, sent, to), reply, sent);
    };
  };
  await member.store("other").set("k", 0);
  return { world, leader, other, clock, requests, intercept, store: member.store("s") };
}

/** Each call, with its result and next value in a sequential model. */
const CALLS = [
  [(store) => store.get("k"), (n) => [n, n]],
  [(store) => store.get("k", { from: "nearest" }), (n) => [n, n]],
  [(store, options, i) => store.set("k", i, options), (_, i) => [undefined, i]],
  [(store, options, i) => store.add("k", i, options), (n, i) => [n === undefined, n ?? i]],
  [(store, options) => store.take("k", options), (n) => [n, undefined]],
  [(store, options) => store.touch("k", options), (n) => [n !== undefined, n]],
  [async (store, options) => (await store.increment("k", 1, options)).value, (n = 0) => [++n, n]],
  [(store, options) => store.update("k", (n = 1) => 2 * n, options), (n = 1) => [2 * n, 2 * n]],
  [(store) => store.clear(), (n) => [n === undefined ? 0 : 1, undefined]],
];

describe("unawaited calls of one member on one key", () => {
  it("take effect in order when attempts are refused, delayed and repeated", async () => {
    const { store, clock, intercept } = await follower();
    let value;
    for (const seed of range(40)) {
      const random = sfc32([seed, 1, 2, 3]);
      intercept((send, reply) => {
        const draw = random();
        const lose = () => reply.reject(new Error("the connection broke"));
        if (draw < 0.05) reply.resolve(REFUSED.busy);
        else if (draw < 0.1) send({ resolve: lose, reject: lose });
        else if (draw < 0.2) clock.setTimer(20 * random(), () => send());
        else send();
      });
      const expected = [];
      const results = range(40).map((i) => {
        const [call, model] = CALLS[Math.floor(random() * (CALLS.length - seed % 3))];
        const options = [{ id: `${seed} ${i}` }, { confirm: "leader" }][Math.floor(random() * 4)];
        [expected[i], value] = model(value, i);
        return call(store, options, i);
      });
      assertEquals(await Promise.all(results), expected, `seed ${seed}`);
    }
  });

  it("let a read see the write before it, and not the next", async () => {
    const { store } = await follower();
    const reads = range(20).map((i) => (store.set("k", i), store.get("k")));
    assertEquals(await Promise.all(reads), range(20));
  });

  it("stay in order through a failover, with small and large values", async () => {
    const { world, store, leader } = await follower();
    const lengths = range(300).map((i) => i % 50 === 7 ? 20_000 + i : i);
    const reads = lengths.map((length) => {
      store.set("k", "x".repeat(length), { ttlMs: 60_000 });
      return store.entry("k");
    });
    await reads[100];
    world.crash(leader.self.name);
    const entries = await Promise.all(reads);
    assertEquals(entries.map(({ value }) => value.length), lengths);
    assert(entries.every(({ expiresAt }) => expiresAt.getTime() > 0));
  });

  it("are pipelined, also when reads and writes alternate", memberOnly("internals"), async () => {
    const { store, intercept } = await follower();
    let sent = 0;
    intercept((send) => (sent++, send()));
    const reads = range(100).map(() => (store.increment("k"), store.get("k")));
    for (let i = 0; isThreaded() && sent === 0 && i < 10; i++) await undefined;
    assert(sent > 180, `${sent}`);
    // The last eight reads have no backlog behind them, so they take turns and are local.
    assertEquals([await Promise.all(reads), sent], [range(101).slice(1), 192]);
  });

  it("are sent again at most once after the first was refused", async () => {
    const { store, intercept } = await follower();
    let sent = 0;
    intercept((send, reply) => ++sent === 1 ? reply.resolve(REFUSED.busy) : send());
    const counts = await Promise.all(range(2_000).map(() => store.increment("k")));
    assertEquals(counts.map(({ value }) => value - 1), range(2_000));
    assert(sent <= 4_000, `${sent}`);
  });

  for (const hasFailover of [false, true]) {
    it(`are not held back or undone by an aborted write, failover: ${hasFailover}`, async () => {
      const { world, store, leader, intercept } = await follower();
      const late = [];
      intercept((send, _, { text }) => text === '"late"' ? late.push(send) : send());
      const controller = new AbortController();
      const aborted = store.set("k", "late", { signal: controller.signal, id: "named" });
      const later = [store.set("k", "last"), store.get("k")];
      controller.abort();
      await assertRejects(() => aborted);
      assertEquals(await Promise.all(later), [undefined, "last"]);
      if (hasFailover) world.crash(leader.self.name);
      await world.advance(10_000);
      late[0]();
      await world.advance(100);
      assertEquals(await store.get("k"), "last");
    });
  }

  it("do not overtake a write by way of a repeated id", async () => {
    const { store, intercept } = await follower();
    await store.set("k", 0, { id: "once" });
    let sent = 0;
    intercept((send, reply) => ++sent === 1 ? reply.resolve(REFUSED.busy) : send());
    await Promise.all([store.set("k", 1), store.set("k", 0, { id: "once" }), store.set("k", 2)]);
    assertEquals(await store.get("k"), 2);
  });

  it("show a leader-confirmed write to that member, and hold back no other read", async () => {
    const { world, store, leader, other, requests } = await follower();
    world.pause(other.self.name, 1_000);
    await store.set("k", 1, { confirm: "leader" });
    const waiting = Promise.all([
      store.get("k"),
      store.get("k", { from: "nearest" }),
      Array.fromAsync(store.list()),
      leader.store("s").get("k", { from: "nearest" }),
    ]);
    assertEquals(
      [await store.get("else"), await leader.store("s").get("k")],
      [undefined, undefined],
    );
    assertEquals(await leader.store("s").get("k", { [AWAIT_PENDING_WRITES]: true }), 1);
    assertEquals(await waiting, [1, 1, [["k", 1]], undefined]);
    await world.advance(1_000);
    assert(requests.unreplicated.isEmpty);
  });

  it("precede list and clear, and follow clear, in every partition", async () => {
    const { store } = await follower({ partitions: 40 });
    for (const i of range(100)) store.set(`${i}`, "old");
    const cleared = store.clear();
    for (const i of range(50)) store.set(`${i}`, "new");
    const values = await Array.fromAsync(store.list(), ([, value]) => value);
    assertEquals([await cleared, values], [100, range(50).map(() => "new")]);
  });

  it("are not held back by an aborted clear", async () => {
    const { store } = await follower({ partitions: 40 });
    const controller = new AbortController();
    const cleared = store.clear({ signal: controller.signal });
    const added = store.add("k", 1);
    controller.abort();
    await assertRejects(() => cleared, DOMException);
    assertEquals(await added, true);
  });
});
