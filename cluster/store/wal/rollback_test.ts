// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { range } from "../_harness.ts";
import { runtimeOf, withDisks } from "./_harness.ts";

const NAMES = ["a", "b", "c"];
const write = (member, prefix) =>
  Promise.all(range(30).map((i) => member.store("s").set(prefix + i, i)));
const countsOf = (members) =>
  Promise.all(members.map(async (one) => (await Array.fromAsync(one.store("s").entries())).length));

async function started() {
  const setup = withDisks();
  const members = [];
  for (const name of NAMES) members.push(await setup.join(name));
  await setup.world.advance(5_000);
  await write(members[0], "first");
  await setup.world.advance(2_000);
  return { ...setup, members };
}

describe("restored disks", () => {
  for (const order of ["abc", "cab", "bca"]) {
    it(`from different moments, ${order}, converge on the newest and keep later writes`, async () => {
      const { world, disks, join, members } = await started();
      const restores = [];
      for (const name of order) {
        await write(members[0], name);
        await world.advance(2_000);
        restores.push(disks.get(name).snapshot());
      }
      for (const name of NAMES) world.crash(name);
      for (const restore of restores) restore();
      const [a, b, c] = await Promise.all(NAMES.map((name) => join(name)));
      await world.advance(10_000);
      await write(a, "new");
      await world.advance(2_000);
      assertEquals(await countsOf([a, b, c]), [150, 150, 150]);
    });
  }

  it("of one member catch up before anything is written", async () => {
    const { world, disks, join, members: [a, b] } = await started();
    const restore = disks.get("c").snapshot();
    await write(a, "second");
    world.crash("c");
    restore();
    const c = await join("c");
    await world.advance(15_000);
    assertEquals(await countsOf([a, b, c]), [60, 60, 60]);
  });

  it("of a follower rejoin before an eviction, if they lack entries that it acknowledged", async () => {
    const { world, disks, join, members: [a, b] } = await started();
    const restore = disks.get("c").snapshot();
    for (const i of range(20)) await a.setting("n").set(i);
    await world.advance(1_000);
    world.crash("c");
    restore();
    const lines = [];
    const log = (text) => lines.push(text);
    const c = await join("c", { logger: { debug() {}, info() {}, warn: log, error: log } });
    await world.advance(15_000);
    assertEquals(lines.filter((line) => line.endsWith("is rejoining")), [
      "this member's directory may have been restored: its Raft log lacks entries and is rejoining",
    ]);
    await a.setting("n").set("later");
    await world.advance(1_000);
    assertEquals([c.health.reasons, c.settings], [[], a.settings]);
    assertEquals(await countsOf([a, b, c]), [30, 30, 30]);
  });

  it("keep a write whose commit only their member knew, also if it leads again", async () => {
    const { world, disks, join } = withDisks();
    for (const name of ["x", "y", "z"]) await join(name, { weight: 0 });
    await join("a");
    const b = await join("b");
    await world.advance(5_000);
    await write(b, "first");
    await world.advance(2_000);
    const restore = disks.get("b").snapshot();
    const key = range(30).map((i) => `second${i}`).find((key) => b.isLeader(key));
    await b.store("s").set(key, 1);
    world.crash("b");
    world.pause("a", 10_000);
    restore();
    const restored = await join("b");
    await restored.pauseRebalancing(60_000);
    await world.advance(1_000);
    assert(restored.isLeader(key));
    await world.advance(20_000);
    assertEquals(await countsOf([restored]), [31]);
  });

  for (const [what, before] of [["no replica", 0], ["an older replica", 30]]) {
    it(`with ${what} get the data of a member that is drained`, async () => {
      const { world, disks, join } = withDisks();
      const b = await join("b");
      await join("witness", { weight: 0 });
      await join("a");
      await world.advance(5_000);
      if (before > 0) await write(b, "first");
      await world.advance(2_000);
      const restore = disks.get("a").snapshot();
      await write(b, "second");
      world.crash("a");
      restore();
      await world.advance(5_000);
      const drained = b.drain("b").catch(() => {}); // it has no target yet
      await world.advance(500);
      const a = await join("a");
      await drained;
      await world.advance(10_000);
      assertEquals(b.partitions.flatMap(({ replicas }) => replicas.filter(({ self }) => self)), []);
      assertEquals(await countsOf([a]), [before + 30]);
    });
  }

  for (const how of ["drain", "leave"]) {
    it(`lose nothing to a ${how} while the crashed member has its session`, async () => {
      const { world, disks, join } = withDisks();
      await join("witness", { weight: 0 });
      const b = await join("b");
      await join("a");
      await world.advance(5_000);
      await write(b, "first");
      await world.advance(2_000);
      const restore = disks.get("a").snapshot();
      await write(b, "second");
      await world.advance(2_000);
      const runtime = runtimeOf(b);
      const ended = how === "drain" ? b.drain("b") : b.leave();
      const isAnnounced = ({ name, weight, leaving }) => name === "b" && (leaving || weight === 0);
      await runtime.until(({ members }) => members.some(isAnnounced), how);
      world.crash("a");
      restore();
      // Without a live successor it stops, and keeps its replicas for its return.
      if (how === "leave") await ended;
      const [a] = await Promise.all([join("a"), how === "leave" ? join("b") : ended]);
      await world.advance(10_000);
      assertEquals(await countsOf([a]), [60]);
    });
  }

  it("that outvote an intact member make it rejoin, although it never restarted", async () => {
    const { world, disks, join, members: [a] } = await started();
    const restore = disks.get("b").snapshot();
    world.crash("c");
    await a.setting("n").set(1); // committed on a and b alone
    world.pause("a", 20_000);
    world.crash("b");
    restore();
    const others = await Promise.all([join("b"), join("c")]);
    await world.advance(40_000);
    assertEquals([a, ...others].map(({ health }) => health.reasons), [[], [], []]);
    assertEquals(await countsOf([a, ...others]), [30, 30, 30]);
  });

  it("with a Raft log that is ahead of the cluster's rejoin, and tokens keep growing", async () => {
    const { world, disks, join, members } = await started();
    const restores = ["a", "b"].map((name) => disks.get(name).snapshot());
    world.crash("a");
    await join("a"); // an election that the snapshots do not know
    for (const i of range(20)) await members[2].setting("n").set(i);
    await world.advance(5_000);
    const { version } = runtimeOf(members[2]).state;
    for (const name of NAMES) world.crash(name);
    for (const restore of restores) restore();
    const [a, b] = await Promise.all([join("a"), join("b")]);
    await write(a, "new");
    const c = await join("c");
    await world.advance(20_000);
    assertEquals([a.health.status, c.health.status, c.settings], ["healthy", "healthy", []]);
    assertEquals(await countsOf([a, b, c]), [60, 60, 60]);
    assert(runtimeOf(a).state.partitions.every(({ leader }) => leader.epoch > version));
  });
});
