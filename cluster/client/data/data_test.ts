// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { execFile } from "node:child_process";
import process from "node:process";
import { promisify } from "node:util";
import { connect, createServer } from "node:net";
import { after, before, describe, it } from "node:test";
import { CLIENT_PROTOCOL, REQUEST } from "../../member/relay/protocol.ts";
import { served } from "../../http/_harness.ts";
import { directFetch } from "../../member/routing/direct_fetch.ts";
import { internalsOf } from "../../member/internals.ts";
import { systemClock } from "../../../kit/clock.ts";
import { queue } from "../../services/messaging.ts";
import { Cluster } from "../../../mod.ts";
import { objects } from "../../services/objects/mod.ts";
import { range } from "../../store/_harness.ts";
import { needs } from "../../../tests/_needs.ts";
import { eventually } from "../../../tests/support/program.ts";
import { http2 } from "../../../transport/http2.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { MemberRpc } from "../../../transport/rpc/member_rpc.ts";
import { secured } from "../../../transport/rpc/secret.ts";
import { ClusterError, createClient, StoppedError } from "../mod.ts";

const secret = "correct horse battery staple";
const join = (options = {}) =>
  Cluster.join({ listen: "127.0.0.1:0", partitions: 4, logger: false, secret, ...options });
const clientAt = (addr: string, options = {}) =>
  createClient({
    endpoints: [addr],
    secret,
    timeoutMs: 30_000,
    connectTimeoutMs: 30_000,
    logger: false,
    ...options,
  });

/** A TCP proxy that records what clients send, and can drop the responses to them. */
async function proxyTo(addr: string) {
  const sent: Buffer[] = [];
  const sockets = new Set();
  const state = { isMuted: false };
  const server = createServer((front) => {
    const back = connect(Number(addr.split(":")[1]), "127.0.0.1");
    for (const [from, to] of [[front, back], [back, front]]) {
      sockets.add(from);
      from.on("error", () => {}).on("close", () => to.destroy()).on("data", (bytes) => {
        if (from === front) sent.push(bytes);
        if (from === front || !state.isMuted) to.write(bytes);
      });
    }
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const reset = () => {
    sockets.forEach((socket) => socket.destroy());
    state.isMuted = false;
  };
  return {
    addr: `127.0.0.1:${server.address().port}`,
    sent,
    route: (to: string) => addr = to,
    mute: () => state.isMuted = true,
    reset,
    [Symbol.dispose]: () => (reset(), server.close()),
  };
}

async function assertFails(call: Promise<unknown>, reason: string, outcome: string) {
  const error = await assertRejects(() => call, ClusterError);
  assertEquals([error.reason, error.outcome], [reason, outcome], error.message);
}

describe("a client with the secret", needs("net", "env", "sys"), () => {
  let a, b, client;
  before(async () => {
    a = await join({ name: "a", encryption: "preferred" }); // so that a test can read its traffic
    b = await join({ name: "b", seeds: [a.self.addr] });
    for (const member of [a, b]) {
      objects(member, "counter", ({ storage }) => ({
        add(amount: bigint) {
          storage.set("sum", (storage.get("sum") ?? 0n) + amount);
          return storage.get("sum");
        },
        fail() {
          throw Object.assign(new RangeError("too many"), { code: 7 });
        },
        hang: (ms: number) => new Promise((resolve) => setTimeout(resolve, ms)),
      }));
    }
    client = await clientAt(a.self.addr);
  });
  after(async () => {
    for (const one of [client, b, a]) await one.close();
  });

  it("shares stores with the members, and is none itself", async () => {
    const store = client.store("things");
    const value = { at: new Date(5), tags: new Set(["x"]), bytes: Uint8Array.of(1), none: null };
    await store.set("key", value);
    assertEquals(await b.store("things").get("key"), value);
    assertEquals(await store.entry("key"), { value, expiresAt: undefined });
    assertEquals([await store.add("key", 1), await store.add("other", 1)], [false, true]);
    assertEquals(await store.increment("other", 2), { value: 3, expiresAt: undefined });
    assertEquals(await store.take("other"), 3);
    await store.delete("key");
    assertEquals([await store.get("key"), await store.entry("other")], [undefined, undefined]);
    assertEquals(a.members.length, 2);
  });

  it("stores class instances in their JSON form, but no promise", async () => {
    const [store, url] = [client.store("rows"), new URL("http://localhost/")];
    await store.set("set", { url });
    await store.add("add", { url });
    assertEquals(await store.update("update", () => ({ url })), { url: url.href });
    for (const key of ["set", "add"]) assertEquals(await store.get(key), { url: url.href });
    await assertRejects(() => store.set("key", [Promise.resolve()]), TypeError, "is a Promise");
    await assertRejects(() => store.update("key", () => NaN), TypeError, "is NaN");
  });

  it("applies the handle's TTL unless a call has its own", async () => {
    const store = client.store("codes", { ttlMs: 60_000 });
    await store.set("key", 1);
    assert((await store.entry("key")).expiresAt instanceof Date);
    assertEquals(await store.touch("key", { ttlMs: Infinity }), true);
    assertEquals((await store.entry("key")).expiresAt, undefined);
  });

  it("loses no update beside those of members", async () => {
    const bump = (store) => store.update("key", (old = { n: 0 }) => ({ n: old.n + 1 }));
    await Promise.all(range(40).flatMap(() => [client, b].map((one) => bump(one.store("sums")))));
    assertEquals(await client.store("sums").get("key"), { n: 80 });
    assertEquals(await client.store("sums").update("key", () => undefined), undefined);
    assertEquals(await b.store("sums").get("key"), undefined);
  });

  it("lists and clears several pages of each partition", async () => {
    const store = client.store("pages");
    const keys = range(200).map((i) => `p${i}`);
    await Promise.all([...keys, "kept"].map((key) => store.set(key, key.padEnd(20_000))));
    const listed = await Array.fromAsync(store.list({ prefix: "p" }));
    assertEquals(listed.map(([, value]) => value.trim()).sort(), keys.sort());
    await assertRejects(() => store.clear({ prefx: "p" }), TypeError);
    assertEquals(await store.clear({ prefix: "p" }), 200);
    assertEquals((await Array.fromAsync(store.list())).map(([key]) => key), ["kept"]);
  });

  it("calls objects, and gets their errors", async () => {
    const counters = client.objects("counter");
    await counters.get("x").add(2n);
    assertEquals(await counters.get("x").add(3n), 5n);
    const error = await assertRejects(() => counters.get("x").fail(), RangeError, "too many");
    assertEquals(error.code, 7);
    const unknown = await assertRejects(() => counters.get("x").sub(), TypeError, "no such method");
    assertEquals(unknown.outcome, "not-done");
  });

  it("rejects bad input as a member does", async () => {
    const store = client.store("things");
    await assertRejects(() => store.set("key", undefined), TypeError, "delete()");
    await assertRejects(() => store.set("key", () => {}), TypeError);
    await assertRejects(() => store.get(7), TypeError);
    await assertRejects(() => store.set("key", 1, { ttlMs: -1 }), RangeError);
    assertThrows(() => client.store("a\0b"), TypeError, "NUL");
    await assertFails(store.set("key", "x".repeat(2 ** 24)), "tooLarge", "not-done");
    await assertRejects(
      () => store.get("key", { signal: AbortSignal.abort(new URIError()) }),
      URIError,
    );
  });

  it("refuses an argument that would have no effect, and stays open", async () => {
    const odd = { history: 10 };
    const calls = [
      () => client.channel("news", odd),
      () => client.objects("cart", odd),
      () => client.objects("cart").get("k", odd),
      () => client.watch(odd),
      () => client.refresh(odd),
      () => client.close(odd),
    ];
    for (const call of calls) await assertRejects(async () => await call(), TypeError, "'history'");
    assertThrows(() => client.objects("cart", () => ({})), TypeError, "objects(kind)");
    await client.store("things").get("key");
  });

  it("never sends the secret, and applies a repeated write once", async () => {
    using proxy = await proxyTo(a.self.addr);
    await using far = await clientAt(proxy.addr, { discover: false, encryption: "off" });
    const store = far.store("repeats");
    proxy.mute();
    const calls = Promise.allSettled([
      store.increment("plain"),
      store.increment("named", 1, { id: "once" }),
      store.get("absent"),
    ]);
    while (!(await a.store("repeats").get("plain") && await a.store("repeats").get("named"))) {
      await new Promise((resolve) => setImmediate(resolve));
    }
    proxy.reset();
    const [plain, named, read] = await calls;
    assertEquals(plain.value?.value, 1);
    assertEquals([named.value?.value, read.status], [1, "fulfilled"]);
    assertEquals([await store.get("plain"), await store.get("named")], [1, 1]);
    const bytes = Buffer.concat(proxy.sent);
    assert(bytes.includes("repeats") && !bytes.includes(secret));
  });

  it("encrypts its calls", async () => {
    using proxy = await proxyTo(a.self.addr);
    await using far = await clientAt(proxy.addr, { discover: false });
    await far.store("cards").set("ada", "a card number");
    assertEquals(await a.store("cards").get("ada"), "a card number");
    assert(!Buffer.concat(proxy.sent).includes("cards"));
  });

  it("adds tasks with a member's options, and rejects bad ones as a member does", async () => {
    const mail = client.queue("mail");
    const options = { key: "k", attempts: 2, backoffMs: 0 };
    const ids = await Promise.all(range(20).map((i) => mail.add(new Date(i), options)));
    for (const _ of range(2)) assertEquals(await mail.add(1, { id: "x", delayMs: 600_000 }), "x");
    await assertRejects(() => mail.add(1, { delay: 1 }), TypeError, "delay");
    await assertRejects(() => mail.add(1, { id: "" }), TypeError, "'id'");
    for (const delayMs of [NaN, Infinity]) await assertRejects(() => mail.add(1, { delayMs }));
    await assertRejects(() => mail.add(() => {}), TypeError);
    await assertRejects(() => mail.add(1, { signal: AbortSignal.abort(new URIError()) }), URIError);
    await assertFails(mail.add("x".repeat(2 ** 20)), "tooLarge", "not-done");
    assertThrows(() => client.queue("a\0b"), TypeError, "NUL");
    assertEquals(await queue(b, "mail").stats(), { waiting: 20, delayed: 1, active: 0, failed: 0 });
    const seen = [];
    const { promise, resolve } = Promise.withResolvers();
    await using _worker = queue(b, "mail").work(({ id, data }) => {
      if (seen.push([id, +data]) === 40) resolve();
      throw new Error("no");
    });
    await promise;
    assertEquals(seen, ids.flatMap((id, i) => [[id, i], [id, i]]));
  });

  it("sets a queue's policy, and has all its controls", async () => {
    assertThrows(() => client.queue("controls", { perKey: { rate: 5 } }), TypeError, "perKey.rate");
    await assertFails(client.queue("controls").result("x"), "resultsNotKept", "not-done");
    const perKey = { concurrency: Infinity, rate: { limit: 3, windowMs: 600_000 } };
    const tasks = client.queue("controls", { perKey, keepResultMs: 600_000 });
    const key = "k",
      sameLeader = range(99).map(String).find((id) => a.partition(id) === a.partition(key));
    await Promise.all(
      ["absent", "url", "bad", "throttled"].map((id) =>
        tasks.add(undefined, { id, key, attempts: 1 })
      ),
    );
    await tasks.add(new URL("a:b"), { id: "url", key, onDuplicate: "replace", delayMs: -1 });
    await tasks.add(0, { id: "urgent", key: sameLeader, priority: 1 });
    await assertFails(
      tasks.add(1, { id: "url", key, onDuplicate: "error" }),
      "duplicate",
      "not-done",
    );
    await tasks.pause();
    const seen = [];
    await using _worker = tasks.work(({ id, data }) => {
      seen.push(id);
      if (id === "bad") throw new RangeError("outer", { cause: { status: 429 } });
      return data;
    });
    const results = Promise.all(["absent", "url"].map((id) => tasks.result(id, { key })));
    await assertRejects(() => tasks.result("url", { key, signal: AbortSignal.timeout(20) }));
    assertEquals(
      [await tasks.isPaused(), await queue(b, "controls").isPaused(), seen],
      [true, true, []],
    );
    await tasks.resume();
    assertEquals(await results, [undefined, "a:b"]);
    const { cause } = await assertRejects(() => tasks.result("bad", { key }), RangeError, "outer");
    const failed = await Array.fromAsync(tasks.failed(), ({ failure }) => failure.cause);
    assertEquals([cause, ...failed], [{ status: 429 }, { status: 429 }]);
    assertEquals(
      [await tasks.retry("bad"), await tasks.remove("throttled", { key })],
      [true, true],
    );
    assertEquals(await tasks.stats(), { waiting: 1, delayed: 0, active: 0, failed: 0 });
    assertEquals(seen, ["urgent", "absent", "url", "bad"]);
  });

  it("adds one task when it repeats the call", async () => {
    using proxy = await proxyTo(a.self.addr);
    await using far = await clientAt(proxy.addr, { discover: false });
    const tasks = queue(a, "repeats");
    proxy.mute();
    const added = far.queue("repeats").add(1);
    while ((await tasks.stats()).waiting === 0) await new Promise((next) => setImmediate(next));
    proxy.reset();
    const id = await added;
    assertEquals([(await tasks.stats()).waiting, await tasks.remove(id)], [1, true]);
  });

  it("keeps its stream for longer than the connect timeout", async () => {
    await using patient = await clientAt(a.self.addr, { connectTimeoutMs: 1_000 });
    assertEquals(await patient.objects("counter").get("slow").hang(1_500), undefined);
  });

  it("changes members when its own stops responding", async () => {
    using proxy = await proxyTo(a.self.addr);
    await using far = await clientAt(proxy.addr, { connectTimeoutMs: 1_000 });
    await far.store("muted").set("key", 1);
    proxy.mute();
    assertEquals(await far.store("muted").get("key"), 1);
  });

  it("starts although its first endpoints are silent", async () => {
    using first = await proxyTo(a.self.addr), second = await proxyTo(a.self.addr);
    for (const proxy of [first, second]) proxy.mute();
    const { random } = Math;
    Math.random = () => 0; // It picks the first endpoint for the view.
    const starting = clientAt([first.addr, second.addr, a.self.addr].join(), { timeoutMs: 20_000 });
    await using far = await starting.finally(() => Math.random = random);
    assertEquals(await far.store("silent").add("key", 1), true);
  });

  it("ignores HTTP_PROXY", needs("run"), async () => {
    await using proxy = await served((_, response) => response.writeHead(403).end());
    const url = `http://${proxy.addr}`;
    const env = { ...process.env, HTTP_PROXY: url, http_proxy: url, NO_PROXY: "", no_proxy: "" };
    const code = `import(${JSON.stringify(import.meta.resolve("../mod.ts"))})
      .then(({ createClient }) => createClient(${
        JSON.stringify({ endpoints: [a.self.addr], secret })
      }))
      .then((client) => client.store("proxied").set("key", 1).finally(client.close))`;
    await promisify(execFile)(process.execPath, ["Deno" in globalThis ? "eval" : "-e", code], {
      env,
      timeout: 60_000,
    });
    assertEquals(await a.store("proxied").get("key"), 1);
  });

  it("does without Node's fetch, which takes much memory", {
    skip: "Deno" in globalThis || "Bun" in globalThis,
  }, async (t) => {
    const { mock } = t.mock.method(globalThis, "fetch");
    await using lean = await clientAt(a.self.addr);
    await lean.refresh();
    assertEquals(mock.callCount(), 0);
  });

  it("outlasts an abort at the end of a response that bypassed the proxy", async () => {
    await using server = await served((_, response) => response.writeHead(503).end("starting"));
    for (const isRead of [true, false]) {
      const abort = new AbortController();
      const response = await directFetch(`http://${server.addr}/`, { signal: abort.signal });
      if (isRead) assertEquals(await response.text(), "starting");
      abort.abort();
      await new Promise((resolve) => setImmediate(resolve));
    }
  });

  it("finishes unawaited writes at close()", async () => {
    for (
      const write of [
        (one) => one.store("last").set("key", 1),
        (one) => one.store("last").update("key", (old) => old + 1),
        (one) => one.queue("last", { keepResultMs: 1 }).add(1),
      ]
    ) {
      const brief = await clientAt(a.self.addr);
      await Promise.all([write(brief), brief.close()]);
    }
    assertEquals(
      [await a.store("last").get("key"), (await queue(a, "last").stats()).waiting],
      [2, 1],
    );
  });

  it("declares its policies in a new cluster, for the queues that have none", async () => {
    await using next = await join();
    using proxy = await proxyTo(a.self.addr);
    await using far = await clientAt(proxy.addr, { discover: false });
    for (const name of ["lost", "newer"]) await far.queue(name, { keepResultMs: 1 }).stats();
    await queue(next, "newer", { keepResultMs: 2 }).add(1);
    proxy.route(next.self.addr);
    proxy.reset();
    await far.queue("lost").add(1);
    const { queues } = internalsOf(next, "test").running("test").state;
    assertEquals(queues.map(({ name, policy }) => ({ name, policy })), [
      { name: "newer", policy: { keepResultMs: 2 } },
      { name: "lost", policy: { keepResultMs: 1 } },
    ]);
  });

  it("declares its policies in a new cluster, for the stores that have none", async () => {
    await using next = await join();
    using proxy = await proxyTo(a.self.addr);
    await using far = await clientAt(proxy.addr, { discover: false });
    async function limitOf(member, name) {
      const find = () =>
        internalsOf(member, "test").running("test").state.stores?.find((one) => one.name === name);
      await eventually(`${name} has a policy`, find);
      return find().maxBytes;
    }
    for (const name of ["newer", "lost"]) await far.store(name, { maxBytes: 1e6 }).set("key", 1);
    await limitOf(a, "lost");
    await far.store("lost").set("key", 2);
    next.store("newer", { maxBytes: 2e6 });
    await limitOf(next, "newer");
    proxy.route(next.self.addr);
    proxy.reset();
    await far.store("lost").set("key", 3);
    assertEquals([await limitOf(next, "lost"), await limitOf(next, "newer")], [1e6, 2e6]);
  });

  it("ends calls at the timeout and at close()", async () => {
    const hasty = await clientAt(a.self.addr, { timeoutMs: 3_000 });
    await assertFails(hasty.objects("counter").get("slow").hang(3_500), "timeout", "unknown");
    const stopped = assertRejects(
      () => hasty.objects("counter").get("slow").hang(3_500),
      StoppedError,
    );
    await hasty.close();
    await stopped;
    await assertRejects(() => hasty.store("things").get("key"), StoppedError);
  });

  it("moves to another member when its own has no objects, or leaves", async () => {
    const c = await join({ name: "c", seeds: [a.self.addr], weight: 0 });
    await using first = await clientAt(c.self.addr);
    await using second = await clientAt(c.self.addr);
    assertEquals(await first.objects("counter").get("y").add(1n), 1n);
    const leaving = c.leave();
    for (const i of range(50)) {
      assertEquals((await second.store("moves").increment("n")).value, i + 1);
    }
    await leaving;
  });

  it("is refused with another secret, and has no stores without one", async () => {
    await assertFails(clientAt(a.self.addr, { secret: "other" }), "otherSecret", "not-done");
    await using plain = await clientAt(a.self.addr, { secret: undefined });
    assertThrows(() => plain.store("things"), TypeError, "secret");
    assertThrows(() => plain.queue("mail"), TypeError, "secret");
    assertThrows(() => plain.objects("counter"), TypeError, "secret");
  });

  it("is refused by a cluster without a secret, as is a peer without one", async () => {
    await using open = await join({ secret: undefined });
    await assertFails(clientAt(open.self.addr), "otherSecret", "not-done");
    await using protocols = new Protocols(secured(http2(), { secret: undefined, refused() {} }));
    const rpc = new MemberRpc({
      transport: protocols.transport(CLIENT_PROTOCOL),
      addr: "~",
      clock: systemClock(),
      defer: queueMicrotask,
      timeoutMs: 30_000,
      onError() {},
    });
    const request = { type: "ready" };
    const response = await rpc.request(open.self.addr, REQUEST, request).finally(() => rpc.close());
    assertEquals(response, { type: "refused", why: "noSecret" });
  });
});
