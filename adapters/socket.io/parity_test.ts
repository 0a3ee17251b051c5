// @ts-nocheck: test code
/** One table of cases, with our adapter and with the Redis adapter on a real Redis. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, describe, it } from "node:test";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { Cluster } from "../../cluster/mod.ts";
import { eventually } from "../../cluster/coordination/etcd/client/_harness.ts";
import { range } from "../../cluster/store/_harness.ts";
import { needs } from "../../tests/_needs.ts";
import { needsRedis, startRedis } from "../../tests/support/redis.ts";
import { createAdapter } from "../socket.io.ts";

const SLOW = { timeout: 120_000 };
const both = (...events) => ({ local: events, remote: events });
const next = (emitter, event) => new Promise((resolve) => emitter.once(event, resolve));

/**
 * `act` gets the calling and the other server's namespace. `local` and `remote` are the events of
 * their clients. `redis` is a known difference: that adapter changes local sockets only after a
 * round trip to Redis.
 */
const CASES = {
  "rooms, exceptions and local emits": {
    act(io) {
      io.to(["local", "remote", "all"]).emit("once");
      io.to("remote").emit("room");
      io.except("remote").emit("except");
      io.local.emit("local");
    },
    local: [["once"], ["except"], ["local"]],
    remote: [["once"], ["room"]],
  },
  "no argument is added for connection state recovery": {
    act: (io) => void io.emit("news", "hello"),
    ...both(["news", "hello"]),
  },
  "binary data, dates, toJSON and repeated objects": {
    act(io) {
      const shared = { a: [1, null] };
      io.emit("json", new Date(0), { toJSON: () => "short" }, [shared, shared]);
      io.emit("binary", { bytes: Buffer.of(1, 2) });
    },
    ...both(
      ["json", "1970-01-01T00:00:00.000Z", "short", [{ a: [1, null] }, { a: [1, null] }]],
      ["binary", { bytes: Buffer.of(1, 2) }],
    ),
  },
  "an emit follows socketsJoin": {
    act(io) {
      io.socketsJoin("game");
      io.to("game").emit("begin");
    },
    ...both(["begin"]),
    redis: { local: [] },
  },
  "an emit follows socketsLeave": {
    act(io) {
      io.socketsLeave("all");
      io.to("all").emit("secret");
    },
    ...both(),
    redis: { local: [["secret"]] },
  },
  "an emit follows disconnectSockets": {
    act(io) {
      io.emit("bye");
      io.disconnectSockets();
      io.emit("secret");
    },
    ...both(["bye"]),
    redis: { local: [["bye"], ["secret"]] },
  },
  "an emit follows a local socketsJoin": {
    act(io) {
      io.local.socketsJoin("game");
      io.to("game").emit("begin");
    },
    local: [["begin"]],
    remote: [],
  },
  "a burst of 20 MB arrives whole and in order": {
    act: (io) => range(200).forEach((i) => io.emit("part", i, "x".repeat(100_000))),
    ...both(...range(200).map((i) => ["part", i, 100_000])),
  },
  "clients acknowledge": {
    act: async (io) => (await io.timeout(20_000).emitWithAck("who")).sort(),
    result: ["local", "remote"],
    ...both(),
  },
  "fetchSockets returns sockets that can be used": {
    async act(io) {
      const sockets = await io.fetchSockets();
      sockets[1].join("chosen");
      io.to("chosen").emit("you");
      return [...sockets, ...await io.local.fetchSockets()].map(({ data }) => data.place);
    },
    result: ["local", "remote", "local"],
    local: [],
    remote: [["you"]],
  },
  "servers emit to each other": {
    async act(io, other) {
      const told = next(other, "tell");
      other.on("double", (number, respond) => respond(2 * number));
      io.serverSideEmit("tell", { at: new Date(0) });
      return [await told, await io.serverSideEmitWithAck("double", 21)];
    },
    result: [{ at: "1970-01-01T00:00:00.000Z" }, [42]],
    ...both(),
  },
};

async function ours(cleanups) {
  const options = { listen: "127.0.0.1:0", partitions: 2, logger: false };
  const a = await Cluster.join(options);
  const b = await Cluster.join({ ...options, seeds: [a.self.addr] });
  cleanups.push(() => a.close(), () => b.close());
  return [a, b].map((member) => createAdapter(member, { timeoutMs: 60_000 }));
}

async function redis(cleanups) {
  const { createAdapter } = await import("@socket.io/redis-adapter");
  const { Redis } = await import("ioredis");
  const server = await startRedis();
  cleanups.push(() => server.end());
  const client = () => {
    const one = new Redis(server.connection).setMaxListeners(0).on("error", () => {});
    cleanups.push(() => one.quit());
    return one;
  };
  return range(2).map(() => createAdapter(client(), client(), { requestsTimeout: 60_000 }));
}

for (const start of [ours, redis]) {
  const { skip } = start === redis ? needsRedis() : needs("net", "read", "env", "sys", "run");

  describe(
    `Socket.IO's cases with ${start === ours ? "our" : "the Redis"} adapter`,
    { skip },
    () => {
      const cleanups = [];
      let servers;

      before(async () => {
        servers = await Promise.all((await start(cleanups)).map(async (adapter) => {
          const http = createServer();
          const io = new Server(http, { adapter, connectionStateRecovery: {} });
          await once(http.listen(0, "127.0.0.1"), "listening");
          cleanups.push(() => io.close());
          return { io, url: `http://127.0.0.1:${http.address().port}` };
        }));
      }, SLOW);

      after(async () => {
        for (const cleanup of cleanups.reverse()) await cleanup();
      }, SLOW);

      async function open({ io, url }, path, place) {
        const namespace = io.of(path).on("connection", (socket) => {
          socket.data = { place };
          socket.join([place, "all"]);
        });
        const client = connect(url + path, { transports: ["websocket"], forceNew: true });
        cleanups.push(() => client.close());
        const events = [];
        client.on("who", (respond) => respond(place)).onAny((name, ...args) => {
          if (name === "who" || name === "end") return;
          events.push([name, ...args.map((arg) => arg?.length > 1_000 ? arg.length : arg)]);
        });
        await next(client, "connect");
        await eventually(async () => assert(await namespace.adapter.serverCount() === 2));
        const ended = Promise.race([next(client, "end"), next(client, "disconnect")]);
        return { namespace, events: ended.then(() => events) };
      }

      Object.entries(CASES).forEach(([name, { act, redis: difference, ...expected }], i) => {
        it(name, SLOW, async () => {
          const [here, there] = await Promise.all(
            ["local", "remote"].map((place, at) => open(servers[at], `/${i}`, place)),
          );
          const result = await act(here.namespace, there.namespace);
          here.namespace.emit("end");
          assertEquals(
            { result, local: await here.events, remote: await there.events },
            { result: undefined, ...expected, ...start === redis && difference },
          );
        });
      });
    },
  );
}
