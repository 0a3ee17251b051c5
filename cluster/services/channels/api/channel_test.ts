// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { Machines } from "../../../acceptance/_harness.ts";
import { Cluster, memory } from "../../../mod.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { assertRefused, clusterOf, MIB, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { channel, memberOnly } from "../../../../tests/support/callers.ts";
import { arrivalsAt, GAP, listen } from "./_harness.ts";
import { MAX_SUBSCRIPTIONS } from "../core/limits.ts";

const news = (member) => channel(member, "news");
const large = "x".repeat(MIB);
const withoutGaps = (heard) => heard.filter((one) => one !== GAP);
async function elapsedMs(member, call) {
  const { clock } = runtimeOf(member);
  const sinceMs = clock.now();
  await call();
  return clock.now() - sinceMs;
}

describe("a channel", () => {
  it("delivers in order to all subscribers, without a commit", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const { version } = a;
    const listeners = [await listen(a), await listen(b), await listen(b)];
    const other = await listen(c, "other");
    await Promise.all(range(3_000).map((i) => news(a).publish(i)));
    await world.advance(200_000);
    for (const { heard } of listeners) assertEquals(heard, range(3_000));
    assertEquals([other.heard, a.version, await news(c).subscriberCount()], [[], version, 3]);
  });

  it("sends a message once to each member with a subscriber, and to no other", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const [atB, atC] = [arrivalsAt(b), arrivalsAt(c)];
    const subscriptions = [await listen(b), await listen(b)].map((one) => one.subscription);
    for (const subscription of [...subscriptions, undefined]) {
      await news(a).publish(1);
      await world.advance(100);
      subscription?.close();
      await world.advance(100);
    }
    assertEquals([atB, atC], [["news", "news"], []]);
  });

  it("carries the store's values, and lets no listener change another's", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const values = [
      null,
      "\ud800\n",
      { list: [1] },
      Uint8Array.of(1),
      [Buffer.of(2), new Date(3), new Map([[4n, new Set([5])]]), { $bytes: 6 }],
    ];
    await news(b).subscribe((value) => value instanceof Uint8Array && value.fill(0));
    const { heard } = await listen(b);
    for (const value of values) await news(a).publish(value);
    await world.advance(100);
    assertEquals(heard, values);
    assert(Object.isFrozen(heard[2].list));
  });

  it("reaches subscribers from a member's first publish, and tolerates members without channels", async () => {
    const { world, members: [a, b, c], warnings, join } = await clusterOf("abc");
    warnings.length = 0;
    const first = await listen(a);
    await world.advance(20_000);
    await news(b).publish("imported late");
    await world.advance(10);
    const late = await listen(c);
    await news(b).publish("to a late subscriber");
    await news(await join("d")).publish("joined");
    await world.advance(20_000);
    assertEquals(first.heard, ["imported late", "to a late subscriber", "joined"]);
    assertEquals([late.heard, warnings], [first.heard.slice(1), []]);
  });

  it("delivers the last messages of a member that closes, without a gap", async () => {
    const { world, members: [a, b, c], join } = await clusterOf("abc");
    const { heard } = await listen(a);
    await listen(b);
    await Promise.all([news(b).publish("close"), b.close()]);
    assertEquals(await news(a).subscriberCount(), 1);
    await Promise.all([news(c).publish("leave"), c.leave()]);
    await news(await join("b")).publish("back");
    await world.advance(100_000);
    assertEquals(heard, ["close", "leave", "back"]);
  });

  it("calls listeners outside the publisher's and the subscriber's context", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const request = new AsyncLocalStorage();
    const seen = [];
    const listener = () => Promise.resolve(seen.push(request.getStore()));
    for (const one of [a, b]) await request.run("subscriber", () => news(one).subscribe(listener));
    await request.run("publisher", () => Promise.all([1, 2].map((i) => news(a).publish(i))));
    await world.advance(100);
    assertEquals(seen, range(4).map(() => undefined));
  });

  it("counts messages and gaps in the member's metrics", memberOnly("internals"), async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    await Promise.all([listen(a), listen(a), listen(b)]);
    await news(a).publish(1);
    world.crash("b");
    await world.advance(100);
    const text = await (await a.metricsRoutes().request("/metrics")).text();
    assertEquals(text.match(/(?<=^clusterkit_channels_).*/gm).slice(), [
      "published_total 1",
      "delivered_total 2",
      "gaps_total 2",
      "subscriptions 2",
      "backlog_bytes 0",
    ]);
  });
});

describe("a channel under failures", () => {
  it("reports a crash at once, and lets no call wait for the dead member", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const { heard } = await listen(a);
    await listen(b);
    world.crash("b");
    assert(await elapsedMs(a, () => listen(a, "other")) < 10);
    await world.advance(0);
    assertEquals([heard, await news(a).subscriberCount()], [[GAP], 1]);
  });

  it("reports a crash of a publisher that never reached the subscriber", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const { heard } = await listen(a);
    news(b).publish("held").catch(() => {});
    world.crash("b");
    await world.advance(6_000);
    assertEquals(heard, [GAP]);
  });

  it(
    "reports a network partition while it lasts and when it ends, and then no more",
    memberOnly("majority"),
    async () => {
      const { world, members: [a, b] } = await clusterOf("abc");
      const [majority, minority] = [await listen(a), await listen(b)];
      world.split(["a", "c"], ["b"]);
      await world.advance(5_100);
      assert(majority.heard.includes(GAP) && minority.heard.includes(GAP));
      minority.heard.length = 0;
      await world.advance(10_000);
      assert(minority.heard.includes(GAP));
      await news(b).publish("lost");
      await world.advance(10_000);
      majority.heard.length = 0;
      world.split();
      await world.advance(20_000);
      assertEquals(new Set(majority.heard.splice(0)), new Set([GAP]));
      await news(b).publish("healed");
      await world.advance(100_000);
      assertEquals(majority.heard, ["healed"]);
    },
  );

  it("loses nothing in a short network partition or pause", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const { heard } = await listen(a);
    await listen(b);
    for (const fault of [() => world.split(["a"], ["b", "c"]), () => world.pause("a", 1_000)]) {
      fault();
      await news(b).publish("delayed");
      await world.advance(1_000);
      world.split();
      await world.advance(10_000);
    }
    assertEquals(heard, ["delayed", "delayed"]);
  });

  it("waits for an unreachable member for two leases at most, or until the signal aborts", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    await Promise.all([listen(a), listen(b)]);
    world.split(["a", "c"], ["b"]);
    const abort = new AbortController();
    const aborted = news(a).subscribe(() => {}, { signal: abort.signal });
    abort.abort(new Error("enough"));
    await assertRejects(() => aborted, Error, "enough");
    assert(await elapsedMs(a, () => listen(a)) <= 5_000);
    assert(await elapsedMs(a, () => listen(a)) < 10);
    assertEquals(await news(a).subscriberCount(), 3);
  });

  it("reaches a member that restarts at its address", async () => {
    const machines = await Machines.with("abc");
    const publisher = news(machines.of("a").cluster);
    await machines.time.during(listen(machines.of("b").cluster));
    machines.kill("b");
    const { cluster, started } = machines.start("b");
    await machines.time.during(started);
    const { heard } = await machines.time.during(listen(cluster));
    await machines.time.during(publisher.publish("again"));
    await machines.advance(100);
    assertEquals(heard, ["again"]);
  });

  it("ignores another cluster's process at a member's address", async () => {
    const machines = await Machines.with("abc");
    const publisher = news(machines.of("a").cluster);
    await machines.time.during(listen(machines.of("b").cluster));
    machines.kill("b");
    const { cluster, started } = machines.start("x", { on: "b", seeds: [], clusterName: "other" });
    news(cluster);
    await machines.time.during(started);
    const { heard } = await machines.time.during(listen(cluster));
    await machines.advance(1_300);
    await machines.time.during(publisher.publish("private"));
    await machines.advance(10_000);
    assertEquals(heard, []);
  });

  it("delays publishers once for a stalled member, then drops its backlog", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const [stalled, healthy] = [await listen(b), await listen(c)];
    world.pause("b", 2_000);
    const tookMs = await elapsedMs(a, async () => {
      for (const i of range(40)) await news(a).publish([i, large]);
    });
    assert(tookMs >= 1_000 && tookMs < 1_100, `${tookMs} ms`);
    await world.advance(10_000);
    assertEquals(healthy.heard.map(([i]) => i), range(40));
    assert(stalled.heard.includes(GAP) && withoutGaps(stalled.heard).length < 40);
  });
});

describe("a listener", () => {
  it("gets one message at a time, and hears of a gap after the messages before it", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const [heard, gate] = [[], Promise.withResolvers()];
    await news(a).subscribe((i) => heard.push(i) && gate.promise, { onGap: () => heard.push(GAP) });
    for (const i of range(3)) await news(b).publish(i);
    await world.advance(100);
    world.crash("b");
    await world.advance(10_000);
    await news(a).publish(3);
    await world.advance(100);
    assertEquals(heard, [0]);
    gate.resolve();
    await world.advance(0);
    assertEquals(heard, [0, 1, 2, GAP, 3]);
  });

  it("that waits for nothing gets a publisher's messages in order across channels", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const heard = [];
    // deno-lint-ignore require-await
    const record = async (i) => void heard.push(i);
    await channel(a, "x").subscribe(record);
    await channel(a, "y").subscribe(async (i) => await record(i));
    await channel(a, "z").subscribe((i) => void heard.push(i));
    await channel(a, "x").subscribe(() => new Promise(() => {}));
    await Promise.all(range(300).map((i) => channel(b, "xxxxxyyz"[i % 8]).publish(i)));
    await world.advance(100);
    assertEquals(heard, range(300));
  });

  it("that is too slow loses its backlog, and no other listener does", async () => {
    const { world, members: [a], warnings } = await clusterOf("a");
    const [heard, gate] = [[], Promise.withResolvers()];
    const onGap = () => heard.push(GAP);
    await news(a).subscribe(([i]) => heard.push(i) && gate.promise, { onGap });
    const fast = await listen(a);
    for (const i of range(35)) await news(a).publish([i, large]);
    await world.advance(100);
    assertEquals(heard, [0, GAP]);
    gate.resolve();
    await world.advance(0);
    assertEquals([heard, fast.heard.length], [[0, GAP, 33, 34], 35]);
    assert(warnings.some((line) => line.includes("listener is too slow")));
  });

  it("shares a bound with the member's other listeners", async () => {
    const { members: [a] } = await clusterOf("a");
    const gaps = [];
    for (const name of "vwxyz") {
      await channel(a, name).subscribe(() => new Promise(() => {}), {
        onGap: () => gaps.push(name),
      });
      for (const _ of range(28)) await channel(a, name).publish(large);
    }
    assertEquals(gaps, ["v"]);
  });

  it("gets all of a burst that it shares with a thousand others", async () => {
    const { world, members: [a] } = await clusterOf("a");
    let count = 0;
    await Promise.all(range(1_000).map(() => news(a).subscribe(() => Promise.resolve(count++))));
    await Promise.all(range(50).map(() => news(a).publish("x".repeat(4_000))));
    await world.advance(100);
    assertEquals(count, 50_000);
  });

  it("that throws or rejects is logged once, and goes on", async () => {
    const { world, members: [a, b], warnings } = await clusterOf("abc");
    let calls = 0;
    const fail = () => assert(++calls < 0);
    await news(a).subscribe(fail, { onGap: fail });
    await news(a).subscribe(() => Promise.resolve().then(fail));
    const { heard } = await listen(a);
    for (const i of range(2)) await news(b).publish(i);
    await world.advance(100);
    world.crash("b");
    await world.advance(100);
    assertEquals([calls, heard], [5, [0, 1, GAP]]);
    assertEquals(warnings.filter((line) => line.includes("listener failed")).length, 1);
  });

  it("may close its subscription and subscribe again", memberOnly("delivery"), async () => {
    const { members: [a] } = await clusterOf("a");
    const heard = [];
    const subscription = await news(a).subscribe((i) => {
      heard.push(`first ${i}`);
      subscription.close();
      void news(a).subscribe((i) => heard.push(`second ${i}`));
    });
    await Promise.all([1, 2].map((i) => news(a).publish(i)));
    assertEquals(heard, ["first 1", "second 2"]);
  });
});

describe("a channel's calls", () => {
  it(
    "fail before the start and after close(), which also ends subscriptions",
    memberOnly("start"),
    async () => {
      const { world, members: [a] } = await clusterOf("ac");
      const b = new Cluster({ name: "b", coordination: world, advertiseAddr: "b:1" });
      const early = news(b);
      const calls = [
        () => early.publish(1),
        () => early.subscribe(() => {}),
        early.subscriberCount,
      ];
      for (const call of calls) await assertRejects(call, Error, "must be started first");
      await b.start();
      const { heard, subscription } = await listen(b);
      await listen(a);
      world.split(["a"], ["b", "c"]);
      const pending = assertRejects(() => early.subscribe(() => {}), StoppedError);
      await b.close({ signal: AbortSignal.abort() });
      await pending;
      for (const call of calls) await assertRejects(call, StoppedError);
      await assertRejects(() => channel(b, "new").publish(1), StoppedError);
      subscription.close();
      await world.advance(20_000);
      assertEquals(heard, []);
    },
  );

  it("refuse bad arguments and too much data, and send nothing then", async () => {
    const world = memory();
    await using a = await Cluster.join({ coordination: world });
    for (const name of ["", "x".repeat(201), 1]) assertThrows(() => channel(a, name), TypeError);
    assertThrows(() => channel({}, "news"), TypeError, "must be a Cluster");
    const { heard } = await listen(a);
    const { publish, subscribe } = news(a);
    await assertRejects(() => publish(undefined), TypeError, "is undefined");
    await assertRejects(() => publish({ call() {} }), TypeError, "the value.call");
    await assertRejects(() => publish(1, { ttlMs: 1 }), TypeError, "no option 'ttlMs'");
    await assertRejects(
      () => publish(1, { signal: AbortSignal.abort(new RangeError()) }),
      RangeError,
    );
    await assertRejects(() => subscribe(), TypeError, "'listener' must be a function");
    await assertRejects(() => subscribe(() => {}, { onGap: 1 }), TypeError, "'onGap' must be");
    await assertRejects(() => subscribe(() => {}, null), TypeError, "'options' must be");
    await assertRefused(publish(large.repeat(4)), "tooLarge");
    const accepted = range(15).map(() => publish(large));
    await assertRefused(publish(large), "overloaded", "await earlier calls");
    await Promise.all(accepted);
    await world.advance(100);
    assertEquals(heard.length, 15);
  });

  it(
    "refuse subscriptions beyond the bound, up to which a new publisher learns them all",
    memberOnly("bounds"),
    async () => {
      const { world, members: [a, b] } = await clusterOf("ab");
      const heard = [];
      const subscribe = (i) => channel(a, `c${i}`).subscribe(() => heard.push(i));
      const [first] = await Promise.all(range(MAX_SUBSCRIPTIONS).map(subscribe));
      await assertRefused(subscribe(-1), "overloaded", "at most 100000 subscriptions");
      first.close();
      await subscribe(-1);
      for (const i of [0, -1, 99_999]) await channel(b, `c${i}`).publish(1);
      await world.advance(100);
      assertEquals(heard, [-1, 99_999]);
    },
  );
});
