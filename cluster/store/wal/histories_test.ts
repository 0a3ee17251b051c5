// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VERSIONS_PER_SECOND } from "../../coordination/core/versions.ts";
import { range } from "../_harness.ts";
import { Replicas } from "../server/replicas.ts";
import { ageDisks, runtimeOf, withDisks } from "./_harness.ts";
import { recover } from "./folder.ts";

const KEYS = range(24).map((i) => `key${i}`);
const write = (member, value) => Promise.all(KEYS.map((key) => member.store("s").set(key, value)));
const read = (member) => Promise.all(KEYS.map((key) => member.store("s").get(key)));
const all = (value) => KEYS.map(() => value);
const dataAside = async ({ data }) =>
  (await data.files.list("aside").catch(() => [])).filter((name) => !name.startsWith("raft-"));

async function replicasIn({ data }, directory) {
  const replicas = new Replicas();
  await recover({ files: data.files, directory }, (record) => replicas.apply(record));
  return [...replicas.all.values()];
}

/** The entries of the store in a folder. */
async function entriesIn(disk, directory) {
  return (await replicasIn(disk, directory)).flatMap(({ replica: { entries } }) =>
    entries.keys().filter((key) => key.startsWith("s\0")).map((key) => [
      key,
      JSON.parse(entries.peek(key).text),
    ])
  );
}

async function three(options) {
  const setup = withDisks(options);
  const members = await Promise.all([..."abc"].map((name) => setup.join(name)));
  await setup.world.advance(10_000);
  await write(members[0], "open");
  await setup.world.advance(2_000);
  return { ...setup, members };
}

describe("an intact member that meets two restored ones", () => {
  for (const [lateMs, isOld] of [[0, false], [90_000, false], [150_000, true]]) {
    it(`sets its newer data ${isOld ? "without" : "with"} timelines aside, ${lateMs} ms after they have written`, async () => {
      const { world, disks, join, members } = await three();
      const restores = [..."ab"].map((name) => disks.get(name).snapshot());
      await members[1].close();
      await join("b");
      await world.advance(10_000);
      await write(members[0], "paid");
      await world.advance(2_000);
      for (const name of "abc") world.crash(name);
      for (const restore of restores) restore();
      if (isOld) await ageDisks(disks.values());
      const [a] = await Promise.all([join("a"), join("b")]);
      // These take the positions of the lost writes, and more.
      for (const _ of range(3)) await write(a, "forked");
      await world.advance(lateMs);
      await join("c");
      await world.advance(20_000);
      assertEquals([await read(a), a.health.status], [all("forked"), "degraded"]);
      assertEquals(await dataAside(disks.get("c")), ["data-1"]);
      const saved = await entriesIn(disks.get("c"), "aside/data-1");
      assertEquals(saved.map(([, value]) => value), all("paid"));
    });
  }
});

describe("reads from two restored members", () => {
  for (const [lateMs, value] of [[0, "paid"], [20_000, "open"]]) {
    it(`return only "${value}" if the intact one starts ${lateMs} ms after their comparison`, async () => {
      const { world, disks, join, members } = await three();
      const restores = [..."ab"].map((name) => disks.get(name).snapshot());
      await write(members[0], "paid");
      await world.advance(2_000);
      for (const name of "abc") world.crash(name);
      for (const restore of restores) restore();
      const [a] = await Promise.all([join("a"), join("b")]);
      const first = read(a);
      const { replicas } = runtimeOf(a).persistence;
      while (replicas.all.values().some(({ replica }) => replica.isUncompared)) {
        await world.advance(50);
      }
      await world.advance(lateMs);
      await join("c");
      await world.advance(20_000);
      assertEquals([await first, await read(a)], [all(value), all(value)]);
      assertEquals(await dataAside(disks.get("c")), value === "paid" ? [] : ["data-1"]);
    });
  }
});

describe("a replica that was cut off while its peers went back in time", () => {
  it("begins a timeline, so that a later replica does not take its history for its own", async () => {
    const { world, disks, join } = withDisks({ replicas: 2, minReplicas: 1, partitions: 1 });
    const [x] = await Promise.all([..."xyz"].map((name) => join(name, { weight: 0 })));
    await world.advance(5_000);
    const members = { a: await join("a"), b: await join("b") };
    await world.advance(10_000);
    await write(x, "open");
    await world.advance(2_000);
    const [lost, paused] = members.a.isLeader(0) ? "ab" : "ba";
    const restores = [..."xyz", lost].map((name) => disks.get(name).snapshot());
    world.pause(paused, 120_000);
    await join("c");
    await world.advance(90_000);
    await write(x, "paid");
    await world.advance(2_000);
    for (const name of [..."xyzc", lost]) world.crash(name);
    for (const restore of restores) restore();
    await world.advance(20_000);
    const [restored] = await Promise.all([..."xyz"].map((name) => join(name, { weight: 0 })));
    await world.advance(90_000);
    assertEquals(await read(restored), all("open"));
    await write(restored, "forked");
    await join("c");
    await world.advance(20_000);
    const saved = await entriesIn(disks.get("c"), "aside/data-1");
    assertEquals(saved.map(([, value]) => value), all("paid"));
  });
});

describe("a follower that a leader of another history has fenced", () => {
  for (const ahead of [100, 1_000 * VERSIONS_PER_SECOND]) {
    it(`gets a leader above that epoch, if it is ${ahead} ahead`, async () => {
      const { members: [a, ...others] } = await three({ partitions: 1 });
      const follower = [a, ...others].find((one) => !one.isLeader(0));
      const { replica } = runtimeOf(follower).persistence.replicas.get(0);
      const foreign = replica.epoch + ahead;
      replica.fence(foreign);
      await write(a, "paid");
      assertEquals([await read(follower), replica.epoch > foreign], [all("paid"), true]);
    });
  }
});

describe("a member that starts after its eviction", () => {
  for (const [late, isOld] of [..."abc"].flatMap((name) => [[name, false], [name, true]])) {
    it(`sets nothing aside after a clean stop of all ${isOld ? "without" : "with"} timelines, if it is "${late}"`, async () => {
      const { world, disks, join, members } = await three();
      // With this much data, no compaction drops the epochs that a replica without timelines has missed.
      if (isOld) await members[0].store("padding").set("k", "x".repeat(100_000));
      for (const one of members.toReversed()) await one.close(), await world.advance(1_000);
      if (isOld) await ageDisks(disks.values());
      const starts = [..."abc".replace(late, "")].map((name) => join(name));
      await world.advance(150_000);
      const [last] = await Promise.all([join(late), ...starts]);
      await world.advance(30_000);
      assertEquals([await read(last), last.health.reasons], [all("open"), []]);
      for (const disk of disks.values()) assertEquals(await dataAside(disk), []);
    });
  }
});

describe("timelines", () => {
  const counts = (member) =>
    new Set(
      runtimeOf(member).persistence.replicas.all.values().map((one) =>
        one.replica.timelines.length
      ),
    );

  for (const format of [1, 2]) {
    it(`begin on data of format ${format} that has none, and a rolling restart adds none`, async () => {
      const { world, disks, join, members: old } = await three();
      for (const one of old) await one.close();
      await ageDisks(disks.values(), format);
      const stored = await replicasIn(disks.get("a"), "data");
      assertEquals(new Set(stored.map(({ replica }) => replica.timelines.length)), new Set([0]));
      const members = await Promise.all([..."abc"].map((name) => join(name)));
      await world.advance(10_000);
      for (const [i, name] of [..."abcabc"].entries()) {
        await members[i % 3].close();
        members[i % 3] = await join(name);
        await world.advance(10_000);
      }
      for (const one of members) assertEquals(counts(one), new Set([1]));
      assertEquals(await read(members[0]), all("open"));
    });
  }

  for (const crashing of ["a", "ab", "abc"]) {
    it(`lose no data of format 1 if the power of "${crashing}" fails while the first begins`, async () => {
      for (const afterMs of [0, 5, 20, 50, 100, 200]) {
        const { world, disks, join, members: old } = await three({ partitions: 2 });
        for (const one of old) await one.close();
        await ageDisks(disks.values(), 1);
        await Promise.all([..."abc"].map((name) => join(name)));
        await world.advance(afterMs);
        for (const name of crashing) world.crash(name);
        const [a] = await Promise.all([...crashing].map((name) => join(name)));
        await world.advance(20_000);
        assertEquals([await read(a), a.health.reasons], [all("open"), []], `after ${afterMs} ms`);
        for (const disk of disks.values()) assertEquals(await dataAside(disk), []);
        await write(a, "paid");
      }
    });
  }

  it("let a member that leaves empty its directory before it closes", async () => {
    const { disks, members } = await three({ replicas: 2 });
    assert((await entriesIn(disks.get("c"), "data")).length > 0);
    await members[2].leave();
    assertEquals(
      [await entriesIn(disks.get("c"), "data"), await dataAside(disks.get("c"))],
      [[], []],
    );
  });
});
