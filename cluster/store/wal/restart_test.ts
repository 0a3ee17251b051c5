// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { nameOf } from "../../coordination/core/state.ts";
import { Cluster, ClusterError, type ClusterOptions, raft } from "../../mod.ts";
import { runtimeOf, withDisks } from "./_harness.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key-${i}`);
const NAMES = ["a", "b", "c"];
const write = (to: Cluster, value: number) =>
  Promise.all(KEYS.map((key) => to.store("numbers").set(key, value)));
const read = async (of: Cluster, from: "leader" | "nearest" = "leader") => [
  ...new Set(await Promise.all(KEYS.map((key) => of.store("numbers").get(key, { from })))),
];

async function threeMembers(options: Partial<ClusterOptions> = {}) {
  const setup = withDisks(options);
  const [a, b, c] = [await setup.join("a"), await setup.join("b"), await setup.join("c")];
  await setup.world.advance(5_000);
  await write(a, 1);
  return { ...setup, a, b, c };
}

describe("stores on disks", () => {
  for (const hooks of [{}, { partitionAssigned() {} }]) {
    it(`survive a power failure of all members, with ${Object.keys(hooks).length} hooks`, async () => {
      const { world, join, a } = await threeMembers({ hooks });
      const add = (to: Cluster) =>
        to.store<number>("n").update("n", (old = 0) => old + 1, { id: "1" });
      await add(a);
      for (const name of NAMES) world.crash(name);
      const [again] = await Promise.all(NAMES.map((name) => join(name)));
      assertEquals([await read(again!), await add(again!)], [[1], 1]);
    });
  }

  for (const role of ["leader", "follower"]) {
    it(`a write is not acknowledged before the ${role} has synced it`, async () => {
      const { world, a, b, c } = await threeMembers({ partitions: 1 });
      const member = [a, b, c].find((one) => one.isLeader("") === (role === "leader"))!;
      await world.advance(1_000);
      const { persistence, clock } = runtimeOf(member);
      let isSynced = false;
      persistence.replicas.journal!.afterSync = (listener) =>
        clock.setTimer(500, () => (isSynced = true, listener()));
      await write(a, 2);
      assert(isSynced);
    });
  }

  it("close() keeps a member's replicas, and leave() hands them off", async () => {
    const { world, join, a, c } = await threeMembers({ replicas: 1 });
    const held = () =>
      runtimeOf(a).state.partitions.filter(({ inSync }) => nameOf(inSync[0]!.member) === "c")
        .length;
    await c.close();
    assertEquals(held(), 2);
    await (await join("c")).leave();
    await world.advance(1_000);
    assertEquals([held(), await read(a)], [0, [1]]);
  });

  it("remove() gives up the data of the last replica", async () => {
    const { world, a, errors } = await threeMembers({ replicas: 1 });
    world.crash("c");
    await world.advance(5_000);
    await a.remove("c", { force: true });
    assertEquals(
      [(await read(a)).toSorted(), errors.includes("partitionLost")],
      [[1, undefined], true],
    );
  });

  it("a member gets a snapshot if the leader no longer has the changes that it missed", async () => {
    const { world, join, a, b } = await threeMembers({ partitions: 1 });
    world.crash("c");
    await write(a, 2);
    for (const one of [a, b]) runtimeOf(one).data.replica(0)!.log.trim(0, 0, Infinity);
    const c = await join("c");
    await world.advance(5_000);
    assertEquals([await read(c, "nearest"), runtimeOf(c).data.replica(0)?.snapshot[1]], [[2], 1]);
  });

  it("a restarted member gets only the changes that it missed", async () => {
    const { world, join, a, errors } = await threeMembers();
    world.crash("c");
    for (const value of [2, 3]) await write(a, value);
    const c = await join("c");
    await world.advance(5_000);
    const snapshots = c.partitions.map(({ id }) => runtimeOf(c).data.replica(id)?.snapshot[1]);
    assertEquals([await read(c, "nearest"), snapshots, errors], [[3], [0, 0, 0, 0, 0, 0], []]);
  });

  it("writes do not wait for a member that has closed", async () => {
    const { a, c } = await threeMembers();
    const { clock } = runtimeOf(a);
    await c.close();
    const sinceMs = clock.now();
    await write(a, 2);
    assert(clock.now() - sinceMs < 500);
  });

  it("when a majority closes at once, the remaining members receive the data", async () => {
    const { world, join, a, b, c } = await threeMembers({ partitions: 12 });
    const [d, e] = [await join("d"), await join("e")];
    const f = await join("f");
    await world.advance(4_000);
    assert(a.partitions.some(({ replicas }) => replicas.every(({ name }) => name < "e")));
    await Promise.all([a, b, c, d].map((one) => one.close()));
    assertEquals(await read(e), [1]);
    await write(f, 2);
  });

  it("the last replica is awaited beyond evictAfterMs", async () => {
    const { world, join, a, errors } = await threeMembers({ replicas: 1, evictAfterMs: 10_000 });
    world.crash("c");
    await world.advance(20_000);
    await join("c");
    assertEquals([await read(a), errors], [[1], []]);
  });

  it("a member whose data was deleted gets it again", async () => {
    const { world, disks, join } = await threeMembers();
    world.crash("c");
    disks.get("c")!.data.empty();
    const c = await join("c");
    await world.advance(8_000);
    assertEquals([await read(c, "nearest"), c.health.ready], [[1], true]);
  });

  it("the last replica waits for remove() when its data was deleted", async () => {
    const { world, disks, join, errors, a } = await threeMembers({ replicas: 1 });
    world.crash("c");
    disks.get("c")!.data.empty();
    await join("c");
    await world.advance(8_000);
    assertEquals([a.health.status, errors], ["critical", []]);
    await a.remove("c", { force: true });
    await world.advance(2_000);
    assert(errors.includes("partitionLost"));
  });

  it("writes continue without a member whose disk is full, and it catches up later", async () => {
    const { world, disks, a, c } = await threeMembers();
    disks.get("c")!.data.failure = "ENOSPC";
    await write(c, 2);
    assert(a.health.reasons.join().includes("the disk of c takes no writes"));
    disks.get("c")!.data.failure = undefined;
    await world.advance(5_000);
    assertEquals([await read(c, "nearest"), a.health.status], [[2], "healthy"]);
  });

  it("when all disks are full writes are refused, and reads continue", async () => {
    const { world, disks, join } = withDisks();
    const a = await join("a");
    await write(a, 1);
    disks.get("a")!.data.failure = "ENOSPC";
    await world.advance(1_000);
    const { reason, outcome } = await assertRejects(() => write(a, 2), ClusterError);
    assertEquals([reason, outcome, await read(a)], ["diskFailed", "not-done", [1]]);
  });
});

describe("stores in a directory", needs("net", "read", "write", "env", "sys"), () => {
  it("survive close(), and another cluster sets them aside", { timeout: 120_000 }, async () => {
    const dir = await mkdtemp(`${tmpdir()}/store-`);
    const silent = () => {};
    const logger = { debug: silent, info: silent, warn: silent, error: silent };
    const session = async (act: (cluster: Cluster) => Promise<unknown>) => {
      const coordination = raft({ dir, leaseMs: 500 });
      const options = { name: "a", listen: "127.0.0.1:0", partitions: 2, closeOnSignals: false };
      await using cluster = await Cluster.join({ ...options, coordination, logger });
      return await act(cluster);
    };
    try {
      await session((cluster) => write(cluster, 1));
      assertEquals(await session(read), [1]);
      await rm(`${dir}/member.json`);
      assertEquals(await session(read), [1]);
      for (const name of ["member.json", "member.json.copy"]) await rm(`${dir}/${name}`);
      assertEquals(await session(read), [undefined]);
      assertEquals((await readdir(`${dir}/aside`)).sort(), ["data-1", "raft-1"]);
      assert((await readdir(`${dir}/aside/data-1`)).includes("log-1"));
    } finally {
      await rm(dir, { recursive: true });
    }
  });
});
