// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./cluster.ts";
import { ClusterError } from "./coordination/errors.ts";
import { memory, type MemoryCoordination } from "./coordination/memory/memory.ts";
import { md5 } from "../shard/hash/md5.ts";
import { fnv1a, xxh64 } from "../shard/mod.ts";
import type { ClusterOptions } from "./options.ts";

const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Members of one cluster that have settled. */
async function cluster(
  names: readonly string[],
  options: Partial<ClusterOptions> = {},
): Promise<{ readonly coordination: MemoryCoordination; readonly members: readonly Cluster[] }> {
  const coordination = memory();
  const members = await Promise.all(
    names.map((name) => Cluster.join({ name, coordination, logger: silent, ...options })),
  );
  await coordination.advance(5_000);
  return { coordination, members };
}

const namesOf = (members: Cluster["members"]) => members.map(({ name }) => name);
const led = (one: Cluster) => one.partitions.filter(({ leader }) => leader?.self).length;

describe("Cluster", () => {
  it("one member alone leads everything at once", async () => {
    const { members: [a] } = await cluster(["a"]);
    assertEquals([namesOf(a!.members), led(a!), a!.health.status], [["a"], 64, "healthy"]);
    assert(a!.isLeader("user:42") && a!.isReplica("user:42"));
    assertEquals(a!.leader("user:42")!.self, true);
    await a!.close();
  });

  it("all members see the same members, leaders and replicas, spread evenly", async () => {
    const { members } = await cluster(["a", "b", "c", "d"]);
    for (const one of members) {
      assertEquals(namesOf(one.members), ["a", "b", "c", "d"]);
      assertEquals(
        [led(one), one.health],
        [16, {
          status: "healthy",
          ready: true,
          reasons: [],
          failureTolerance: 1,
        }],
      );
      assertEquals(namesOf(one.replicas("user:42")), namesOf(members[0]!.replicas("user:42")));
      assertEquals(one.version, members[0]!.version);
    }
    assertEquals(members.filter((one) => one.isLeader("user:42")).length, 1);
  });

  it("leaders fail over within two leases of a crash, and the member is later evicted", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c"], {
      evictAfterMs: 10_000,
    });
    const events: string[] = [];
    for (const type of ["down", "leave"] as const) {
      b!.addEventListener(type, ({ detail }) => events.push(`${type} ${detail.member.name}`));
    }
    coordination.crash("a");
    await coordination.advance(5_000);
    assertEquals(led(b!) + led(c!), 64);
    assertEquals([b!.health.status, events], ["degraded", ["down a"]]);
    await coordination.advance(12_000);
    assertEquals([namesOf(c!.members), events], [["b", "c"], ["down a", "leave a"]]);
    assertEquals(a!.self.name, "a");
  });

  it("close() does not wait for a crashed member to take its replicas", async () => {
    const { coordination, members: [a, , c] } = await cluster(["a", "b", "c", "d"]);
    const keys = Array.from({ length: 200 }, (_, key) => String(key));
    await Promise.all(keys.map((key) => a!.store("s").set(key, key)));
    coordination.crash("d");
    await coordination.advance(6_000);
    let isClosed = false;
    void c!.close().then(() => isClosed = true);
    await coordination.advance(5_000);
    assert(isClosed);
    assertEquals(await Promise.all(keys.map((key) => a!.store("s").get(key))), keys);
  });

  it("close() hands off all partitions immediately", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c"]);
    const reasons: string[] = [];
    b!.addEventListener("leave", ({ detail }) => reasons.push(detail.reason));
    await a!.close();
    await coordination.advance(10); // b may hear of it a moment later
    assertEquals([led(b!) + led(c!), namesOf(b!.members), reasons], [64, ["b", "c"], ["left"]]);
    assertThrows(() => a!.watch(), Error, "stopped");
    await a!.close(); // once more does nothing
  });

  it("an isolated member stops leading before another member takes over", async () => {
    const { coordination, members } = await cluster(["a", "b", "c"]);
    coordination.split(["a"], ["b", "c"]);
    for (let step = 0; step < 100; step++) {
      await coordination.advance(100);
      for (let partition = 0; partition < 64; partition++) {
        const leaders = members.filter((one) => one.isLeader(one.partitions[partition]!.id));
        assertLessOrEqual(leaders.length, 1);
      }
    }
    assertEquals(
      [led(members[1]!) + led(members[2]!), members[0]!.health.status],
      [64, "critical"],
    );
    coordination.split();
    await coordination.advance(10_000);
    assertEquals(members[0]!.health.status, "healthy");
  });

  it("a member that comes back after a crash is up, and says how long it was away", async () => {
    const { coordination, members: [a] } = await cluster(["a", "b", "c"]);
    const away: number[] = [];
    a!.addEventListener("up", ({ detail }) => away.push(detail.offlineMs));
    coordination.crash("c");
    await coordination.advance(20_000);
    await Cluster.join({ name: "c", coordination, logger: silent });
    assertEquals([away.length, Math.round(away[0]! / 5_000)], [1, 4]);
  });

  it("the sole survivor of a lost majority leads with new tokens", async () => {
    const { coordination, members: [a] } = await cluster(["a", "b", "c"], { partitions: 8 });
    const tokens = () => a!.partitions.map(({ id }) => a!.leadership(id)?.token ?? 0);
    const before = Math.max(...tokens());
    coordination.crash("b");
    coordination.crash("c");
    await coordination.advance(30_000);
    assertEquals(led(a!), 8);
    assert(tokens().every((token) => token > before), `${tokens()} after ${before}`);
  });

  it("drains, removes, transfers and pauses", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c", "d"]);
    const { leader, replicas } = a!.partitions[0]!;
    const other = replicas.find((one) => one !== leader)!;
    await a!.transferLeadership(a!.partitions[0]!.id, other.name);
    await coordination.advance(10); // b hears of it a moment later
    assertEquals(b!.partitions[0]!.leader!.name, other.name);
    const outsider = a!.members.find((one) => !replicas.includes(one))!;
    const refused = await assertRejects(
      () => a!.transferLeadership(a!.partitions[0]!.id, outsider.name),
      ClusterError,
    );
    assertEquals(refused.reason, "notReplica");

    await b!.drain("d");
    assert(a!.partitions.every((one) => !namesOf(one.replicas).includes("d")));
    assertEquals((await assertRejects(() => a!.remove("d"), ClusterError)).reason, "alive");
    coordination.crash("d");
    await coordination.advance(5_000);
    await a!.remove("d");
    await coordination.advance(10);
    assertEquals(namesOf(c!.members), ["a", "b", "c"]);
    assertEquals((await assertRejects(() => a!.remove("d"), ClusterError)).reason, "gone");

    await a!.pauseRebalancing(60_000);
    await Cluster.join({ name: "e", coordination, logger: silent });
    await coordination.advance(10_000);
    const { moves } = await a!.rebalance({ dryRun: true });
    assert(moves.length > 0 && moves.every(({ to }) => to.name === "e"));
    assert(a!.partitions.every((one) => !namesOf(one.replicas).includes("e")));
    assertEquals((await a!.rebalance()).moves.length, moves.length);
    assert(a!.partitions.some((one) => namesOf(one.replicas).includes("e")));
  });

  for (const second of ["another replica", "the old leader"]) {
    it(`finishes a pending handoff before a transfer to ${second}`, async () => {
      const drained = Promise.withResolvers<void>();
      let isDraining = false;
      const leaderElected = async ({ signal }: { signal: AbortSignal }) => {
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        if (isDraining) await drained.promise;
      };
      const { coordination, members: [a, b] } = await cluster(["a", "b", "c"], {
        hooks: { leaderElected },
      });
      const [old, first, other] = namesOf(a!.replicas("key"));
      const last = second === "the old leader" ? old! : other!;
      const leaders: string[] = [];
      const transfer = async (caller: Cluster, to: string) => {
        await caller.transferLeadership("key", to);
        leaders.push(caller.leader("key")!.name);
      };
      isDraining = true;
      const calls = [transfer(a!, first!)];
      await coordination.advance(10);
      const { version } = a!;
      calls.push(transfer(b!, last));
      await coordination.advance(100);
      assertEquals(leaders, []);
      assertEquals(a!.version, version, "the second transfer commits nothing while it waits");
      drained.resolve();
      await Promise.all(calls);
      await coordination.advance(10_000);
      assertEquals(leaders, [first, last]);
      assertEquals(a!.leader("key")!.name, last);
    });
  }

  it("advertises its attributes and their updates", async () => {
    const { coordination, members: [a, b] } = await cluster(["a", "b"], {
      services: { http: ":3000", grpc: "10.9.9.9:9000" },
      metadata: { gpu: "yes" },
      zone: "one",
    });
    const host = a!.self.addr.split(":")[0];
    const seen = () => b!.members.find(({ name }) => name === "a")!;
    assertEquals(seen().services, { http: `${host}:3000`, grpc: "10.9.9.9:9000" });
    await a!.updateSelf({ metadata: { gpu: "busy" } });
    await coordination.advance(1_000);
    assertEquals([seen().metadata, seen().zone], [{ gpu: "busy" }, "one"]);
  });

  it("takes the exported hashes like their names, and no other of the same name", async () => {
    for (const hash of [xxh64, md5]) {
      const options = { coordination: memory(), logger: silent };
      await using a = await Cluster.join({ ...options, name: "a", hash });
      await using b = await Cluster.join({ ...options, name: "b", hash: hash.name });
      assertEquals([a.config.hash, b.members.length], [hash.name, 2]);
      for (const other of [fnv1a, { ...fnv1a, name: hash.name }, { name: hash.name }, null]) {
        await assertRejects(() => Cluster.join({ ...options, hash: other }), TypeError, "'hash'");
      }
    }
  });

  it("rejects a name in use, another partition count and another secret, without side effects", async () => {
    const { coordination, members: [a] } = await cluster(["a", "b"], { secret: "one" });
    const version = a!.version;
    const join = (options: Partial<ClusterOptions>) =>
      assertRejects(
        () => Cluster.join({ coordination, logger: silent, secret: "one", ...options }),
        ClusterError,
      );
    assertEquals((await join({ name: "c", partitions: 7 })).reason, "otherSettings");
    assertEquals((await join({ name: "c", hash: "md5" })).reason, "otherSettings");
    assertEquals((await join({ name: "c", secret: "two" })).reason, "otherSecret");
    assertEquals((await join({ name: "b" })).reason, "nameTaken");
    await coordination.advance(10_000);
    assertEquals([a!.version, namesOf(a!.members)], [version, ["a", "b"]]);
  });

  it("settings reach every member, and no increment is lost", async () => {
    const { coordination, members } = await cluster(["a", "b", "c"]);
    const [a, b] = members as [Cluster, Cluster];
    await a.setting<object>("flags").set({ new: true, key: Uint8Array.of(1, 2) });
    assertEquals(
      [a.setting("flags").value, a.settings],
      [{ new: true, key: Uint8Array.of(1, 2) }, ["flags"]],
    );
    const counts = members.map((one) => one.setting<number>("count"));
    await Promise.all(
      counts.flatMap((count) =>
        Array.from({ length: 20 }, () => count.update((old = 0) => old + 1))
      ),
    );
    await coordination.advance(10);
    assertEquals(counts.map(({ value }) => value), [60, 60, 60]);
    const seen: unknown[] = [];
    const watching = (async () => {
      for await (const value of b.setting("flags").watch()) {
        seen.push(value);
        if (value === undefined) return;
      }
    })();
    await a.setting("flags").set(undefined);
    await coordination.advance(10);
    await watching;
    assertEquals([seen.length, seen.at(-1), b.settings], [2, undefined, ["count"]]);
    const tooLarge = await assertRejects(
      () => a.setting("text").set("x".repeat(1_100_000)),
      ClusterError,
    );
    assertEquals(tooLarge.reason, "tooLarge");
    const error = await assertRejects(
      () => a.setting("url").set({ at: [new URL("http://localhost/")] }),
      TypeError,
    );
    assert((error as Error).message.includes("the value.at[0] is a URL"), String(error));
  });

  it("watch() gives the latest view, and ends with the member", async () => {
    const { coordination, members: [a] } = await cluster(["a"]);
    const views: number[] = [];
    const watching = (async () => {
      for await (const { members } of a!.watch()) views.push(members.length);
    })();
    await Cluster.join({ name: "b", coordination, logger: silent });
    await coordination.advance(1_000);
    await a!.close();
    await watching;
    assertEquals([views[0], views.includes(2)], [1, true]);
  });
});
