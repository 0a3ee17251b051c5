// @ts-nocheck: test code
import {
  assert,
  assertEquals,
  assertLessOrEqual,
  assertNotEquals,
  assertRejects,
  assertThrows,
} from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, ClusterError, gossip, memory } from "../../../mod.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { objects } from "../mod.ts";
import { assertFails, type Member, never, range, TestCluster } from "./_harness.ts";

const request = (init?: RequestInit) => new Request("http://localhost/", init);

/**
 * Makes a gateway route everything to one member. Returns what undoes that and counts the attempts.
 */
function misroute({ host: { gateway } }: Member<object>, to: Member<object>): () => number {
  const { ownerOf } = gateway;
  let tries = 0;
  gateway.ownerOf = (leader) => {
    tries++;
    return ownerOf.call(gateway, { ...leader, member: to.runtime.strategy.member });
  };
  return () => {
    gateway.ownerOf = ownerOf;
    return tries;
  };
}

describe("objects: routing", () => {
  it("each of 1,000 keys is served by one member, through any gateway", async () => {
    let made = 0;
    const env = await new TestCluster((_, { name }) => (made++, { where: () => name })).start();
    const keys = range(1_000).map(String);
    const leaders = keys.map((key) => env.gateway.cluster.leader(key)!.name);
    for (const member of env.members) {
      assertEquals(await Promise.all(keys.map((key) => member.get(key).where())), leaders);
    }
    assertEquals(made, 1_000);
    assert(new Set(leaders).size > 1);
  });

  it("a gateway with a stale partition table reaches the owner, and the method runs once", async () => {
    const ran: string[] = [];
    const env = await new TestCluster((_, { name }) => ({ run: () => ran.push(name) })).start();
    const restore = misroute(env.gateway, env.third);
    const call = env.k.run();
    await env.advance(500);
    assert(restore() > 1);
    await call;
    assertEquals(ran, [env.owner.name]);
  });

  it("two members that route to each other return 503 after 10 s and few tries", async () => {
    const env = await new TestCluster(() => ({})).start();
    const { gateway, third, nowMs } = env;
    const restores = [misroute(gateway, third), misroute(third, gateway)];
    for (
      const response of await Promise.all(
        [gateway, third].map((one) => one.get("k").fetch(request())),
      )
    ) {
      assertEquals(
        [response.status, await response.json()],
        [503, {
          reason: "noOwner",
          outcome: "not-done",
        }],
      );
    }
    assertEquals(Math.floor((env.nowMs - nowMs) / 1_000), 10);
    for (const restore of restores) assertLessOrEqual(restore(), 40);
  });

  it("100 objects move under 1,000 calls a second: none fails, waits long or overtakes", async () => {
    const env = await new TestCluster(({ storage }) => ({
      add: () => (storage.append(0), storage.size),
    }))
      .start();
    const keys = env.keysInSamePartition(100);
    const calls: Promise<unknown>[] = [];
    for (const index of range(400)) {
      if (index === 200) calls.push(env.move(env.third));
      const { nowMs } = env;
      calls.push(
        env.gateway.get(keys[index % 100]!).add().then((count) => {
          assertEquals(count, Math.floor(index / 100) + 1);
          assertLessOrEqual(env.nowMs - nowMs, 150);
        }),
      );
      await env.advance(1);
    }
    await Promise.all(calls);
    assertEquals(env.third.host.owner.pools.get("thing")!.live, 100);
  });

  it("the 1,001st fetch that waits for a partition is refused at once, and so are the 10,001st call and the 65th MiB", async () => {
    const env = await new TestCluster(() => ({ take(_: string) {} })).start();
    env.world.crash(env.owner.name);
    const { nowMs } = env;
    const objects = env.keysInSamePartition(11).map((key) => env.gateway.get(key));
    const calls = range(9_999).map((i) => objects[i % 11].take(i < 4 ? "x".repeat(15 << 20) : ""));
    await assertFails(env.k.take("x".repeat(4 << 20)), "overloaded", "not-done");
    calls.push(env.k.take(""), ...range(1_000).map(() => env.k.fetch(request())));
    await assertFails(env.k.take(""), "overloaded", "not-done");
    const { status, headers } = await env.k.fetch(request());
    assertEquals([status, headers.get("retry-after"), env.nowMs], [503, "1", nowMs]);
    await Promise.all(calls);
  });

  it("after a crash a GET is repeated within 5 s; a POST and a call say unknown", async () => {
    const env = await new TestCluster((_, { name, sleep }) => ({
      fetch: () => sleep(100).then(() => new Response(name)),
      hang: never,
    })).start();
    const [get, post] = [env.k.fetch(request()), env.k.fetch(request({ method: "POST" }))];
    const call = assertFails(env.k.hang(), "ownerLost", "unknown");
    await env.advance(50);
    const { nowMs } = env;
    env.world.crash(env.owner.name);
    await call;
    assertEquals(await (await post).json(), { reason: "ownerLost", outcome: "unknown" });
    assertNotEquals(await env.during((await get).text()), env.owner.name);
    assertEquals((await get).status, 200);
    assertLessOrEqual(env.nowMs - nowMs, 5_000);
  });

  it("holds calls back from an unreachable owner, so that they do not fail", async () => {
    const env = await new TestCluster(() => ({ run() {} })).start();
    await env.k.run();
    env.world.pause(env.owner.name, 30_000);
    const first = assertFails(env.k.run(), "ownerLost", "unknown");
    await env.advance(1_100);
    await Promise.all([first, env.k.run()]);
  });

  it("errors arrive with name and message; what cannot be encoded or called is refused", async () => {
    class Thing {
      echo = (...args: unknown[]) => args.map((one) => one ?? "none");
      fail(name: string) {
        throw Object.assign(new Error("no ☃"), { name });
      }
      weak = () => new WeakMap();
      stop() {}
      secret = 1;
    }
    const env = await new TestCluster(() => new Thing()).start();
    for (const thing of [env.k, await env.owner.get("k")]) {
      const value = { bytes: new Uint8Array([0, 255]), text: "\ud800☃", at: new Date(1), big: 1n };
      assertEquals(await thing.echo(undefined, value), ["none", value]);
      assertEquals((await assertRejects(() => thing.fail("Mine"), Error, "no ☃")).name, "Mine");
      await assertRejects(() => thing.fail("RangeError"), RangeError);
      await assertRejects(() => thing.weak(), TypeError, "WeakMap");
      for (const bad of [new WeakMap(), () => {}, NaN, Symbol()]) {
        await assertRejects(() => thing.echo({ bad }), TypeError, ".bad");
      }
      await assertFails(thing.echo("x".repeat(17 << 20)), "tooLarge", "not-done");
      for (
        const name of [
          "stop",
          "alarm",
          "open",
          "message",
          "close",
          "constructor",
          "__proto__",
          "secret",
          "absent",
        ]
      ) {
        await assertRejects(
          thing[name as "date"],
          TypeError,
          `Cannot call '${name}' of the object thing "k"`,
        );
      }
      assertEquals((await thing.fetch(request())).status, 501);
      await assertRejects(() => thing.fetch("/" as never), TypeError, "must be a Request");
    }
  });

  it("a move does not wait for a handler that calls its own partition, also by way of another", async () => {
    const env: TestCluster<{ relay(keys: string[]): Promise<string> }> = await new TestCluster((
      _,
      { name, sleep },
    ) => ({
      async relay([next, ...rest]: string[]): Promise<string> {
        await sleep(200);
        return next
          ? await env.members.find((one) => one.name === name)!.get(next).relay(rest)
          : name;
      },
    })).start();
    const far = range(50).map(String).find((key) => !env.owner.cluster.isLeader(key))!;
    const call = env.k.relay([far, ...env.keysInSamePartition(2)]);
    await env.advance(50);
    const { nowMs } = env;
    await env.move(env.third);
    assertEquals(await call, env.owner.name);
    assertLessOrEqual(env.nowMs - nowMs, 1_000);
  });

  it("a stalled reader blocks the writer; after a handoff a body streams for 10 s", async () => {
    let written = 0;
    const env = await new TestCluster(() => ({
      fetch: () =>
        new Response(
          new ReadableStream({ pull: (body) => (written++, body.enqueue(new Uint8Array(65_536))) }),
        ),
    }), { idleMs: 100 }).start();
    const reader = (await env.k.fetch(request())).body!.getReader();
    const read = async () => {
      for (const _ of range(20)) await reader.read();
    };
    await env.advance(11_000);
    assertLessOrEqual(written, 7);
    await env.move(env.third);
    await env.advance(9_000);
    await env.during(read());
    await env.advance(1_100);
    await assertFails(env.during(read()), "brokenOff", "unknown");
  });

  it("an upload that meets a move goes to the next owner, whole", async () => {
    const env = await new TestCluster(async (_, { name }) => {
      if (name === "m2") await never();
      return {
        fetch: async (request: Request) => Response.json((await request.arrayBuffer()).byteLength),
      };
    }).start();
    const upload = env.k.fetch(request({ method: "PUT", body: new Uint8Array(1_000_000) }));
    await env.advance(100);
    await env.move(env.third);
    assertEquals(await env.during((await upload).json()), 1_000_000);
    assertEquals(env.gateway.host.gateway.isBusy, false);
  });

  it("refuses wrong declarations and keys, and calls before the start and after the end", async () => {
    const cluster = new Cluster({ coordination: memory(), advertiseAddr: "" });
    const make = () => ({ one: () => 1 });
    const things = objects(cluster, "thing", make);
    assertThrows(() => objects(cluster, "thing", make), TypeError, "once");
    assertThrows(() => objects({} as never, "a", make), TypeError, "'cluster'");
    assertThrows(() => objects(cluster, "a", {} as never), TypeError, "'make'");
    for (const bad of [{ idle: 1 }, { idleMs: NaN }, { sockets: "keep" }, { storage: 0 }]) {
      assertThrows(() => objects(cluster, "a", make, bad as never), Error, `'${Object.keys(bad)}'`);
    }
    for (const key of [1, undefined, "\ud800", "x".repeat(1_025)]) {
      assertThrows(() => things.get(key as string), Error, "'key'");
    }
    await using loose = new Cluster({ coordination: gossip(), advertiseAddr: "127.0.0.1:1" });
    assertThrows(() => objects(loose, "a", make), ClusterError);
    await assertFails(things.get("").one(), "notRunning", "not-done");
    await cluster.start();
    assertEquals(await things.get("").one(), 1);
    await cluster.close();
    await assertRejects(() => things.get("").one(), StoppedError);
    assertEquals((await things.get("").fetch(request())).status, 503);
  });
});
