// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Client } from "../../../../sim/objects/client.ts";
import { internalsOf } from "../../../member/internals.ts";
import { processMemory } from "../../../store/memory/default_budget.ts";
import { OPENING_BYTES } from "../history_size.ts";
import { MAX_REQUESTS, MIB } from "../limits.ts";
import { Copies } from "../owner/copies.ts";
import { PROCESS_MEMORY } from "../owner/owner.ts";
import { PAUSE_BYTES } from "../owner/unsent.ts";
import { Deliveries } from "../wire/deliveries.ts";
import { RemoteLink } from "../wire/link.ts";
import { never, range, TestCluster } from "./_harness.ts";

const reasonsOf = async (env, calls) =>
  (await env.during(Promise.allSettled(calls))).map(({ reason }) => reason?.reason ?? "done");

describe("a burst of calls to one object", () => {
  async function counter(workMs) {
    const seen = { running: 0, peak: 0, labels: [] };
    const env = await new TestCluster((_, { sleep, name }) => {
      const own = () => env.members.find((one) => one.name === name);
      return {
        async work(label) {
          seen.labels.push(label);
          seen.peak = Math.max(seen.peak, ++seen.running);
          await sleep(workMs);
          seen.running--;
        },
        ping: () => "pong",
        callBack: () => sleep(workMs).then(() => own().get("k").ping()),
        fanOut: (key, count) =>
          Promise.all(range(count).map((label) => own().get(key).work(label))).then(() => {}),
      };
    }).start();
    return { env, seen };
  }

  it("waits in order, also across a move, and its neighbour does not", async () => {
    const { env, seen } = await counter(100);
    const calls = range(5_000).map((label) => env.k.work(label));
    const { nowMs } = env;
    await env.gateway.get(env.keysInSamePartition(1)[0]).ping();
    assert(env.nowMs - nowMs < 100);
    await Promise.all([...calls, env.move(env.third)]);
    assertEquals([seen.labels, seen.peak], [range(5_000), MAX_REQUESTS]);
  });

  it("from all members runs no more at once", async () => {
    const { env, seen } = await counter(100);
    const calls = env.members.flatMap((one) =>
      range(2_000).map((i) => one.get("k").work([one.name, i]))
    );
    assertEquals(
      [new Set(await reasonsOf(env, calls)), seen.peak],
      [new Set(["done"]), MAX_REQUESTS],
    );
    for (const { name } of env.members) {
      assertEquals(seen.labels.flatMap(([from, i]) => from === name ? i : []), range(2_000));
    }
  });

  it("leaves room for the calls of its own handlers, and a handler's burst waits too", async () => {
    const { env, seen } = await counter(100);
    await Promise.all(range(3_000).map(() => env.k.callBack()));
    await Promise.all(range(3_000).map(() => env.owner.get("k").callBack()));
    await env.k.fanOut("other", 3_000);
    assertEquals([seen.labels, seen.peak], [range(3_000), MAX_REQUESTS]);
  });

  it("from many handlers waits too", async () => {
    const { env, seen } = await counter(100);
    await Promise.all(range(9).map((i) => env.gateway.get(`caller ${i}`).fanOut("k", 1_000)));
    assertEquals([seen.labels.length, seen.peak], [9_000, 2 * MAX_REQUESTS]);
  });

  it("is refused by an object that is too slow, at the caller or at the owner", async () => {
    const { env, seen } = await counter(20_000);
    const reasons = await reasonsOf(env, range(3_000).map((label) => env.k.work(label)));
    assertEquals(reasons, range(3_000).map((i) => i < 2_000 ? "done" : "overloaded"));
    const calls = range(1_000).map(() => env.k.work());
    await env.advance(100);
    assertEquals(
      [await reasonsOf(env, [env.third.get("k").work()]), seen.labels.length],
      [[
        "overloaded",
      ], 3_000],
    );
    await Promise.all(calls);
  });

  it("is refused at once beyond what may wait, and fails when its member closes", async () => {
    const env = await new TestCluster(() => ({ hang: never })).start();
    const large = "x".repeat(15 * MIB), calls = range(MAX_REQUESTS).map(() => env.k.hang());
    for (const _ of range(8)) calls.push(env.k.hang(large));
    const { nowMs } = env, settled = Promise.allSettled(calls);
    assertEquals([await reasonsOf(env, [env.k.hang(large)]), env.nowMs], [["overloaded"], nowMs]);
    await env.gateway.cluster.close({ signal: AbortSignal.abort() });
    assertEquals((await settled).at(-1).reason.reason, "notRunning");
  });
});

describe("a storm of sockets", () => {
  const LINES = 10, LINE_LENGTH = 100_000;

  /** A room whose sockets each get a history of their own. */
  async function room(
    { members = 3, isAsync = false, checkMs = 20, writes = false, memoryMib = 4_096 } = {},
  ) {
    const seen = { opens: 0, running: 0, peakOpens: 0, peakUnsent: 0, events: [] };
    const env = await new TestCluster(({ sockets, storage }, { sleep }) => {
      const send = (socket, count) => {
        const id = ++seen.opens;
        if (writes) storage.set("last", id);
        for (const line of range(count)) socket.send(`${id} ${line} `.padEnd(LINE_LENGTH));
        seen.peakUnsent = Math.max(seen.peakUnsent, env.owner.host.owner.services.unsentBytes);
      };
      return {
        async open(socket, { url }) {
          if (url.endsWith("/quiet")) return;
          seen.peakOpens = Math.max(seen.peakOpens, ++seen.running);
          if (isAsync) await sleep(checkMs);
          seen.running--;
          send(socket, LINES);
        },
        message: (socket, data) => (seen.events.push(data), send(socket, Number(data) || 0)),
        close: () => void seen.events.push("close"),
        flood(count) {
          for (const i of range(count)) [...sockets][0]?.send(`${i} `.padEnd(8 * MIB));
        },
      };
    }).start(members);
    const memory = {
      ...processMemory(),
      heapLimitBytes: Infinity,
      containerLimitBytes: memoryMib * MIB,
    };
    const { components } = internalsOf(env.gateway.cluster, "test").running("test");
    components.get(PROCESS_MEMORY, () => memory);
    return { env, seen };
  }

  function counting() {
    const client = Object.assign(new Client(), { count: 0 });
    return Object.assign(client, { onMessage: () => client.count++ });
  }

  for (const options of [{}, { isAsync: true }, { writes: true }, { members: 1 }]) {
    it(`gets its histories with bounded memory, with ${JSON.stringify(options)}`, async () => {
      const { env, seen } = await room(options);
      const clients = await Promise.all(
        range(150).map((i) => counting().connect(env.members[i % env.members.length].get("k"))),
      );
      await env.advance(1_000);
      assertEquals(
        new Set(clients.map(({ count, isOpen }) => `${count} ${isOpen}`)),
        new Set([`${LINES} true`]),
      );
      assertLessOrEqual(seen.peakOpens * LINES * LINE_LENGTH, OPENING_BYTES);
      assertLessOrEqual(
        seen.peakUnsent,
        1.1 * PAUSE_BYTES + (options.isAsync ? OPENING_BYTES : PAUSE_BYTES),
      );
      assertEquals(env.owner.host.owner.services.unsentBytes, 0);
    });
  }

  it("keeps its memory bounded if each open first waits for a slow check", async () => {
    const { env, seen } = await room({ isAsync: true, checkMs: 2_000 });
    await counting().connect(env.k);
    const clients = await Promise.all(range(400).map(() => counting().connect(env.k)));
    await env.advance(1_000);
    assert(clients.every(({ count, isOpen }) => count === LINES && isOpen));
    assertEquals(seen.peakOpens, Math.floor(3 * OPENING_BYTES / (LINES * LINE_LENGTH)));
  });

  it("starts a match whose opens wait for each other, with or without a greeting", async () => {
    const full = Promise.withResolvers();
    let players = 0;
    const env = await new TestCluster(() => ({
      open(socket) {
        if (players < 20) socket.send("waiting for players");
        if (++players === 40) full.resolve();
        return full.promise;
      },
    })).start();
    const { nowMs } = env;
    const clients = await Promise.all(range(40).map(() => new Client().connect(env.k)));
    assert(clients.every(({ isOpen }) => isOpen) && env.nowMs - nowMs < 1_000);
  });

  it("runs 256 opens that send nothing, so refused clients hardly delay a valid one", async () => {
    let [running, peak] = [0, 0];
    const env = await new TestCluster((_, { sleep }) => ({
      async open(_, { url }) {
        peak = Math.max(peak, ++running);
        await sleep(2_000);
        running--;
        if (!url.endsWith("/valid")) throw new Error("the token has expired");
      },
    })).start();
    const { nowMs } = env, refused = range(300).map(() => new Client().connect(env.k));
    assert((await new Client().connect(env.k, "valid")).isOpen);
    assertEquals([peak, env.nowMs - nowMs < 4_500], [256, true]);
    await Promise.all(refused);
  });

  it("lets a fast client pass slow ones, while those fit a sixteenth of the memory", async () => {
    const { env, seen } = await room({ memoryMib: 16 * 200 });
    const slowOnes = (count) =>
      range(count).map(() => Object.assign(counting(), { unreadBytes: MIB }));
    const [first, { nowMs }] = [slowOnes(190), env];
    const clients = await Promise.all([...first, counting()].map((one) => one.connect(env.k)));
    assert(clients.every(({ count }) => count === LINES) && env.nowMs - nowMs < 3_000);
    const connected = slowOnes(150).map((one) => one.connect(env.k));
    await env.advance(5_000);
    assert(seen.opens >= 200 + 32 && seen.opens <= 201 + 64, `${seen.opens} have opened`);
    for (const one of first) one.unreadBytes = 0;
    assert((await Promise.all(connected)).every(({ count }) => count === LINES));
  });

  it("waits at a small gateway while the clients read slowly, and then gets 503", async () => {
    const { env, seen } = await room({ memoryMib: 15 });
    const clients = range(150).map(() => Object.assign(counting(), { unreadBytes: MIB }));
    const connected = clients.map((one) => one.connect(env.k));
    await env.advance(5_000);
    assert(seen.opens >= 32 && seen.opens <= OPENING_BYTES / MIB, `${seen.opens} have opened`);
    assert((await counting().connect(env.gateway.get("other"))).isOpen);
    for (const one of clients.slice(0, seen.opens)) one.unreadBytes = 0;
    await Promise.all(connected);
    const refused = clients.filter(({ response }) => response.status === 503);
    assert(
      refused.length >= 150 - 2 * 64 && refused.length <= 150 - 64,
      `${refused.length} were refused`,
    );
    assert(refused.every(({ response }) => response.headers.has("retry-after")));
    assert(clients.every((one) => refused.includes(one) || one.count === LINES));
  });

  it("closes a client that reads none of its history", async () => {
    const { env } = await room();
    const client = await Object.assign(counting(), { unreadBytes: 2 * MIB }).connect(env.k);
    await env.advance(9_000);
    assert(client.isOpen);
    await env.advance(2_000);
    assertEquals(client.closedWith, [1013, "reads too slowly"]);
  });

  it("pauses messages while a gateway is behind, and keeps a socket's close behind them", async () => {
    const { env, seen } = await room();
    const [slow, other, bystander] = await Promise.all([
      counting().connect(env.third.get("k"), "quiet"),
      counting().connect(env.k, "quiet"),
      counting().connect(env.gateway.get(env.keysInSamePartition(1)[0]), "quiet"),
    ]);
    slow.send("200");
    while (seen.events.length === 0) await env.advance(0.05);
    env.world.pause(env.third.name, 600);
    other.send("a");
    other.close(1000);
    bystander.send("b");
    await env.advance(400);
    assertEquals(seen.events, ["200", "b"]);
    await env.advance(1_000);
    assertEquals([seen.events.slice(2), slow.count], [["a", "close"], 200]);
  });

  it("past the hard bound closes that object's sockets, and no others", async () => {
    const { env } = await room({ members: 1 });
    const objects = [env.k, env.k, env.gateway.get("other")];
    const clients = await Promise.all(objects.map((one) => counting().connect(one, "quiet")));
    await env.k.flood(40);
    await env.advance(1_000);
    assertEquals(clients.map(({ closedWith }) => closedWith?.[0]), [1013, 1013, undefined]);
    assert(clients[0].count <= 33 && env.warnings.some((text) => text.includes("1013")));
  });
});

describe("the closes of a lost gateway's sockets", () => {
  async function lost(work) {
    const events = [];
    const env = await new TestCluster((_, { sleep }) => ({
      open: (_, { url }) => void (url.endsWith("/back") && events.push("open")),
      close: () => (events.push("close"), work(sleep)),
    })).start();
    await Promise.all(range(900).map(() => new Client().connect(env.third.get("k"))));
    env.world.crash(env.third.name);
    while (events.length === 0) await env.advance(20);
    assertEquals(events.length, 256);
    return { env, events };
  }

  it("start although their handlers hang, and before a returning client's open", async () => {
    const { env, events } = await lost(never);
    assert((await new Client().connect(env.k, "back")).isOpen);
    assertEquals(events, [...range(900).map(() => "close"), "open"]);
  });

  it("of an object that a client returns to go first", async () => {
    let closes = 0;
    const env = await new TestCluster((_, { sleep }) => ({
      open() {},
      close: () => (closes++, sleep(900)),
    })).start();
    const keys = env.keysInSamePartition(30);
    for (const _ of range(2)) {
      await Promise.all(range(900).map((i) => new Client().connect(env.third.get(keys[i % 30]))));
      await env.advance(1_000);
    }
    env.world.crash(env.third.name);
    while (closes === 0) await env.advance(20);
    assert((await new Client().connect(env.gateway.get(keys.at(-1)))).isOpen);
    assertLessOrEqual(closes, 3 * 256);
  });

  it("take a free place without waiting for a tick", async () => {
    const { env, events } = await lost((sleep) => sleep(30));
    await env.advance(150);
    assertEquals(events.length, 900);
  });

  it("all run before their object moves", async () => {
    const { env, events } = await lost((sleep) => sleep(100));
    await env.move(env.gateway);
    assertEquals(events.length, 900);
  });

  it("all start when their owner cannot wait for them", async () => {
    const { env, events } = await lost(never);
    env.owner.host.owner.leave();
    await env.advance(10);
    assertEquals(events.length, 900);
  });
});

describe("the messages of one turn", () => {
  /** Returns the frames, and what each socket receives. */
  function send(messages) {
    const [copies, deliveries, sockets, frames] = [new Copies(), new Deliveries(), new Map(), []];
    for (const [id, data] of messages) {
      if (!sockets.has(id)) sockets.set(id, { id, lastFrame: 0, received: [] });
      frames.push(deliveries.add(sockets.get(id), copies.of(data)));
    }
    const sent = frames.filter(Boolean);
    for (const { sockets: ids, data } of sent) {
      for (const id of ids) sockets.get(id).received.push(data);
    }
    return { frames: sent, sockets };
  }

  it("cross a link once, however the loops are nested", () => {
    const long = (text) => () => text.padStart(20_000), bytes = (byte) => () => Uint8Array.of(byte);
    for (const [a, b] of [[() => "a", () => "b"], [long("a"), long("b")], [bytes(1), bytes(2)]]) {
      const messages = range(50).flatMap((id) => [a, b, a].map((make) => [id, make()]));
      assertEquals(send(messages).frames.map(({ sockets }) => sockets.length), [50, 50, 50]);
    }
  });

  it("cross it once between personal messages and closes, and if they look alike", () => {
    const tile = (at) => new Uint8Array(8_192).fill(1, at, at + 1);
    const messagesOf = (
      id,
    ) => [tile(1_000), `you are ${id}`, tile(2_000), `bye ${id}`, tile(1_000)];
    const [received, flushes, copies] = [range(100).map(() => []), [], new Copies()];
    let sentBytes = 0;
    class TestLink extends RemoteLink {
      write = (bytes) => (sentBytes += bytes.length, far.receive(bytes));
    }
    const [near, far] = [0, 1].map(() => new TestLink({ defer: (act) => flushes.push(act) }));
    far.receiver = {
      receive: ({ sockets = [], data }) => sockets.forEach((id) => received[id].push(data)),
    };
    for (const turn of [range(50), range(50).map((id) => 50 + id)]) {
      for (const id of turn) {
        const socket = { id, lastFrame: 0 };
        for (const data of messagesOf(id)) near.deliver(socket, copies.of(data));
        near.send({ type: "close", socket: id, code: 1000, reason: "" });
      }
      flushes.pop()();
    }
    assertEquals(received, range(100).map(messagesOf));
    assertLessOrEqual(sentBytes, 2 * 2 * 8_192 + 100 * 100);
  });

  it("keep the order of each socket", async () => {
    const middle = (text) => `${"x".repeat(999)}${text}`.padEnd(9_000);
    const data = fc.constantFrom("a", "b", "", Uint8Array.of(97), middle("a"), middle("b"));
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(3), data), { size: "medium" }), (messages) => {
        for (const [id, { received }] of send(messages).sockets) {
          assertEquals(received, messages.filter(([to]) => to === id).map(([, data]) => data));
        }
      }),
    );
  });

  it("do not overtake a change of the route", () => {
    const [deliveries, payload] = [new Deliveries(), { data: "a" }];
    const joins = (
      type,
    ) => (deliveries.precede({ type }), !deliveries.add({ id: 1, lastFrame: 0 }, payload));
    assertEquals(["ready", "ack", "ready", "close", "lose"].map(joins), [
      false,
      true,
      false,
      true,
      false,
    ]);
  });
});
