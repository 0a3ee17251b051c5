// @ts-nocheck: test code
import { assert, assertEquals, assertGreater, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../../mod.ts";
import { Client } from "../../../../sim/objects/client.ts";
import { objects, type Self } from "../mod.ts";
import { idOf } from "../owner/slot_id.ts";
import { assertFails, never, TestCluster } from "./_harness.ts";

/** The lease is over by the clock, and no timer has noticed yet: as right after a pause. */
function expireLease({ owner }: Pick<TestCluster<object>, "owner">): void {
  owner.runtime.leaderships.epochOf = () => undefined;
  owner.runtime.application?.publish();
}

function dataOf({ owner }: Pick<TestCluster<object>, "owner">) {
  return owner.runtime.data.leading(owner.cluster.partition("k"))!;
}

const writer = ({ storage }: Self) => ({ write: () => storage.append(1) });

describe("objects: an owner whose lease has expired", () => {
  it("starts no handler", async () => {
    let runs = 0;
    const env = await new TestCluster(() => ({ run: () => runs++ })).start();
    await env.k.run();
    expireLease(env);
    await assertRejects(env.k.run, ClusterError);
    assertEquals(runs, 1);
  });

  it("returns no result of a handler that was running", async () => {
    const env = await new TestCluster((_, { sleep }) => ({ read: () => sleep(100) })).start();
    const failed = assertFails(env.k.read(), "ownerLost", "unknown");
    await env.advance(90);
    expireLease(env);
    await failed;
  });

  it("has its sockets closed with 1012, as messages may be lost", async () => {
    const env = await new TestCluster(() => ({ message() {} })).start();
    const client = await new Client().connect(env.k);
    expireLease(env);
    client.send("hello");
    await env.advance(1_000);
    assertEquals(client.closedWith?.[0], 1012);
  });

  it("returns no result that waited for a write", async () => {
    const env = await new TestCluster(writer).start();
    await env.k.write();
    dataOf(env).append = () => (expireLease(env), Promise.resolve(true));
    await assertFails(env.k.write(), "ownerLost", "unknown");
  });
});

describe("objects: guarantees", () => {
  it("a write with an unknown outcome is not acknowledged", async () => {
    const env = await new TestCluster(writer).start();
    await env.k.write();
    dataOf(env).append = () => Promise.resolve(false);
    await assertFails(env.k.write(), "ownerLost", "unknown");
  });

  it("a chunk of a response and the close of a socket wait for the write before them", async () => {
    let body!: ReadableStreamDefaultController;
    const env = await new TestCluster(({ storage, sockets }) => ({
      open() {},
      fetch: () => new Response(new ReadableStream({ start: (own) => void (body = own) })),
      write() {
        storage.append(1);
        body.enqueue(new Uint8Array(1));
        for (const socket of sockets) socket.close(4000);
      },
    })).start();
    const client = await new Client().connect(env.k);
    const chunk = (await env.k.fetch(new Request("http://localhost/"))).body!.getReader().read();
    env.world.pause(env.third.name, 700);
    const written = env.k.write();
    assertEquals(await Promise.race([chunk, env.advance(600)]), undefined);
    assert(client.isOpen);
    await Promise.all([written, env.during(chunk), env.advance(200)]);
    assertEquals(client.closedWith?.[0], 4000);
  });

  it("the next owner waits for the sockets of a slow gateway before it serves", async () => {
    const env = await new TestCluster(({ sockets }) => ({ open() {}, count: () => sockets.size }))
      .start();
    const slow = await env.join("slow", { weight: 0 });
    await new Client().connect(slow.get("k"));
    env.third.runtime.leaderships.add(() => env.world.pause(slow.name, 300));
    await env.advance(1_000);
    await env.move(env.third);
    assertEquals(await env.k.count(), 1);
  });

  it("a listener of self.signal that throws is logged", async () => {
    const env = await new TestCluster(({ signal }) => ({
      listen: () => signal.addEventListener("abort", () => JSON.parse("")),
    }), { idleMs: 100 }).start(1);
    await env.k.listen();
    await env.advance(1_000);
    assert(env.warnings.some((line) => line.startsWith("a listener of self.signal failed")));
  });

  it("ids differ wherever the kind ends and the key begins", () => {
    assert(idOf({ kind: "user", key: "s1" }) !== idOf({ kind: "users", key: "1" }));
  });

  it("a move aborts self.signal while handlers run, and the next owner has a larger token", async () => {
    const env = await new TestCluster(({ signal, token }) => ({
      token: () => token,
      last: () => new Promise<number>((done) => signal.onabort = () => done(token)),
    })).start();
    const last = env.k.last();
    await env.advance(100);
    await env.move(env.third);
    assertGreater(await env.k.token(), await last);
  });

  it("arguments, results, messages and socket data above their limits are refused", async () => {
    const huge = "x".repeat(16 * 2 ** 20 + 1);
    const env = await new TestCluster(({ sockets }) => ({
      open() {},
      take(_: string) {},
      give: () => huge,
      send: () => sockets.forEach((socket) => socket.send(huge)),
      keep: () => sockets.forEach((socket) => socket.data = huge.slice(0, 16_385)),
    })).start(1);
    const { k } = env;
    await new Client().connect(k);
    await assertFails(k.take(huge), "tooLarge", "not-done");
    for (const call of [k.give, k.send, k.keep]) await assertFails(call(), "tooLarge", "unknown");
  });

  it("metrics name only the keys of kinds that ask for it", async () => {
    const { gateway } = await new TestCluster(writer).start(1);
    await gateway.get("private").write();
    await objects(gateway.cluster, "open", writer, { keysInMetrics: true }).get("public").write();
    const text = await (await gateway.cluster.metricsRoutes().request("/metrics")).text();
    assertEquals([text.includes('"public"'), text.includes('"private"')], [true, false]);
  });

  for (const fault of ["a refused write", "a make that hangs", "a make that cancels it"]) {
    const expected = { "a refused write": 2, "a make that hangs": 1 }[fault] ?? 0;
    it(`after ${fault}, an alarm has fired ${expected} times`, async () => {
      let starts = 0, firings = 0;
      const env = await new TestCluster(async ({ alarm }) => {
        if (++starts === 2 && fault === "a make that hangs") await never();
        if (fault === "a make that cancels it") alarm("a", undefined);
        return { set: (atMs: number) => alarm("a", new Date(atMs)), alarm: () => firings++ };
      }, { idleMs: 100 }).start(1);
      await env.k.set(env.nowMs + 1_000);
      const data = dataOf(env);
      const { append } = data;
      if (fault === "a refused write") data.append = () => (data.append = append, "overloaded");
      await env.advance(120_000);
      assertEquals(firings, expected);
    });
  }
});
