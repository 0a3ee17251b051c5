// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { ChannelRelay } from "../engine/relay.ts";
import { channel, queue } from "../../messaging.ts";
import { Cluster } from "../../../../mod.ts";
import { assertRefused, clusterOf, MIB, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { needs } from "../../../../tests/_needs.ts";
import { createClient, StoppedError, UnrecoverableError } from "../../../client/mod.ts";

const secret = "correct horse battery staple";
const join = (options) =>
  Cluster.join({ listen: "127.0.0.1:0", partitions: 2, logger: false, secret, ...options });
const clientAt = ({ self }) =>
  createClient({ endpoints: [self.addr], secret, timeoutMs: 30_000, logger: false });

/** Records messages and gaps. `until` waits for a condition on them. */
async function listen(handle) {
  const seen = [];
  let changed = () => {};
  const push = (item) => (seen.push(item), changed());
  const subscription = await handle.subscribe(push, { onGap: () => push("gap") });
  const until = async (holds) => {
    while (!holds(seen)) await new Promise((resolve) => changed = resolve);
    return seen;
  };
  return { until, subscription, count: (count) => until(() => seen.length >= count) };
}

/** Holds the subscriptions that clients send to members on this thread, until it is disposed. */
function holdSubscriptions() {
  const { handle } = ChannelRelay.prototype;
  const released = Promise.withResolvers();
  ChannelRelay.prototype.handle = async function (request, ...rest) {
    if (request.kind === "subscribe") await released.promise;
    return await handle.call(this, request, ...rest);
  };
  return {
    [Symbol.dispose]() {
      ChannelRelay.prototype.handle = handle;
      released.resolve();
    },
  };
}

describe("a client's channel", { ...needs("net", "env", "sys"), timeout: 120_000 }, () => {
  it("reaches members and clients in order, and continues at another member with a gap", async () => {
    await using a = await join({ name: "a" });
    await using b = await join({ name: "b", seeds: [a.self.addr], thread: true });
    await using atA = await clientAt(a);
    await using atB = await clientAt(b);
    const member = await listen(channel(a, "news"));
    const client = await listen(atB.channel("news"));
    const messages = [...range(500), new Date(7), "x".repeat(2 * MIB), "end"];
    await Promise.all(messages.map((message) => atA.channel("news").publish(message)));
    for (const one of [member, client]) assertEquals(await one.count(messages.length), messages);
    const second = await listen(atB.channel("news"));
    assertEquals(await atA.channel("news").subscriberCount(), 3);
    second.subscription.close();

    const gaps = (seen) => seen.filter((item) => item === "gap").length;
    let gapsBefore;
    {
      // A client that subscribes at "a" before its old stream breaks reports both gaps as one.
      using _held = holdSubscriptions();
      await b.close({ signal: AbortSignal.abort() }).catch(() => {});
      gapsBefore = gaps(await client.until((seen) => gaps(seen) > 0));
    }
    await listen(atB.channel("other")); // resolves once the new stream has all subscriptions
    await atB.channel("news").publish("later");
    const seen = await client.until((seen) => seen.includes("later"));
    assertEquals([gaps(seen) > gapsBefore, seen.at(-1)], [true, "later"]);
    assertEquals(await channel(a, "news").subscriberCount(), 2);

    const last = atB.channel("news").publish("last");
    await atB.close();
    await last;
    await member.until((seen) => seen.includes("last"));
    await assertRejects(() => atB.channel("news").publish(1), StoppedError);
    await assertRejects(() => atB.channel("news").subscribe(() => {}), StoppedError);
  });

  it("refuses bad input and a flood, and outlasts a failing listener", async () => {
    await using a = await join();
    await using client = await clientAt(a);
    const news = client.channel("news");
    assertThrows(() => client.channel(""), TypeError, "name");
    await assertRejects(() => news.subscribe(7), TypeError, "listener");
    await assertRejects(() => news.publish(NaN), TypeError);
    await assertRejects(() => news.subscribe(() => {}, { signal: AbortSignal.abort() }));
    await assertRefused(news.publish("x".repeat(5 * MIB)), "tooLarge");
    const sent = range(5).map(() => client.channel("void").publish("x".repeat(3.5 * MIB)));
    await assertRefused(sent.pop(), "overloaded");
    await Promise.all(sent);
    await news.subscribe(() => Promise.reject(new Error("broken")));
    const { count } = await listen(news);
    for (const i of range(2)) await news.publish(i);
    assertEquals([await count(2), await news.subscriberCount()], [[0, 1], 2]);
  });

  it("reports the progress of a client's task, which fails at once and can be looked up", async () => {
    await using a = await join();
    await using client = await clientAt(a);
    const { count } = await listen(channel(a, "progress"));
    const tasks = client.queue("q", { keepResultMs: 60_000 });
    tasks.work(async ({ id }) => {
      await client.channel("progress").publish((await tasks.get(id)).state);
      throw new UnrecoverableError("no such file");
    });
    const id = await tasks.add(new Date(7), { key: "k" });
    await assertRejects(() => tasks.result(id, { key: "k" }), Error, "no such file");
    const task = await tasks.get(id);
    assertEquals(task, await queue(a, "q").get(id));
    assertEquals([task.state, task.attempts, task.data], ["failed", 1, new Date(7)]);
    assertEquals([await count(1), await tasks.get("other")], [["active"], undefined]);
  });
});

describe("a member's relay of channels", () => {
  /** A client's stream in virtual time. */
  function streamAt(world, member) {
    const relay = new ChannelRelay(runtimeOf(member));
    const stream = { isClosed: false, closeListeners: new Set() };
    const send = async (request, ms = 100) =>
      (await Promise.all([relay.handle(request, stream), world.advance(ms)]))[0];
    const poll = async () => (await send({ kind: "poll" })).map((one) => one && one.text);
    return { send, poll, close: () => stream.closeListeners.forEach((listener) => listener()) };
  }

  it("passes on the gap of a crashed publisher, and forgets a closed stream", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const { send, poll, close } = streamAt(world, a);
    channel(c, "news");
    await send({ kind: "subscribe", counts: [["news", 2]] });
    await channel(c, "news").publish(1);
    await world.advance(100);
    world.crash("c");
    await world.advance(6_000);
    assertEquals(await poll(), ["1", null]);
    assertEquals(await channel(b, "news").subscriberCount(), 2);
    await world.advance(100, close());
    assertEquals(await channel(b, "news").subscriberCount(), 0);
  });

  it("drops the backlog of a client that stopped polling, but not its member's", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const { send, poll } = streamAt(world, a);
    const own = await listen(channel(a, "news"));
    await send({ kind: "subscribe", counts: [["news", 1]] });
    const text = "x".repeat(3 * MIB);
    for (const _ of range(11)) await channel(a, "news").publish(text);
    await channel(a, "news").publish(1);
    assertEquals(await poll(), [null, "1"]);
    assert(!(await own.count(12)).includes("gap"));
  });

  it("refuses malformed requests and too many channels", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const { send } = streamAt(world, a);
    for (
      const request of [
        null,
        { kind: "publish", messages: [{ channel: "news", text: "{" }] },
        { kind: "publish", messages: [null] },
        { kind: "subscribe", counts: [["news", -1]] },
        { kind: "count", channel: "" },
      ]
    ) await assertRejects(() => send(request), TypeError, "malformed");
    const counts = range(50_001).map((i) => [`c${i}`, 1]);
    await assertRefused(send({ kind: "subscribe", counts }), "overloaded");
    assertEquals(await channel(a, "c0").subscriberCount(), 0);
  });
});
