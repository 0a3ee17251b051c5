// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, ClusterError, type ClusterOptions, type HookEvent, memory } from "../mod.ts";
import { runtimeOf } from "./wal/_harness.ts";

const store = (member: Cluster) => member.store<number>("numbers");
const nearest = (member: Cluster) => store(member).get("key", { from: "nearest" });
const entries = (member: Cluster, led = false) => Array.fromAsync(store(member).entries({ led }));
const nowMs = (member: Cluster) => runtimeOf(member).clock.now();
const replicaOn = (member: Cluster) => runtimeOf(member).persistence.replicas.get(0)?.replica;
const inSync = (member: Cluster) => member.replicas("key").map(({ name }) => name).toSorted();

/** Makes a member of weight 0 a replica, and lets no time pass. */
function giveShare(member: Cluster) {
  void runtimeOf(member).propose({
    type: "update",
    name: member.self.name,
    profile: { weight: 1 },
  });
}

/** One partition, led by `a`, in which `key` is 1. */
async function clusterOf(names: string, options: Partial<ClusterOptions> = {}) {
  const world = memory();
  const join = (name: string, more: Partial<ClusterOptions> = {}) =>
    Cluster.join({ name, coordination: world, partitions: 1, ...options, ...more });
  const members = [];
  for (const name of names) members.push(await join(name));
  const [a, b, c] = members as [Cluster, Cluster, Cluster];
  await world.advance(3_000);
  await store(a).set("key", 1);
  await world.advance(1_000);
  assert(a.isLeader("key"));
  return { world, join, a, b, c };
}

describe("store reads", () => {
  it("a deposed leader serves no stale value, even before its timers fire", async () => {
    const { world, a, b } = await clusterOf("abc");
    world.pause("a", 15_000);
    await store(b).set("key", 2);
    assertEquals(await entries(a, true), []);
    assertEquals(await store(a).get("key"), 2);
  });

  it("a new leader serves a write whose commit it had not heard of", async () => {
    const { world, a, b } = await clusterOf("abc");
    await store(a).set("key", 2);
    world.crash("a");
    assertEquals(await store(b).get("key"), 2);
  });

  it("nearest reads an in-sync replica without the leader", async () => {
    const { world, b } = await clusterOf("ab");
    world.split(["a"], ["b"]);
    assertEquals(await nearest(b), 1);
  });

  it("nearest and entries() do not read a replica during its snapshot transfer", async () => {
    const { world, join } = await clusterOf("ab");
    const c = await join("c", { weight: 0 });
    giveShare(c);
    for (let step = 0; step < 100_000 && !replicaOn(c); step++) await world.advance(0.2);
    assertEquals(replicaOn(c)?.isComplete, false);
    assertEquals(await Promise.all([entries(c), nearest(c)]), [[], 1]);
  });

  it("entries() yields one store, and with led only on the leader", async () => {
    const { world, a, b } = await clusterOf("ab");
    await a.store("numbers2").set("other", 2);
    await world.advance(1_000);
    assertEquals(await entries(b), [["key", 1]]);
    assertEquals([await entries(a, true), await entries(b, true)], [[["key", 1]], []]);
  });

  it("entries({ led: true }) skips the rest of a partition whose leadership has moved", async () => {
    const { a } = await clusterOf("ab");
    await store(a).set("other", 2);
    const iterator = store(a).entries({ led: true });
    assertEquals((await iterator.next()).done, false);
    await a.transferLeadership("key", "b");
    assertEquals(await Array.fromAsync(iterator), []);
  });
});

describe("store writes", () => {
  for (const slow of ["b", "c"] as const) {
    it(`resolve only when every in-sync replica has them, also a slow ${slow}`, async () => {
      const { world, a, [slow]: follower } = await clusterOf("abc");
      world.pause(slow, 500);
      await store(a).set("key", 2);
      assertEquals(replicaOn(follower)!.log.lastIndex, replicaOn(a)!.log.lastIndex);
    });
  }

  it('with confirm: "leader" resolve before replication, and are visible after it', async () => {
    const { world, a, b, c } = await clusterOf("abc");
    world.pause("b", 500);
    await store(a).set("key", 2, { confirm: "leader" });
    assertEquals([await store(c).get("key"), await store(a).get("key")], [1, 2]);
    await world.advance(2_000);
    assertEquals([await store(a).get("key"), await nearest(b)], [2, 2]);
  });

  it("go on without an unreachable replica after about a lease, and it catches up", async () => {
    const { world, a, c } = await clusterOf("abc");
    world.pause("c", 8_000);
    const startMs = nowMs(a);
    await store(a).set("key", 2);
    assertEquals([Math.round((nowMs(a) - startMs) / 2_500), inSync(a)], [1, ["a", "b"]]);
    await world.advance(10_000);
    assertEquals([await entries(c), inSync(a)], [[["key", 2]], ["a", "b", "c"]]);
  });

  it("wait while fewer than minReplicas replicas respond", async () => {
    const { world, a, c } = await clusterOf("abc", { minReplicas: 3 });
    world.pause("c", 8_000);
    await store(a).set("key", 2);
    assertEquals(replicaOn(c)!.log.lastIndex, replicaOn(a)!.log.lastIndex);
  });

  it("wait for the replacement of a lost replica when minReplicas needs it", async () => {
    const partitionAssigned = ({ cluster }: HookEvent) =>
      new Promise<void>((done) => runtimeOf(cluster).clock.setTimer(500, done));
    const { world, join, a } = await clusterOf("ab", { hooks: { partitionAssigned } });
    world.crash("b");
    await join("b");
    await store(a).set("key", 2);
    assertEquals(inSync(a), ["a", "b"]);
  });

  it("fail as not-done after 30 s without a leader, and never take effect", async () => {
    const { world, a } = await clusterOf("abc");
    world.split(["a"], ["b", "c"]);
    await world.advance(3_000);
    const startMs = nowMs(a);
    const { outcome } = await assertRejects(() => store(a).set("key", 2), ClusterError);
    assertEquals([outcome, Math.round((nowMs(a) - startMs) / 1_000)], ["not-done", 30]);
    world.split();
    assertEquals(await store(a).get("key"), 1);
  });

  it("are not acknowledged by a leader that is deposed before it replicates them", async () => {
    const { world, a, b } = await clusterOf("abc");
    world.split(["a"], ["b", "c"]);
    const { outcome } = await assertRejects(() => store(a).set("key", 2), ClusterError);
    assertEquals([outcome, await store(b).get("key")], ["unknown", 1]);
  });

  it("with one id happen once: concurrently, on a new replica, and minutes later", async () => {
    const { world, join, a, b } = await clusterOf("ab");
    const last = replicaOn(a)!.log.lastIndex;
    await Promise.all([a, b].map((member) => store(member).update("key", () => 2, { id: "once" })));
    assertEquals(replicaOn(a)!.log.lastIndex, last + 1);
    const c = await join("c");
    await a.close();
    await b.close();
    await world.advance(280_000);
    await store(c).set("key", 3);
    assertEquals(await store(c).update("key", () => 4, { id: "once" }), 2);
    assertEquals(await store(c).get("key"), 3);
  });

  it("of a leaderElected hook come before the next leader begins", async () => {
    const seen: unknown[] = [];
    const leaderElected = async ({ cluster, signal }: HookEvent) => {
      if (cluster.self.name === "b") return void seen.push(await store(cluster).get("key"));
      const { clock } = runtimeOf(cluster);
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      await new Promise<void>((resolve) => clock.setTimer(500, resolve));
      await store(cluster).set("key", 2);
      seen.push(await store(cluster).set("key", 3, { signal }).catch(() => "aborted"));
    };
    const { world, a } = await clusterOf("ab", { hooks: { leaderElected } });
    await a.transferLeadership("key", "b");
    await world.advance(1_000);
    assertEquals(seen, ["aborted", 2]);
  });

  it("accept keys, names, ids and values exactly up to their limits", async () => {
    const { a } = await clusterOf("a");
    const x = (length: number) => "x".repeat(length);
    const longest = a.store(x(200));
    await longest.set(x(4_096), x(2 ** 23 + 30), { id: x(200) });
    await longest.set("bytes", new Uint8Array(767 * 1024));
    assertThrows(() => a.store(x(201)), TypeError);
    await assertRejects(() => longest.set(x(4_097), 1), TypeError);
    await assertRejects(() => longest.set("key", 1, { id: x(201) }), TypeError);
    await assertRejects(() => longest.set("key", x(2 ** 23 + 31)), ClusterError);
  });
});

describe("a partition that loses all in-sync replicas", () => {
  /** Further members without data keep the majority. */
  async function withVoters(names: string, voters: string) {
    const made = await clusterOf(names, { minReplicas: 1, evictAfterMs: 20_000 });
    let voter!: Cluster;
    for (const name of voters) voter = await made.join(name, { weight: 0 });
    await made.world.advance(5_000);
    const lost: number[] = [];
    voter.addEventListener("partitionLost", ({ detail }) => lost.push(detail.partition));
    return { ...made, voter, lost };
  }

  for (const [older, newer] of [["b", "c"], ["c", "b"]] as const) {
    it(`waits for all members, and goes on from the newest replica, ${newer}`, async () => {
      const { world, join, a, voter, lost } = await withVoters("abc", "de");
      world.split(["a", newer, "d", "e"]);
      await store(a).set("key", 2);
      world.split(["a", "d", "e"]);
      await store(a).set("key", 3);
      world.crash("a");
      world.split();
      world.pause(newer, 12_000);
      await join("a");
      assertEquals([await store(voter).get("key"), lost], [2, [0]], `${older} has 1`);
    });
  }

  it("starts empty if no replica is left, and reports the loss", async () => {
    const { world, join, voter, lost } = await withVoters("a", "bc");
    world.crash("a");
    await join("a");
    assertEquals([await store(voter).get("key"), lost], [undefined, [0]]);
  });
});

describe("the minimum of in-sync replicas", () => {
  it("drops when a member is drained before it has received its replicas", async () => {
    const { world, join, a } = await clusterOf("ab");
    await join("c", { weight: 0 });
    await world.advance(5_000);
    world.crash("b");
    await join("b", { weight: 0 });
    await world.advance(5_000);
    assertEquals(a.health.status, "critical");
    await a.drain("b");
    await store(a).set("key", 2);
    assertEquals(a.health.status, "healthy");
  });
});

describe("a snapshot transfer from a member whose writes it delays", () => {
  for (
    const [behaviour, event] of [
      ["yields to writes", "none"],
      ["runs at full speed when writes depend on it", "crash"],
      ["runs at full speed when a member waits to leave", "leave"],
    ] as const
  ) {
    it(behaviour, async () => {
      const { world, join, a } = await clusterOf("ab");
      const c = await join("c", { weight: 0 });
      await Promise.all(
        Array.from({ length: 80 }, (_, i) => a.store("large").set(`${i}`, "x".repeat(4_000))),
      );
      runtimeOf(a).data.writeDelay.isExcessive = () => true;
      const write =
        () => (void store(a).set("key", 1).catch(() => {}),
          runtimeOf(a).clock.setTimer(200, write));
      write();
      await world.advance(3_000);
      if (event === "crash") world.crash("b");
      if (event === "leave") {
        const { strategy } = runtimeOf(await join("d", { weight: 0 }));
        void strategy.propose({ type: "leave", member: strategy.member, returns: false });
      }
      await world.advance(5_000);
      giveShare(c);
      const receivedBytes = () => replicaOn(c)?.pinnedBytes ?? 0;
      for (let step = 0; step < 100_000 && receivedBytes() < 10_000; step++) {
        await world.advance(0.2);
      }
      assert(receivedBytes() > 0);
      assertEquals(receivedBytes() < 100_000, event === "none");
    });
  }
});

describe("a rolling restart", () => {
  it("loses nothing, even with one replica and no persistence", async () => {
    const { world, join, a, b } = await clusterOf("ab", { replicas: 1 });
    for (const member of [a, b]) {
      const { name } = member.self;
      await member.close();
      const restarted = await join(name);
      await world.advance(5_000);
      assertEquals([restarted.health.ready, await store(restarted).get("key")], [true, 1]);
    }
  });
});
