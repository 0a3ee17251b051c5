// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Queue, Worker } from "bullmq";
import { once } from "node:events";
import { after, before, describe, it } from "node:test";
import { Server } from "socket.io";
import { Link } from "../cluster/client/data/link.ts";
import { connectRetryOf } from "../cluster/member/handles/connect_retry.ts";
import { createClient, StoppedError } from "../cluster/client/mod.ts";
import { Cluster, ClusterError } from "../cluster/mod.ts";
import { nextTurn } from "../kit/scheduling/next_turn.ts";
import { StoreEndpoint } from "../cluster/store/caller/local_endpoint.ts";
import { isCache } from "../cluster/store/outages.ts";
import { runtimeOf } from "../cluster/store/wal/_harness.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { needs } from "../tests/_needs.ts";
import { secondaryStorage } from "./better-auth.ts";
import { bullmqBackend } from "./bullmq.ts";
import { sessionStore } from "./express-session.ts";
import { keyvStore } from "./keyv.ts";
import { throttlerStorage } from "./nestjs-throttler.ts";
import { rateLimitStore } from "./rate-limit.ts";
import { flexibleLimiter } from "./rate-limiter-flexible.ts";
import { createAdapter } from "./socket.io.ts";
import { unstorageDriver } from "./unstorage.ts";

const NEEDS = { ...needs("net", "env", "read", "sys"), timeout: 60_000 };
const secret = "a secret of this test", connection = {};
const join = (listen = "127.0.0.1:0", options?) =>
  Cluster.join({ listen, secret, partitions: 2, logger: false, ...options });
const connect = (addr, options?) =>
  createClient({ endpoints: [addr], secret, logger: false, ...options });

/** Creates every adapter on a store. The result counts a key once in each, and asserts the counts. */
function counters(host) {
  const [sessions, keyv, driver, auth, throttler] = [
    sessionStore,
    keyvStore,
    unstorageDriver,
    secondaryStorage,
    throttlerStorage,
  ].map((create) => create(host));
  const flexible = flexibleLimiter(host, { points: 9, duration: 60 });
  const hits = rateLimitStore(host, { name: "hits" });
  hits.init({ windowMs: 60_000 });
  return async (key, expected) => {
    await sessions.set(key, { count: ((await sessions.get(key))?.count ?? 0) + 1 });
    await keyv.set(key, (await keyv.get(key) ?? 0) + 1);
    await driver.setItemRaw(key, await driver.getItemRaw(key) + 1);
    assertEquals([
      (await sessions.all())[key].count,
      await keyv.get(key),
      await driver.getItemRaw(key),
      await auth.increment(key, 60),
      (await throttler.increment(key, 60_000, 9, 0, "default")).totalHits,
      (await flexible.consume(key)).consumedPoints,
      (await hits.increment(key)).totalHits,
    ], Array(7).fill(expected));
  };
}

function socketServer(host, name) {
  const io = new Server({ adapter: createAdapter(host) });
  io.on("who", (respond) => respond(name));
  const { adapter } = io.of("/");
  return { io, subscribed: adapter.serverCount(), [Symbol.dispose]: () => adapter.close() };
}

/** Replaces the response to the next request of any client. */
function replaceResponse(replace) {
  const { request, execute } = Link.prototype;
  const restore = () => Object.assign(Link.prototype, { request, execute });
  Link.prototype.request = function (sent) {
    restore();
    return request.call(this, sent).then(replace);
  };
  Link.prototype.execute = function (sent, callback) {
    restore();
    execute.call(this, sent, { resolve: async () => callback.reject(await replace()) });
  };
}

/** Records the arguments with which members call a method of their stores. */
function recorded(method) {
  const { prototype } = StoreEndpoint, original = prototype[method], calls = [];
  prototype[method] = function (...args) {
    calls.push(args);
    return original.apply(this, args);
  };
  return { calls, [Symbol.dispose]: () => prototype[method] = original };
}

describe("adapters on a client or a function", NEEDS, () => {
  let member, client;
  before(async () => client = await connect((member = await join()).self.addr));
  after(() => client.close().then(() => member.close()));

  it("share their entries with those on a member", async () => {
    const hosts = [member, client, Promise.resolve(client), () => client, () => member];
    for (const [at, host] of hosts.entries()) await counters(host)("ada", at + 1);
  });

  it("call a function once, on first use, which creating a Queue is not", async () => {
    let calls = 0;
    const host = () => (calls++, Promise.resolve(client));
    const count = counters(host);
    const options = { connection, streams: { events: { maxLen: 7 } } };
    const queue = new Queue("lazy", options, bullmqBackend(host));
    createAdapter(host);
    await queue.waitUntilReady();
    for (const _ of ["batched", "sent"]) await new Promise(nextTurn);
    assertEquals(calls, 0);
    assertEquals((await queue.getMeta()).maxLenEvents, 7);
    await count("bob", 1);
    assertEquals(calls, 1);
    await queue.close();
  });

  it("refuse mistakes", async () => {
    await using anonymous = await connect(member.self.addr, { secret: undefined });
    for (const create of [keyvStore, rateLimitStore, createAdapter]) {
      assertThrows(() => create(anonymous), TypeError, "set 'secret'");
      assertThrows(() => create({}), TypeError, "must be a Cluster");
    }
    assertThrows(() => keyvStore(client, { evict: "all" }), TypeError, "'evict'");
    assertThrows(() => rateLimitStore(() => client), TypeError, "pass { name }");
    await assertRejects(() => keyvStore(() => {}).get("key"), TypeError, "must be a Cluster");
    await assertRejects(() => keyvStore(() => assert(false, "unset")).get("key"), Error, "unset");
  });

  it("leave the eviction of old entries as it is, if the member cannot tell it", async () => {
    await using own = await join();
    await using upgraded = await connect(own.self.addr);
    await own.store("keyv").set("revoked", "1");
    // Release 0.9.0 does not know the request.
    const { request } = Link.prototype;
    Link.prototype.request = function (sent, ...rest) {
      return request.call(this, sent.type === "evicts" ? { type: "unknown" } : sent, ...rest);
    };
    try {
      assertEquals(await keyvStore(upgraded, { evict: "lru" }).set("page", "1"), true);
    } finally {
      Link.prototype.request = request;
    }
    assertEquals(isCache(runtimeOf(own), "keyv"), false);
    assertEquals(await keyvStore(own).set("revoked", "2"), true);
  });

  it("wait for a pending join no longer than an ordinary start, if they are caches", async () => {
    const { promise, resolve } = Promise.withResolvers();
    const cache = keyvStore(promise, { name: "early", evict: "lru" });
    // Both calls seem to have begun 10 s ago.
    const { now } = performance;
    performance.now = () => now.call(performance) - 10_000;
    const [read, kept] = [cache.get("k"), secondaryStorage(promise).set("early", "1", 60)];
    performance.now = now;
    await assertRejects(() => read, ClusterError, "after 10000 ms");
    resolve(client);
    await kept;
    assertEquals(await cache.set("k", "1"), true);
  });

  it("declare their store's policy, and let a cache drop what it cannot store", async () => {
    const runtime = runtimeOf(member);
    const cache = keyvStore(client, { name: "cache", evict: "lru", maxBytes: Infinity });
    assertEquals([await cache.set("a", "1"), await cache.set("a", "1".repeat(9e6))], [true, false]);
    assertEquals(await cache.get("a"), undefined);
    await runtime.until(({ stores }) => stores?.some(({ evict }) => evict), "test");
    // A later write does not declare it again.
    await runtime.propose({ type: "configureStore", name: "cache", evict: true, maxBytes: 1e7 });
    await cache.set("a", "1");
    await runtime.propose({ type: "advance", past: 0 });
    assertEquals(runtime.state.stores.find(({ name }) => name === "cache").maxBytes, 1e7);
  });

  it("restore their policy in a rollback, after another member has changed it", async () => {
    const runtime = runtimeOf(member), name = "rolled back", maxBytes = 1 << 20;
    for (let deploys = 0; deploys < 2; deploys++) {
      await using copy = await connect(member.self.addr);
      await keyvStore(copy, { name, evict: "lru", maxBytes }).set("a", "1");
      const isDeclared = ({ stores }) => stores?.some((one) => one.maxBytes === maxBytes);
      await runtime.until(isDeclared, "test", AbortSignal.timeout(20_000));
      await runtime.propose({ type: "configureStore", name, evict: true, maxBytes: 1 << 16 });
    }
  });

  it("count exactly in spite of a tolerance", async () => {
    const hits = rateLimitStore(client, { name: "api", tolerance: 0.5 });
    hits.init({ windowMs: 60_000, limit: 100 });
    await Promise.all(Array.from({ length: 20 }, () => hits.increment("ada")));
    assertEquals(await member.store("api").get("ada"), 20);
  });

  it("let the read of a session wait for a pending write", async () => {
    using read = recorded("readLocally");
    await sessionStore(client).get("new");
    await keyvStore(client).get("new");
    assertEquals(read.calls.map((args) => !!args[3].awaitsPendingWrites), [true, false]);
  });

  it("do not write back a session that has ended", async () => {
    const sessions = sessionStore(client);
    await sessions.set("id", { step: 1 });
    const read = await sessions.get("id");
    await sessions.set("id", Object.assign(read, { step: 2, cookie: { originalMaxAge: 60_000 } }));
    const { value, expiresAt } = await member.store("express-session").entry("id");
    assertEquals([JSON.parse(value).step, expiresAt - Date.now() < 70_000], [2, true]);
    await sessions.destroy("id");
    await sessions.set("id", read);
    assertEquals(await sessions.get("id"), null);
  });

  it("repeat a write whose response is lost, without restoring or losing a token", async () => {
    const auth = secondaryStorage(client), lost = () => ({ type: "interrupted" });
    replaceResponse(() => secondaryStorage(member).delete("token").then(lost));
    await auth.set("token", "revoked");
    assertEquals(await auth.get("token"), null);
    await auth.set("token", "once");
    replaceResponse(lost);
    assertEquals(await auth.getAndDelete("token"), "once");
    replaceResponse(lost);
    assertEquals(await auth.increment("twice", 60), 1);
  });

  it("fail after timeoutMs", async () => {
    replaceResponse(() => new Promise(() => {}));
    const call = () => keyvStore(client, { timeoutMs: 1 }).get("key");
    await assertRejects(call, ClusterError, '"keyv" timed out after 1 ms');
  });

  it("connect Socket.IO servers, also if a subscription first fails", async () => {
    const error = ["ClusterError", "an outage", "timeout"];
    replaceResponse(() => ({ type: "threw", error, details: "" }));
    using a = socketServer(() => client, "client"), b = socketServer(member, "member");
    await Promise.all([a.subscribed, b.subscribed]);
    assertEquals(await a.io.serverSideEmitWithAck("who"), ["member"]);
    assertEquals(await b.io.serverSideEmitWithAck("who"), ["client"]);
  });
});

describe("adapters whose client starts before the members", NEEDS, () => {
  it("work once a member is up, unless the secret is wrong", async () => {
    await using cleanup = new AsyncDisposableStack();
    const addr = `127.0.0.1:${(await freePorts(1))[0]}`;
    const clients = [secret, secret, secret, "another secret"].map((secret) =>
      connect(addr, { secret, timeoutMs: 3_000 })
    );
    const worker = new Worker(
      "q",
      () => Promise.resolve("done"),
      { connection },
      bullmqBackend(clients[0]),
    );
    const completed = once(worker, "completed");
    const counted = counters(async () => await clients[1])("ada", 1);
    const early = socketServer(clients[2], "early");
    const refused = assertRejects(() => keyvStore(clients[3]).get("key"));
    const errors = await Promise.all(clients.map((one) => assertRejects(() => one, ClusterError)));
    const impatient = keyvStore(clients[1], { timeoutMs: 1 });
    await assertRejects(() => impatient.get("key"), ClusterError, addr);

    const member = cleanup.use(await join(addr));
    const reconnected = await connectRetryOf(errors[1]).client;
    cleanup.defer(async () => {
      for (const one of clients) await one.close();
      await assertRejects(() => reconnected.store("s").get("key"), StoppedError);
    });
    const queue = new Queue("q", { connection }, bullmqBackend(member));
    cleanup.defer(() => Promise.all([worker.close(), queue.close()]));
    using late = socketServer(member, "late");
    await Promise.all([queue.add("job", {}), counted, cleanup.use(early).subscribed]);
    assertEquals((await completed)[1], "done");
    assertEquals(await late.io.serverSideEmitWithAck("who"), ["early"]);
    assertEquals((await refused).cause.reason, "otherSecret");
  });
});
