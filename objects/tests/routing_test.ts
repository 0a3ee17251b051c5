import {
  assert,
  assertEquals,
  assertLessOrEqual,
  assertNotEquals,
  assertRejects,
  assertThrows,
} from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, ClusterError, gossip, memory } from "../../cluster/mod.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { objects } from "../mod.ts";
import { assertFails, type Member, never, range, Team } from "./_harness.ts";

const request = (init?: RequestInit) => new Request("http://localhost/", init);

/** Has a member's gate take another member for the owner of everything, until what is returned is called. */
function mislead({ host: { gate } }: Member<object>, to: Member<object>): () => number {
  const { ownerOf } = gate;
  let tries = 0;
  gate.ownerOf = (leader) => {
    tries++;
    return ownerOf.call(gate, { ...leader, member: to.runtime.strategy.member });
  };
  return () => {
    gate.ownerOf = ownerOf;
    return tries;
  };
}

describe("objects: routing", () => {
  it("O1 each of 1,000 keys is answered by one member, whichever is asked", async () => {
    let made = 0;
    const team = await new Team((_, { name }) => (made++, { where: () => name })).start();
    const keys = range(1_000).map(String);
    const leaders = keys.map((key) => team.gate.cluster.leader(key)!.name);
    for (const member of team.members) {
      assertEquals(await Promise.all(keys.map((key) => member.get(key).where())), leaders);
    }
    assertEquals(made, 1_000);
    assert(new Set(leaders).size > 1);
  });

  it("O6 a gate with an old table reaches the owner, and the method runs once", async () => {
    const ran: string[] = [];
    const team = await new Team((_, { name }) => ({ run: () => ran.push(name) })).start();
    const mend = mislead(team.gate, team.third);
    const call = team.k.run();
    await team.pass(500);
    assert(mend() > 1);
    await call;
    assertEquals(ran, [team.owner.name]);
  });

  it("O7 two members that take each other for the owner answer 503 after 10 s and few tries", async () => {
    const team = await new Team(() => ({})).start();
    const { gate, third, nowMs } = team;
    const mends = [mislead(gate, third), mislead(third, gate)];
    for (
      const response of await Promise.all([gate, third].map((one) => one.get("k").fetch(request())))
    ) {
      assertEquals([response.status, await response.json()], [503, {
        reason: "noOwner",
        outcome: "not-done",
      }]);
    }
    assertEquals(Math.floor((team.nowMs - nowMs) / 1_000), 10);
    for (const mend of mends) assertLessOrEqual(mend(), 40);
  });

  it("O8 100 objects move under 1,000 calls a second: none fails, waits long or overtakes", async () => {
    const team = await new Team(({ storage }) => ({ add: () => (storage.append(0), storage.size) }))
      .start();
    const keys = team.neighbours(100);
    const calls: Promise<unknown>[] = [];
    for (const index of range(400)) {
      if (index === 200) calls.push(team.move(team.third));
      const { nowMs } = team;
      calls.push(
        team.gate.get(keys[index % 100]!).add().then((count) => {
          assertEquals(count, Math.floor(index / 100) + 1);
          assertLessOrEqual(team.nowMs - nowMs, 150);
        }),
      );
      await team.pass(1);
    }
    await Promise.all(calls);
    assertEquals(team.third.host.owner.populations.get("thing")!.live, 100);
  });

  it("O9 the 1,001st request that waits for a partition is refused at once, and so is the 17th MiB", async () => {
    const team = await new Team(() => ({ take(_: string) {} })).start();
    team.world.crash(team.owner.name);
    const { nowMs } = team;
    const calls = range(999).map(() => team.k.take("x".repeat(16_000)));
    await assertFails(team.k.take("x".repeat(1 << 20)), "overloaded", "not-done");
    calls.push(team.k.take(""));
    const { status, headers } = await team.k.fetch(request());
    assertEquals([status, headers.get("retry-after"), team.nowMs], [503, "1", nowMs]);
    await Promise.all(calls);
  });

  it("O10 O46 O60 after a crash a GET is repeated within 5 s; a POST and a call say unknown", async () => {
    const team = await new Team((_, { name, sleep }) => ({
      fetch: () => sleep(100).then(() => new Response(name)),
      hang: never,
    })).start();
    const [get, post] = [team.k.fetch(request()), team.k.fetch(request({ method: "POST" }))];
    const call = assertFails(team.k.hang(), "ownerLost", "unknown");
    await team.pass(50);
    const { nowMs } = team;
    team.world.crash(team.owner.name);
    await call;
    assertEquals(await (await post).json(), { reason: "ownerLost", outcome: "unknown" });
    assertNotEquals(await team.during((await get).text()), team.owner.name);
    assertEquals((await get).status, 200);
    assertLessOrEqual(team.nowMs - nowMs, 5_000);
  });

  it("holds calls back from an owner that has fallen silent, so that they do not fail", async () => {
    const team = await new Team(() => ({ run() {} })).start();
    await team.k.run();
    team.world.pause(team.owner.name, 30_000);
    const first = assertFails(team.k.run(), "ownerLost", "unknown");
    await team.pass(1_100);
    await Promise.all([first, team.k.run()]);
  });

  it("O12 errors arrive with name and message; what cannot travel or be called is refused", async () => {
    class Thing {
      echo = (...args: unknown[]) => args.map((one) => one ?? "none");
      fail(name: string) {
        throw Object.assign(new Error("no ☃"), { name });
      }
      date = () => new Date();
      stop() {}
      secret = 1;
    }
    const team = await new Team(() => new Thing()).start();
    for (const thing of [team.k, await team.owner.get("k")]) {
      const value = { bytes: new Uint8Array([0, 255]), text: "\ud800☃" };
      assertEquals(await thing.echo(undefined, value), ["none", value]);
      assertEquals((await assertRejects(() => thing.fail("Mine"), Error, "no ☃")).name, "Mine");
      await assertRejects(() => thing.fail("RangeError"), RangeError);
      await assertRejects(() => thing.date(), TypeError, "Date");
      for (const bad of [new Map(), () => {}, NaN, 1n]) {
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
    const team: Team<{ relay(keys: string[]): Promise<string> }> = await new Team((
      _,
      { name, sleep },
    ) => ({
      async relay([next, ...rest]: string[]): Promise<string> {
        await sleep(200);
        return next
          ? await team.members.find((one) => one.name === name)!.get(next).relay(rest)
          : name;
      },
    })).start();
    const far = range(50).map(String).find((key) => !team.owner.cluster.isLeader(key))!;
    const call = team.k.relay([far, ...team.neighbours(2)]);
    await team.pass(50);
    const { nowMs } = team;
    await team.move(team.third);
    assertEquals(await call, team.owner.name);
    assertLessOrEqual(team.nowMs - nowMs, 1_000);
  });

  it("O4 a reader that stops, stops the writer; after a move a body flows for 10 s", async () => {
    let written = 0;
    const team = await new Team(() => ({
      fetch: () =>
        new Response(
          new ReadableStream({ pull: (body) => (written++, body.enqueue(new Uint8Array(65_536))) }),
        ),
    }), { idleMs: 100 }).start();
    const reader = (await team.k.fetch(request())).body!.getReader();
    const read = async () => {
      for (const _ of range(20)) await reader.read();
    };
    await team.pass(11_000);
    assertLessOrEqual(written, 7);
    await team.move(team.third);
    await team.pass(9_000);
    await team.during(read());
    await team.pass(1_100);
    await assertFails(team.during(read()), "brokenOff", "unknown");
  });

  it("an upload that meets a move goes to the next owner, whole", async () => {
    const team = await new Team(async (_, { name }) => {
      if (name === "m2") await never();
      return {
        fetch: async (request: Request) => Response.json((await request.arrayBuffer()).byteLength),
      };
    }).start();
    const upload = team.k.fetch(request({ method: "PUT", body: new Uint8Array(1_000_000) }));
    await team.pass(100);
    await team.move(team.third);
    assertEquals(await team.during((await upload).json()), 1_000_000);
    assertEquals(team.gate.host.gate.isBusy, false);
  });

  it("a kind that the owner lacks waits for it, and fails after 10 s", async () => {
    const team = await new Team(() => ({})).start();
    const declare = ({ cluster }: Member<object>) =>
      objects(cluster, "new", () => ({ one: () => 1 }));
    const k = declare(team.gate).get("k");
    await assertFails(k.one(), "unknownKind", "not-done");
    const call = k.one();
    await team.pass(1_000);
    declare(team.owner);
    assertEquals(await call, 1);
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
