// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Streams } from "../../../kit/pure/prng.ts";
import { filesOn } from "../../../raft/wal/_harness_files.ts";
import { drawnCrash, SimDisk } from "../../../sim/disk/disk.ts";
import { SimProcess } from "../../coordination/memory/process.ts";
import { VirtualTime } from "../../coordination/memory/virtual_time.ts";
import { Aside } from "../../coordination/storage/aside.ts";
import { Replicas } from "../server/replicas.ts";
import { ageJournal, headerIn } from "./_harness_formats.ts";
import { encodeBatch } from "./batches.ts";
import { recover } from "./folder.ts";
import { Journal } from "./journal.ts";

const randomOf = (seed: number) => new Streams(seed).named("disk");
const setOf = (position: number) =>
  [
    `s\0${position % 7 || "\ud800"}`,
    position % 5 === 0 ? null : `ü語 ${position} `.repeat(9),
  ] as const;

/** One process with one partition. */
async function open(disk: SimDisk) {
  const time = new VirtualTime();
  const replicas = new Replicas();
  const errors: string[] = [];
  const silent = () => {};
  const journal = await Journal.open({
    files: filesOn(disk),
    directory: "data",
    content: replicas,
    clock: new SimProcess(time).clock,
    defer: (act) => queueMicrotask(act),
    logger: { debug: silent, info: silent, warn: silent, error: (text) => errors.push(text) },
    changed: silent,
    slackBytes: 2_000,
    aheadBytes: 64,
  });
  replicas.attach(
    journal,
    (why) => journal.setAside(new Aside(filesOn(disk), "aside"), why, silent),
  );
  if (replicas.all.size === 0) replicas.apply(["make", 0, "a#1", 1, true]);
  const { replica } = replicas.get(0)!;
  const write = async () => {
    const position = replica.log.lastIndex + 1;
    replica.put({
      position,
      epoch: 1,
      timeMs: 0,
      writes: [setOf(position)],
      request: [`${position % 2}`, position, position],
    });
    await journal.synced();
    replica.commit(position);
  };
  return { time, journal, replicas, replica, errors, write };
}

async function assertRecovers(disk: SimDisk, committed: number, what: string): Promise<void> {
  const { replica, write } = await open(disk);
  assert(replica.log.lastIndex >= committed, `${what}: ${replica.log.lastIndex} of ${committed}`);
  await write();
  const again = (await open(disk)).replica;
  again.commit(Infinity);
  const all = new Map(Array.from({ length: replica.log.lastIndex }, (_, i) => setOf(i + 1)));
  for (const [key, text] of all) assertEquals(again.entries.get(key)?.text ?? null, text, what);
  const before = replica.log.lastIndex - 1;
  assert(before === 0 || again.deduplication.lookup([`${before % 2}`, before, before], 0), what);
}

async function closed(writes: number, format = 2): Promise<SimDisk> {
  const disk = new SimDisk(randomOf(1));
  const { time, journal, write } = await open(disk);
  for (let i = 0; i < writes; i++) await Promise.all([write(), time.advance(200)]);
  await journal.close();
  if (format === 1) await ageJournal({ files: filesOn(disk), directory: "data" }, 1);
  return disk;
}

describe("Journal", () => {
  it("recovers all commits after a power failure at any disk operation", async () => {
    const disk = new SimDisk(randomOf(1));
    const { time, replica, write } = await open(disk);
    const moments: [SimDisk, number][] = [];
    disk.fault = (step) => {
      moments.push([disk.fork(), replica.log.commitIndex]);
      if (step.type === "write" && step.file.includes("snapshot")) queueMicrotask(write);
      return undefined;
    };
    for (let i = 0; i < 55; i++) await Promise.all([write(), time.advance(200)]);
    assert(disk.names.some((name) => /snapshot-[3-9]/.test(name)), `${disk.names}`);
    for (const [seed, [moment, committed]] of moments.entries()) {
      moment.crash(drawnCrash(randomOf(seed)));
      await assertRecovers(moment, committed, `step ${seed}`);
    }
  });

  it("has a dropped replica in its files or set aside after a power failure at any operation", async () => {
    const lastIndexIn = async (disk, directory) => {
      const replicas = new Replicas();
      await recover({ files: filesOn(disk), directory }, (record) => replicas.apply(record));
      return replicas.get(0)?.replica.log.lastIndex;
    };
    // The drop comes at each step of a compaction in turn.
    for (let dropAt = 0; dropAt < 12; dropAt++) {
      const disk = new SimDisk(randomOf(1));
      const { time, replicas, replica, journal, write } = await open(disk);
      const moments = [];
      let steps = -1, committed;
      disk.fault = ({ file = "" }) => {
        if (steps >= 0 || file.includes("snapshot")) steps++;
        if (committed !== undefined) moments.push(disk.fork());
        if (steps !== dropAt) return undefined;
        committed = replica.log.commitIndex;
        queueMicrotask(() => replicas.drop(0, () => ({ doubt: "a test" })));
      };
      for (let i = 0; i < 200 && committed === undefined; i++) {
        if (steps < 0) await write();
        await time.advance(200);
        if (steps >= 0 && committed === undefined) journal.add(["drop", 1]);
      }
      await time.advance(1_000);
      assertEquals(await lastIndexIn(disk.fork(), "data"), undefined);
      for (const [seed, moment] of [...moments, disk.fork()].entries()) {
        moment.crash(drawnCrash(randomOf(seed)));
        const [folder] = await new Aside(filesOn(moment), "aside").kept();
        assert(await lastIndexIn(moment, folder ?? "data") >= committed, `${dropAt}, step ${seed}`);
      }
    }
  });

  it("syncs once for all writes of one turn", async () => {
    const disk = new SimDisk(randomOf(1));
    const { write } = await open(disk);
    await write();
    let syncs = 0;
    disk.fault = ({ type }) => void (syncs += Number(type === "sync"));
    await Promise.all(Array.from({ length: 100 }, write));
    assertEquals(syncs, 1);
  });

  it("stays as small as its content, however much is written", async () => {
    const disk = await closed(300);
    assert([...disk.files().values()].reduce((sum, { length }) => sum + length, 0) < 8_000);
    await assertRecovers(disk, 300, "compacted");
  });

  for (const [type, code] of [["write", "ENOSPC"], ["sync", "EIO"]]) {
    it(`acknowledges nothing during ${code}, logs it once, and recovers`, async () => {
      const disk = new SimDisk(randomOf(2));
      const { time, journal, replica, errors, write } = await open(disk);
      await write();
      disk.fault = (step) => step.type === type ? code : undefined;
      void write();
      await time.advance(5_000);
      assertEquals([replica.log.commitIndex, journal.hasFailed, errors.length], [1, true, 1]);
      disk.fault = () => undefined;
      await time.advance(1_000);
      assertEquals([replica.log.commitIndex, journal.hasFailed], [2, false]);
      disk.crash(drawnCrash(randomOf(3)));
      await assertRecovers(disk, 2, code!);
    });
  }

  it("reports any harmful bit flip with the file's name", async () => {
    const intact = await closed(30);
    let refused = 0;
    for (const [name, bytes] of intact.files()) {
      for (let at = 0; at < bytes.length; at += 11) {
        const disk = intact.fork();
        disk.plant(name, bytes.with(at, bytes[at]! ^ 4));
        await assertRecovers(disk, 30, `byte ${at}`).catch((error) => {
          if (!error.message.startsWith(`Cannot read the data as ${name}`)) throw error;
          refused++;
        });
      }
    }
    assert(refused > 100);
  });

  it("refuses a folder that lacks a file, and a later format", async () => {
    const intact = await closed(30);
    for (const name of intact.names) {
      const disk = intact.fork();
      disk.lose(name);
      await assertRejects(() => open(disk), Error, "is missing");
    }
    intact.plant(intact.names[0]!, encodeBatch(headerIn(3, 0), 0));
    await assertRejects(
      () => open(intact),
      Error,
      "its format must be at most 2: current value is 3",
    );
  });

  it("continues files of format 1 in format 2, after a power failure at any operation", async () => {
    const formats = (disk) => [...disk.files().values()].map((bytes) => bytes[22] - 48);
    const disk = await closed(30, 1);
    const old = disk.files();
    assertEquals([formats(disk), disk.names.some((name) => /snapshot/.test(name))], [[1, 1], true]);
    const { time, replica, write } = await open(disk);
    const moments: [SimDisk, number][] = [];
    disk.fault = () => void moments.push([disk.fork(), replica.log.commitIndex]);
    await write();
    for (const [name, bytes] of old) assertEquals(disk.read(name), bytes, name);
    for (let i = 0; i < 25; i++) await Promise.all([write(), time.advance(200)]);
    assertEquals(new Set(formats(disk)), new Set([2]));
    for (const [step, [moment, committed]] of moments.entries()) {
      for (let seed = 0; seed < (committed > 30 ? 1 : 8); seed++) {
        const crashed = moment.fork();
        crashed.crash(drawnCrash(randomOf(step + 1_000 * seed)));
        await assertRecovers(crashed, Math.max(30, committed), `step ${step}, seed ${seed}`);
      }
    }
  });

  it("leaves files of format 1 as they are until its first write, also with an unfinished copy", async () => {
    const disk = await closed(30);
    const receiver = await open(disk);
    receiver.replicas.apply(["make", 1, "a#2", 1, false]);
    await receiver.journal.close();
    await ageJournal({ files: filesOn(disk), directory: "data" }, 1);
    const old = disk.files();
    const { time, journal, replicas } = await open(disk);
    await time.advance(60_000);
    await journal.close();
    assertEquals([[...replicas.all.keys()], disk.files()], [[0], old]);
    await assertRecovers(disk, 30, "format 1");
    assertEquals([...(await open(disk)).replicas.all.keys()], [0]);
  });

  it("reads format 1", async () => {
    const disk = new SimDisk(randomOf(1));
    const log =
      "/2NrZAAAABlKCVLPeyJmb3JtYXQiOjEsImxvZ0J5dGVzIjowff9ja2QAAABQYN21zltbIm1ha2UiLDAsImEjMSIsMSx0cnVlXSxbMCxbImNoYW5nZSIsWzEsMSwwLFtbImsiLCJ2Il1dLG51bGxdXV0sWzAsWyJkb25lIiwxXV1d";
    disk.plant("data/log-1", Uint8Array.from(atob(log), (one) => one.charCodeAt(0)));
    assertEquals((await open(disk)).replica.entries.get("k"), {
      type: "value",
      text: "v",
      position: 1,
      expiresAtMs: Infinity,
    });
  });
});
