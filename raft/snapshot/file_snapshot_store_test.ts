// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { sha256 } from "@noble/hashes/sha2.js";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { setImmediate } from "node:timers";
import { drawnCrash, loseAll, SimDisk } from "../../sim/disk/disk.ts";
import { Streams } from "../../kit/pure/prng.ts";
import { needs } from "../../tests/_needs.ts";
import { SnapshotCorruptError } from "../storage_error.ts";
import { snapshotAt } from "../wal/_conformance.ts";
import { filesOn } from "../wal/_harness_files.ts";
import type { OpenFile, OpenMode } from "../../kit/files/file_system.ts";
import { collected, snapshotStoreConformance, stateOf, store } from "./_conformance.ts";
import { FileSnapshotStore } from "./file_snapshot_store.ts";
import { snapshotFileName } from "./core/format.ts";

const random = () => new Streams(1).named("disk");
const onDisk = (disk: SimDisk, onCorrupt?: () => void) =>
  new FileSnapshotStore({
    directory: "snap",
    files: filesOn(disk),
    chunkBytes: 1024,
    ...(onCorrupt && { onCorrupt }),
  });

/** Blocks writes between `hold` and `release`. `writing` resolves on the first blocked write. */
function slowDisk(disk: SimDisk) {
  const files = filesOn(disk);
  const [began, blocker] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let held = false;
  const open = async (path: string, mode: OpenMode): Promise<OpenFile> => {
    const file = await files.open(path, mode);
    const write = async (bytes: Uint8Array, offset: number) => {
      if (held) {
        began.resolve();
        await blocker.promise;
      }
      await file.write(bytes, offset);
    };
    return { ...file, write };
  };
  return {
    store: new FileSnapshotStore({
      directory: "snap",
      files: { ...files, open },
      chunkBytes: 1024,
    }),
    hold: () => void (held = true),
    writing: began.promise,
    release: () => blocker.resolve(),
  };
}

snapshotStoreConformance("FileSnapshotStore on a simulated disk", () => {
  const disk = new SimDisk(random());
  return Promise.resolve({ store: () => onDisk(disk), clean: () => Promise.resolve() });
});

snapshotStoreConformance("FileSnapshotStore on real files", async () => {
  const directory = await mkdtemp(`${tmpdir()}/snap-`);
  return {
    store: () => new FileSnapshotStore({ directory, chunkBytes: 1024 }),
    clean: () => rm(directory, { recursive: true }),
  };
}, needs("read", "write", "sys", "env"));

describe("FileSnapshotStore", () => {
  it("commits atomically despite a crash at any step", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      for (let stop = 1;; stop++) {
        const disk = new SimDisk(random());
        const before = onDisk(disk);
        await before.open();
        await store(before, snapshotAt(1, 1), stateOf(1500));
        let steps = 0;
        disk.fault = () => ++steps >= stop ? "EIO" : undefined;
        const committed = await store(before, snapshotAt(2, 1), stateOf(2500))
          .then(() => before.retain(1, 2)).then(() => true, () => false);
        disk.fault = () => undefined;
        disk.crash(seed === 1 ? loseAll : drawnCrash(new Streams(seed).named(`crash ${stop}`)));
        const after = onDisk(disk);
        const metas = await after.open();
        const newest = metas[0]!.index;
        assert(newest === 2 || (newest === 1 && !committed), `seed ${seed}, stop ${stop}`);
        for (const meta of metas) {
          const bytes = meta.index === 1 ? 1500 : 2500;
          assertEquals(await collected(await after.read(meta.id)), stateOf(bytes));
        }
        assert(disk.names.every((name) => !name.endsWith(".tmp")));
        if (committed) break;
      }
    }
  });

  it("ignores a file that is corrupt or truncated at any byte", async () => {
    const disk = new SimDisk(random());
    const before = onDisk(disk);
    await before.open();
    await store(before, snapshotAt(1, 1), stateOf(1200));
    const path = `snap/${snapshotFileName(snapshotAt(1, 1))}`;
    const whole = disk.read(path)!.slice();
    for (let at = 0; at < whole.length; at++) {
      const bytes = whole.slice();
      bytes[at]! ^= 1 << (at % 8);
      disk.plant(path, bytes);
      let corrupt = 0;
      assertEquals(await onDisk(disk, () => corrupt++).open(), [], `byte ${at}`);
      assertEquals(corrupt, 1);
      disk.plant(path, whole.subarray(0, at));
      assertEquals(await onDisk(disk).open(), [], `length ${at}`);
    }
  });

  it("detects corruption during a read", async () => {
    const disk = new SimDisk(random());
    const snapshots = onDisk(disk);
    await snapshots.open();
    await store(snapshots, snapshotAt(1, 1), stateOf(3000));
    const path = `snap/${snapshotFileName(snapshotAt(1, 1))}`;
    const bytes = disk.read(path)!.slice();
    bytes[2000]! ^= 1;
    disk.plant(path, bytes);
    const source = await snapshots.read(snapshotAt(1, 1).id);
    await assertRejects(() => collected(source), SnapshotCorruptError);
  });

  it("fails only the snapshot when the disk is full", async () => {
    const disk = new SimDisk(random());
    const snapshots = onDisk(disk);
    await snapshots.open();
    await store(snapshots, snapshotAt(1, 1), stateOf(1000));
    disk.capacityBytes = 3000;
    await assertRejects(() => store(snapshots, snapshotAt(2, 1), stateOf(5000)), Error, "ENOSPC");
    assertEquals(snapshots.latest()?.index, 1);
    assertEquals(disk.names.length, 1);
    disk.capacityBytes = Infinity;
    await store(snapshots, snapshotAt(3, 1), stateOf(5000));
    assertEquals(snapshots.latest()?.index, 3);
  });

  it("revokes the old sink when a transfer resumes", async () => {
    const snapshots = onDisk(new SimDisk(random()));
    await snapshots.open();
    const origin = { leader: "a", term: 3 };
    const first = await snapshots.receive(snapshotAt(9, 3), origin);
    await first.write(stateOf(10));
    const second = await snapshots.receive(snapshotAt(9, 3), origin);
    await assertRejects(() => first.write(stateOf(10)), TypeError);
    await first.abort();
    assertEquals(second.offset, 10);
    await second.commit();
    assertEquals(snapshots.latest()?.index, 9);
  });

  it("resumes after the old stream's pending write", async () => {
    const { store: snapshots, hold, writing, release } = slowDisk(new SimDisk(random()));
    await snapshots.open();
    const origin = { leader: "a", term: 3 };
    const state = stateOf(5000);
    const first = await snapshots.receive(snapshotAt(9, 3), origin);
    hold();
    const broken = first.write(state.subarray(0, 1500));
    await writing; // one chunk is being written, and the remaining bytes are not yet counted
    const resumed = snapshots.receive(snapshotAt(9, 3), origin);
    release();
    const second = await resumed;
    await second.write(state.subarray(second.offset));
    await broken;
    await second.commit({ sizeBytes: 5000, sha256: sha256(state) });
    assertEquals(await collected(await snapshots.read(snapshotAt(9, 3).id)), state);
    await snapshots.close();
  });

  it("refuses to create a snapshot whose file is still being opened", async () => {
    const snapshots = onDisk(new SimDisk(random()));
    await snapshots.open();
    const first = snapshots.create(snapshotAt(9, 3));
    await assertRejects(() => snapshots.create(snapshotAt(9, 3)), RangeError, "being written");
    await (await first).commit();
    await snapshots.close();
  });

  it("resumes after the last complete chunk on restart, for the same leader only", async () => {
    const [meta, state, origin] = [snapshotAt(9, 3), stateOf(5000), { leader: "a", term: 3 }];
    for (const end of ["closed", "killed"]) {
      const disk = new SimDisk(random());
      const before = onDisk(disk);
      await before.open();
      await (await before.receive(meta, origin)).write(state.subarray(0, 3500));
      if (end === "closed") await before.close();
      const after = onDisk(disk);
      assertEquals(await after.open(), []);
      const sink = await after.receive(meta, origin);
      assertEquals(sink.offset, 3072, end);
      await sink.write(state.subarray(3072));
      await sink.commit({ sizeBytes: 5000, sha256: sha256(state) });
      assertEquals(disk.names, [`snap/${snapshotFileName(meta)}`]);
      assertEquals(await collected(await after.read(meta.id)), state);
      await (await after.receive(snapshotAt(10, 3), origin)).write(state);
      await after.close();
      const last = onDisk(disk);
      await last.open();
      const restarted = await last.receive(snapshotAt(10, 3), { leader: "b", term: 4 });
      assertEquals([restarted.offset, disk.names.length], [0, 2], end);
    }
  });

  it("resumes from the valid prefix after a power failure", async () => {
    const [meta, state, origin] = [snapshotAt(9, 3), stateOf(9000), { leader: "a", term: 3 }];
    const offsets = new Set<number>();
    for (let seed = 1; seed <= 200; seed++) {
      const disk = new SimDisk(random());
      const before = onDisk(disk);
      await before.open();
      const broken = await before.receive(meta, origin);
      disk.perform({ type: "syncDirectory" });
      await broken.write(state.subarray(0, 8500));
      disk.crash(drawnCrash(new Streams(seed).named("crash")));
      const after = onDisk(disk);
      await after.open();
      const sink = await after.receive(meta, origin);
      offsets.add(sink.offset);
      await sink.write(state.subarray(sink.offset));
      await sink.commit({ sizeBytes: 9000, sha256: sha256(state) });
      const last = onDisk(disk);
      assertEquals((await last.open()).length, 1, `seed ${seed}`);
      assertEquals(await collected(await last.read(meta.id)), state, `seed ${seed}`);
    }
    assert(offsets.has(0) && offsets.has(8192) && offsets.size > 3, [...offsets].join());
  });

  it("deletes an obsolete partial transfer on open", async () => {
    const disk = new SimDisk(random());
    const before = onDisk(disk);
    await before.open();
    await (await before.receive(snapshotAt(9, 3), { leader: "a", term: 3 })).write(stateOf(3000));
    await store(before, snapshotAt(9, 4), stateOf(10));
    await before.close();
    assertEquals(disk.names.length, 2);
    await onDisk(disk).open();
    assertEquals(disk.names, [`snap/${snapshotFileName(snapshotAt(9, 4))}`]);
  });

  it("deletes a snapshot that was being created during close", async () => {
    const disk = new SimDisk(random());
    const { store: snapshots, hold, writing, release } = slowDisk(disk);
    await snapshots.open();
    hold();
    const begun = assertRejects(
      () => snapshots.create(snapshotAt(1, 1)),
      TypeError,
      "must be open",
    );
    await writing;
    const closed = snapshots.close();
    release();
    await begun;
    await closed;
    assertEquals(disk.names, []);
  });

  it("finishes a pending commit before receiving the same snapshot again", async () => {
    const disk = new SimDisk(random());
    const files = filesOn(disk);
    const [began, blocker] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const open = async (path: string, mode: OpenMode): Promise<OpenFile> => {
      const file = await files.open(path, mode);
      const sync = async () => {
        began.resolve();
        await blocker.promise;
        await file.sync();
      };
      return { ...file, sync };
    };
    const slow = new FileSnapshotStore({ directory: "snap", files: { ...files, open } });
    await slow.open();
    const [meta, state] = [snapshotAt(5, 1), stateOf(5000)];
    const first = await slow.receive(meta, { leader: "a", term: 1 });
    await first.write(state);
    const committing = first.commit();
    await began.promise;
    // The stream broke, and the next term's leader sends the same snapshot.
    const second = slow.receive(meta, { leader: "b", term: 2 });
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
    blocker.resolve();
    await committing;
    await (await second).write(state.subarray(0, 100));
    disk.crash(loseAll);
    const after = onDisk(disk);
    assertEquals((await after.open()).map(({ id }) => id), [meta.id]);
    assertEquals(await collected(await after.read(meta.id)), state);
  });
});
