import {
  assert,
  assertEquals,
  assertLessOrEqual,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../cluster/mod.ts";
import { needs } from "../../tests/_needs.ts";
import { objects } from "../mod.ts";
import { assertFails, never, range, Team } from "./_harness.ts";
import { Client } from "../../sim/objects/client.ts";

describe("objects: life and limits", () => {
  it("O36 100 first calls run make once; if it throws all hear it, and it runs at most once a second", async () => {
    let made = 0;
    const team = await new Team(async (_, { sleep }) => {
      made++;
      await sleep(10);
      if (made === 1) throw new RangeError("not now");
      return { made: () => made };
    }).start();
    const fails = () => assertRejects(team.k.made, RangeError, "not now");
    await Promise.all(range(100).map(fails));
    await team.pass(900);
    await fails();
    await team.pass(400);
    assertEquals(new Set(await Promise.all(range(100).map(() => team.k.made()))), new Set([2]));
  });

  it("a make that hangs is given up after a minute; one that returns nothing fails", async () => {
    let made = 0;
    const team = await new Team<{ run(): void }>(() => made++ === 0 ? never() : undefined!)
      .start(1);
    await assertFails(team.k.run(), "notStarted", "not-done");
    await team.pass(50_000);
    await assertRejects(team.k.run, TypeError, "must return an object");
  });

  it("O37 what an object left behind cannot write, send or alarm, also while its successor lives", async () => {
    const left: (() => unknown)[] = [];
    const team = await new Team(({ storage, alarm }) => ({
      open: (socket) =>
        left.push(
          () => storage.set("a", 1),
          () => storage.clear(),
          () => alarm("a", new Date()),
          () => socket.send("a"),
          () => socket.close(),
          () => socket.data = 1,
        ),
      size: () => storage.size,
    }), { idleMs: 100 }).start(1);
    await new Client().connect(team.k);
    await team.pass(500);
    await team.k.size();
    assertEquals(left.map((act) => assertThrows(act, ClusterError).reason), Array(6).fill("gone"));
  });

  it("stop is told why, with the signal aborted, and what it stores is kept", async () => {
    const team = await new Team(({ storage, signal }, { sleep }) => ({
      stop: (why) => sleep(400).then(() => storage.append([why, signal.aborted])),
      stops: () => [...storage.entries()].map(([, value]) => value),
    }), { idleMs: 1_000 }).start();
    await team.k.stops();
    await team.pass(1_300); // it is stopping
    await team.k.stops();
    await team.move(team.third);
    await team.k.stops();
    await team.third.cluster.close();
    assertEquals(await team.k.stops(), [["idle", true], ["moving", true], ["closing", true]]);
  });

  it("O39 beyond 50,000 objects the longest idle goes; if none is idle a new key is refused", async () => {
    const stopped: string[] = [];
    const held = Promise.withResolvers<void>();
    const team = await new Team(({ key }) => ({
      run() {},
      hold: () => held.promise,
      stop: () => stopped.push(key),
    }), { storage: false }).start(1);
    const { get } = team.gate;
    for (const key of ["a", "b", "a", ...range(30).map(String)]) await get(key).run();
    const calls = range(49_999).map((index) => get(`${index}`).hold());
    await team.pass(1);
    assertEquals(stopped, ["b"]);
    calls.push(get("a").hold());
    await assertFails(get("c").run(), "overloaded", "not-done");
    held.resolve();
    await Promise.all(calls);
  });

  it("a hot key refuses its 1,001st call, and its neighbours none", async () => {
    const team = await new Team((_, { sleep }) => ({ run: () => sleep(100) })).start();
    await team.k.run();
    const calls = range(1_000).map(() => team.k.run());
    await assertFails(team.k.run(), "overloaded", "not-done");
    await Promise.all([...calls, team.gate.get(team.neighbours(1)[0]!).run()]);
  });

  it(
    "O41 metrics count objects, moves and the ten busiest kinds, and name keys only on request",
    needs("env", "sys", "read"),
    async () => {
      const team = await new Team(() => ({ run() {} })).start();
      const { cluster } = team.owner;
      const scrape = async () => await (await cluster.metricsRoutes().request("/metrics")).text();
      for (const index of range(12)) {
        const kind = objects(cluster, `kind${index}`, () => ({ run() {} }), {
          keysInMetrics: index === 3,
        });
        for (const _ of range(index + 1)) await kind.get("k").run();
      }
      const text = await scrape();
      for (
        const line of [
          "live 12",
          "waiting 0",
          "refused_writes_total 0",
          'events_total{kind="kind11"} 12',
        ]
      ) {
        assertStringIncludes(text, `clusterkit_objects_${line}\n`);
      }
      assertEquals(text.match(/objects_events_total\{/g)!.length, 10);
      assertEquals(text.match(/key_events\{.*/g), ['key_events{kind="kind3",key="k"} 4']);
      await team.move(team.third);
      assertStringIncludes(await scrape(), "objects_moves_total 1\n");
    },
  );

  it("O40 a thread that stands for 10 s costs the leaderships, not the membership", async () => {
    const team = await new Team((_, { sleep }) => ({ run: () => sleep(100) })).start();
    const call = assertFails(team.k.run(), "ownerLost", "unknown");
    await team.pass(50);
    team.world.pause(team.owner.name, 10_000);
    await Promise.all([call, team.pass(9_000)]);
    assert(team.gate.cluster.partitions.every(({ leader }) => leader!.name !== team.owner.name));
    assertEquals(team.gate.cluster.members.length, 3);
    await team.pass(3_000);
    await team.owner.get("k").run();
  });

  it("the last member stops its objects and closes at once, also with a socket open", async () => {
    const stops: string[] = [];
    const team = await new Team(() => ({ open() {}, stop: (why) => stops.push(why) })).start(1);
    const client = await new Client().connect(team.k);
    const { nowMs } = team;
    await team.gate.cluster.close();
    assertEquals([stops, client.closedWith?.[0]], [["closing"], 1012]);
    assertLessOrEqual(team.nowMs - nowMs, 200);
  });

  it("O45 a stop or a handler that hangs is left behind after 5 s; the others still stop", async () => {
    const signals: AbortSignal[] = [];
    const team = await new Team(({ key, signal, storage }) => {
      signals.push(signal);
      return {
        stop: () => key === "k" ? never() : storage.append(0),
        size: () => storage.size,
        hang: never,
      };
    }).start();
    const [hanging, healthy] = team.neighbours(2).map(team.gate.get);
    const call = assertFails(hanging!.hang(), "ownerLost", "unknown");
    await Promise.all([team.k.size(), healthy!.size()]);
    const { nowMs } = team;
    await Promise.all([team.move(team.third), call]);
    assertLessOrEqual(Math.abs(team.nowMs - nowMs - 5_100), 100);
    assert(signals.every(({ aborted }) => aborted));
    assertEquals(await healthy!.size(), 1);
    assertStringIncludes(team.warnings.join(), "did not stop within 5 s");
  });
});
