import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Streams } from "../../kit/pure/prng.ts";
import { filesOn } from "../../raft/wal/_harness_files.ts";
import { drawnCrash, SimDisk } from "../../sim/disk.ts";
import { SimProcess } from "../../coordination/memory/process.ts";
import { VirtualTime } from "../../coordination/memory/virtual_time.ts";
import { Copies } from "../copies.ts";
import { batchOf } from "./batches.ts";
import { Journal } from "./journal.ts";

const randomOf = (seed: number) => new Streams(seed).named("disk");
const setOf = (position: number) =>
  [`key-${position % 7}`, position % 5 === 0 ? null : `ü\ud800 ${position} `.repeat(9)] as const;

/** One process with one partition. */
async function open(disk: SimDisk) {
  const time = new VirtualTime();
  const copies = new Copies();
  const errors: string[] = [];
  const silent = () => {};
  const journal = await Journal.open({
    files: filesOn(disk),
    directory: "data",
    content: copies,
    clock: new SimProcess(time).clock,
    defer: (act) => queueMicrotask(act),
    logger: { debug: silent, info: silent, warn: silent, error: (text) => errors.push(text) },
    changed: silent,
    slackBytes: 2_000,
    aheadBytes: 64,
  });
  copies.attach(journal);
  if (copies.size === 0) copies.apply(["make", 0, "a#1", 1, true]);
  const { copy } = copies.get(0)!;
  const write = async () => {
    const position = copy.last + 1;
    copy.put({
      position,
      reign: 1,
      timeMs: 0,
      sets: [setOf(position)],
      by: [`${position % 2}`, position, position],
    });
    await journal.synced();
    copy.confirm(position);
  };
  return { time, journal, copy, errors, write };
}

async function assertHas(disk: SimDisk, confirmed: number, what: string): Promise<void> {
  const { copy, write } = await open(disk);
  assert(copy.last >= confirmed, `${what}: ${copy.last} of ${confirmed}`);
  await write();
  const again = (await open(disk)).copy;
  again.confirm(Infinity);
  const all = new Map(Array.from({ length: copy.last }, (_, i) => setOf(i + 1)));
  for (const [key, text] of all) assertEquals(again.entries.get(key)?.text ?? null, text, what);
  const before = copy.last - 1;
  assert(before === 0 || again.writers.answerOf([`${before % 2}`, before, before]), what);
}

async function closed(writes: number): Promise<SimDisk> {
  const disk = new SimDisk(randomOf(1));
  const { time, journal, write } = await open(disk);
  for (let i = 0; i < writes; i++) await Promise.all([write(), time.advance(200)]);
  await journal.close();
  return disk;
}

describe("Journal", () => {
  it("keeps what was confirmed, before whichever step of the disk the power fails", async () => {
    const disk = new SimDisk(randomOf(1));
    const { time, copy, write } = await open(disk);
    const moments: [SimDisk, number][] = [];
    disk.fault = (step) => {
      moments.push([disk.fork(), copy.done]);
      if (step.type === "write" && step.file.includes("snapshot")) queueMicrotask(write);
      return undefined;
    };
    for (let i = 0; i < 40; i++) await Promise.all([write(), time.advance(200)]);
    assert(disk.names.some((name) => /snapshot-[3-9]/.test(name)), `${disk.names}`);
    for (const [seed, [moment, confirmed]] of moments.entries()) {
      moment.crash(drawnCrash(randomOf(seed)));
      await assertHas(moment, confirmed, `step ${seed}`);
    }
  });

  it("syncs once for all that one turn writes", async () => {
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
    await assertHas(disk, 300, "compacted");
  });

  for (const [type, code] of [["write", "ENOSPC"], ["sync", "EIO"]]) {
    it(`confirms nothing during ${code}, says so once, and goes on by itself`, async () => {
      const disk = new SimDisk(randomOf(2));
      const { time, journal, copy, errors, write } = await open(disk);
      await write();
      disk.fault = (step) => step.type === type ? code : undefined;
      void write();
      await time.advance(5_000);
      assertEquals([copy.done, journal.fails, errors.length], [1, true, 1]);
      disk.fault = () => undefined;
      await time.advance(1_000);
      assertEquals([copy.done, journal.fails], [2, false]);
      disk.crash(drawnCrash(randomOf(3)));
      await assertHas(disk, 2, code!);
    });
  }

  it("a wrong bit anywhere is refused with the file's name, or does no harm", async () => {
    const whole = await closed(30);
    let refused = 0;
    for (const [name, bytes] of whole.files()) {
      for (let at = 0; at < bytes.length; at += 11) {
        const disk = whole.fork();
        disk.plant(name, bytes.with(at, bytes[at]! ^ 4));
        await assertHas(disk, 30, `byte ${at}`).catch((error) => {
          if (!error.message.startsWith(`Cannot read the data as ${name}`)) throw error;
          refused++;
        });
      }
    }
    assert(refused > 100);
  });

  it("refuses a folder that lacks a file, and a later format", async () => {
    const whole = await closed(30);
    for (const name of whole.names) {
      const disk = whole.fork();
      disk.lose(name);
      await assertRejects(() => open(disk), Error, "is missing");
    }
    whole.plant(whole.names[0]!, batchOf('{"format":2}', 0));
    await assertRejects(() => open(whole), Error, "its format must be 1: current value is 2");
  });

  it("reads format 1", async () => {
    const disk = new SimDisk(randomOf(1));
    const log =
      "/2NrZAAAABlKCVLPeyJmb3JtYXQiOjEsImxvZ0J5dGVzIjowff9ja2QAAABQYN21zltbIm1ha2UiLDAsImEjMSIsMSx0cnVlXSxbMCxbImNoYW5nZSIsWzEsMSwwLFtbImsiLCJ2Il1dLG51bGxdXV0sWzAsWyJkb25lIiwxXV1d";
    disk.plant("data/log-1", Uint8Array.from(atob(log), (one) => one.charCodeAt(0)));
    assertEquals((await open(disk)).copy.entries.get("k"), { text: "v", position: 1 });
  });
});
