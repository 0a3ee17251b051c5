// @ts-nocheck: test code
// deno-lint-ignore-file no-node-globals -- functions that run in a member cannot import
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { after, before, describe, it } from "node:test";
import { Server } from "socket.io";
import { io as connect, type Socket } from "socket.io-client";
import { Cluster, memory } from "../cluster/mod.ts";
import { clusterOf, MIB, range } from "../cluster/store/_harness.ts";
import { type Remote, startRemote } from "../tests/support/remote.ts";
import { needs } from "../tests/_needs.ts";
import type { functions } from "./_harness_socket.io.ts";
import { createAdapter } from "./socket.io.ts";
import { thisRuntime } from "../tests/support/program.ts";
import { memberOnly } from "../tests/support/callers.ts";

const SLOW = { timeout: 120_000 };
const NAMES = [..."abcde"];

describe("Socket.IO on five member processes", needs("net", "read", "env", "sys", "run"), () => {
  const members: Remote<typeof functions>[] = [];
  const urls: string[] = [];
  const opened: Socket[] = [];
  /** One for each member. Those of `b` and `d` are in the room `odd`. */
  let clients: Socket[];

  const on = (i: number, code: (io: Server) => unknown) => members[i].call("run", String(code));
  const next = (client: Socket, event: string) =>
    new Promise<unknown[]>((resolve) => client.once(event, (...args) => resolve(args)));
  async function open(i: number, namespace = "/") {
    const auth = { rooms: i % 2 === 1 ? ["odd"] : [] };
    const options = { transports: ["websocket"], forceNew: true, reconnection: false, auth };
    const client = connect(urls[i] + namespace, options);
    opened.push(client);
    client.on("who", (respond) => respond(NAMES[i]));
    await next(client, "connect");
    return client;
  }
  /** What each client receives before the event `end`. */
  const record = (some: Socket[]) =>
    Promise.all(some.map(async (client) => {
      const events: unknown[][] = [];
      client.onAny((...event) => events.push(event));
      await next(client, "end");
      client.offAny();
      return events.slice(0, -1);
    }));
  const roll = (i: number) =>
    on(i, async (io) => ({
      sockets: (await io.fetchSockets()).map(({ data }) => data.member).sort().join(""),
      clients: (await io.timeout(4_000).emitWithAck("who")).sort().join(""),
      servers: (await io.serverSideEmitWithAck("ask", {})).sort().join(""),
    }));

  before(async () => {
    const program = new URL("./_harness_socket.io.ts", import.meta.url);
    members.push(...NAMES.map(() => startRemote(thisRuntime(), program)));
    const seeds = [];
    for (const [i, name] of NAMES.entries()) {
      const { addr, url } = await members[i].call("start", name, seeds.slice(0, 1));
      seeds.push(addr);
      urls.push(url);
    }
    clients = await Promise.all(NAMES.map((_, i) => open(i)));
  }, SLOW);

  after(async () => {
    for (const client of opened) client.close();
    await Promise.all(members.map((member) => member.end()));
  });

  it("broadcasts to rooms once, and in order with direct emits", SLOW, async () => {
    const events = record(clients);
    await on(0, (io) => {
      io.emit("all");
      io.sockets.sockets.forEach((socket) => socket.emit("direct"));
      io.to("odd").emit("odd");
      io.except("odd").emit("even");
      io.local.emit("local");
      io.emit("end");
    });
    assertEquals((await events).map((one) => one.join(" ")), [
      "all direct even local",
      "all odd",
      "all even",
      "all odd",
      "all even",
    ]);
  });

  it("gives remote clients the payloads that local clients get", SLOW, async () => {
    const events = record(clients);
    await on(0, (io) => {
      const user = new (class {
        name = "ada";
        unset = undefined;
        greet = () => {};
      })();
      const secret = { hidden: 1, toJSON: () => ({ shown: 1 }) };
      io.emit("json", user, secret, undefined, [undefined, NaN], new Date(0), new Map([[1, 2]]));
      io.emit("keys", { $bytes: "AQ==" }, JSON.parse('{"__proto__":{"a":1}}'));
      const bytes = Uint8Array.of(1, 2, 3, 4);
      io.emit("binary", Buffer.of(1), bytes.buffer, { part: bytes.subarray(1, 3) });
      io.emit("end");
    });
    const [local, ...remote] = await events;
    assertEquals(local[0], [
      "json",
      { name: "ada" },
      { shown: 1 },
      null,
      [null, null],
      "1970-01-01T00:00:00.000Z",
      {},
    ]);
    assertEquals(local[2], ["binary", Buffer.of(1), Buffer.of(1, 2, 3, 4), {
      part: Buffer.of(2, 3),
    }]);
    for (const one of remote) assertEquals(one, local);
  });

  it("collects acknowledgements, sockets and servers' responses", SLOW, async () => {
    assertEquals(await roll(2), { sockets: "abcde", clients: "abcde", servers: "abde" });
    clients[1].once("bytes", (respond) => respond(Buffer.of(7)));
    const acknowledged = await on(0, async (io) => {
      const socket = (await io.in("odd").fetchSockets()).find(({ data }) => data.member === "b");
      const bytes = await socket.timeout(4_000).emitWithAck("bytes");
      return [Buffer.isBuffer(bytes), ...bytes, socket.rooms.has("odd"), socket.handshake.auth];
    });
    assertEquals(acknowledged, [true, 7, true, { rooms: ["odd"] }]);
  });

  it("emits to the other servers", SLOW, async () => {
    const relayed = Promise.all(clients.slice(1).map((client) => next(client, "relayed")));
    await on(0, (io) => io.serverSideEmit("relay", Buffer.of(1), { at: new Date(0) }));
    for (const args of await relayed) {
      assertEquals(args, [Buffer.of(1), { at: "1970-01-01T00:00:00.000Z" }]);
    }
  });

  it("joins, leaves and disconnects remote sockets", SLOW, async () => {
    const events = record(clients);
    await on(0, async (io) => {
      io.in("odd").socketsJoin("guests");
      io.to("guests").emit("welcome");
      io.socketsLeave("guests");
      await io.fetchSockets();
      io.to("guests").emit("still here");
      io.emit("end");
    });
    assertEquals((await events).map(String), ["", "welcome", "", "welcome", ""]);
    const disconnected = next(await open(3, "/admin"), "disconnect");
    await on(0, (io) => io.of("/admin").disconnectSockets());
    assertEquals((await disconnected)[0], "io server disconnect");
  });

  it("separates namespaces, and asks only the servers that have one", SLOW, async () => {
    const long = `/dynamic${"x".repeat(300)}`;
    const events = record([clients[1], await open(1, "/admin"), await open(1, long)]);
    await on(1, (io) => io.of(`/dynamic${"x".repeat(300)}`).adapter.serverCount());
    const acknowledged = await on(0, async (io) => {
      const dynamic = io.of(`/dynamic${"x".repeat(300)}`);
      const responses = await dynamic.timeout(4_000).emitWithAck("who");
      io.of("/admin").emit("admin");
      for (const namespace of [io, io.of("/admin"), dynamic]) namespace.emit("end");
      return responses;
    });
    assertEquals(acknowledged, ["b"]);
    assertEquals((await events).map((one) => one.map(([name]) => name)), [[], ["admin"], ["who"]]);
  });

  it("names circular data, and fetches a socket without it", SLOW, async () => {
    await on(1, (io) => io.sockets.sockets.forEach(({ data }) => data.loop = { back: data }));
    const fetched = await on(
      0,
      async (io) =>
        (await io.in("odd").fetchSockets()).map(({ data }) => JSON.stringify(data)).sort(),
    );
    assertEquals(fetched, ['{"member":"b"}', '{"member":"d"}']);
    assertMatch(String(await members[1].call("errors")), /socket.data.loop.back as it is circular/);
    const failure = await on(1, (io) => {
      const [{ data }] = io.sockets.sockets.values();
      return io.serverSideEmitWithAck("ask", data).catch(String).finally(() => delete data.loop);
    });
    assertMatch(failure, /loop.back as it is circular/);
  });

  it("fetches sockets that together exceed the limit of a packet", SLOW, async () => {
    const more = [await open(1), await open(1), await open(1)];
    await on(1, (io) => io.sockets.sockets.forEach(({ data }) => data.large = "x".repeat(2 ** 21)));
    const lengths = await on(
      0,
      async (io) =>
        (await io.timeout(30_000).fetchSockets()).flatMap(({ data }) => data.large?.length ?? []),
    );
    assert(lengths.length >= 4 && lengths.every((length) => length === 2 ** 21), String(lengths));
    await on(1, (io) => io.sockets.sockets.forEach(({ data }) => delete data.large));
    for (const { id } of more) {
      await members[1].call("run", `(io) => void io.sockets.sockets.get("${id}").disconnect()`);
    }
  });

  it("logs a packet that is too large, and still emits it locally", SLOW, async () => {
    for (const member of members) assertEquals(await member.call("errors"), []);
    const events = record(clients.slice(0, 2));
    await on(0, (io) => io.emit("large", "x".repeat(5 * 2 ** 20)) && io.emit("end"));
    assertEquals((await events).map(({ length }) => length), [1, 0]);
    assert(/could not send.*at most 4194304/.test(String(await members[0].call("errors"))));
  });

  // A request that waited for the missing member would fail with a timeout.
  it("goes on at once after a member closes, and after one is killed", SLOW, async () => {
    await members[4].call("close");
    assertEquals(await roll(1), { sockets: "abcd", clients: "abcd", servers: "acd" });
    const events = record([clients[4]]);
    await on(4, (io) => io.emit("after close") && io.emit("end"));
    assertEquals(await events, [[["after close"]]]);
    await members[0].end();
    const noticedMs = await on(1, async (io) => {
      const sinceMs = performance.now();
      while (await io.sockets.adapter.serverCount() > 3) await new Promise(setImmediate);
      return performance.now() - sinceMs;
    });
    assert(noticedMs < 2_000, `${noticedMs} ms is as long as a lease`);
    assertEquals(await roll(1), { sockets: "bcd", clients: "bcd", servers: "cd" });
  });
});

describe("createAdapter", () => {
  const serverOf = (cluster, options?) => new Server({ adapter: createAdapter(cluster, options) });
  const countOf = (io) => io.sockets.adapter.serverCount();

  it(
    "may precede the member's start, and counts each server of one key",
    memberOnly("start"),
    async () => {
      const coordination = memory();
      await using a = await Cluster.join({ coordination });
      await using b = new Cluster({ coordination, advertiseAddr: "b:1" });
      const [first, early] = [serverOf(a), serverOf(b)];
      early.emit("before the start");
      assertEquals(await countOf(early), 1);
      await b.start();
      const [second, other] = [serverOf(b), serverOf(b, { key: "other" })];
      await coordination.advance(100);
      assertEquals(await Promise.all([first, early, other].map(countOf)), [3, 3, 1]);
      second.sockets.adapter.close();
      await coordination.advance(100);
      assertEquals(await countOf(first), 2);
    },
  );

  it("logs a response that cannot be encoded", async () => {
    const { world, members: [a, b], warnings } = await clusterOf("ab");
    const [asking, asked] = [serverOf(a), serverOf(b)];
    asked.on("ask", (respond) => respond({ toJSON: () => assert(false) }));
    await world.advance(100);
    asking.sockets.adapter.publish({ type: 9, data: { requestId: "1", packet: ["ask"] } });
    await world.advance(100);
    assert(warnings.includes("Socket.IO could not send a packet to the other members"));
  });

  it(
    "delivers a burst beyond a peer's backlog limit, even if the member closes",
    SLOW,
    async () => {
      const { world, members: [a, b] } = await clusterOf("ab");
      const [sender, receiver] = [serverOf(b), serverOf(a)];
      const heard = [];
      receiver.on("part", (i) => heard.push(i));
      await world.advance(100);
      for (const i of range(40)) sender.serverSideEmit("part", i, "x".repeat(MIB));
      await b.close();
      assertEquals(heard, range(40));
    },
  );

  it("holds packets and requests for a pending join, in order", SLOW, async () => {
    const { world, members: [a], join } = await clusterOf("a");
    const heard = [];
    serverOf(a).on("tell", (i, respond) => (heard.push(i), respond?.("heard")));
    const joining = join("b");
    const early = serverOf(joining, { timeoutMs: 60_000 });
    for (const i of range(3)) early.serverSideEmit("tell", i);
    await joining;
    early.serverSideEmit("tell", 3);
    const responses = early.serverSideEmitWithAck("tell", 4);
    await world.advance(1_000);
    assertEquals([heard, await responses], [range(5), ["heard"]]);
  });

  it("fails requests when the join fails or outlasts timeoutMs", async () => {
    const failed = serverOf(Promise.reject(new Error("the port is taken")));
    const pending = serverOf(new Promise(() => {}), { timeoutMs: 1 });
    for (const [io, text] of [[failed, "join() failed: the port"], [pending, "still joining"]]) {
      io.emit("news");
      await assertRejects(() => io.fetchSockets(), Error, text);
      await assertRejects(() => io.serverSideEmitWithAck("ask"), Error, text);
      assertEquals(await io.local.fetchSockets(), []);
    }
  });

  it("stops copying a packet at the size limit", async () => {
    const { world, members, warnings } = await clusterOf("a");
    const io = serverOf(members[0]);
    await world.advance(100);
    io.serverSideEmit("huge", range(40).reduce((half) => [half, half], "x".repeat(1_000)));
    assert(warnings.includes("Socket.IO could not send a packet to the other members"));
  });

  it("rejects bad arguments", async () => {
    await using cluster = await Cluster.join({ coordination: memory() });
    assertThrows(() => createAdapter({}), TypeError, "must be a Cluster");
    assertThrows(() => createAdapter(cluster, { key: 1 }), TypeError, "'key' must be a string");
    assertThrows(() => createAdapter(cluster, { prefix: "a" }), TypeError, "no option 'prefix'");
  });
});

it("Socket.IO warns once of a class whose content is private", async () => {
  const warnings = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (text) => warnings.push(text) };
  await using cluster = await Cluster.join({ coordination: memory(), partitions: 2, logger });
  class Id {
    #text = "a";
    toString() {
      return this.#text;
    }
  }
  const io = new Server({ adapter: createAdapter(cluster) });
  io.emit("ids", [new Id(), new Id()], new Date(), {}, Uint8Array.of());
  await io.sockets.adapter.serverCount();
  assertEquals(warnings.join().match(/(?<=instance of )\w+/g), ["Id"]);
});
