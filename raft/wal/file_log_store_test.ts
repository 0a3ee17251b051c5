// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { chmod, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import process from "node:process";
import { needs } from "../../tests/_needs.ts";
import { turn } from "../node/_harness_nodes.ts";
import {
  DirectoryLockedError,
  ForeignStorageError,
  StoragePoisonedError,
  StorageUnusableError,
  WalCorruptError,
} from "../storage_error.ts";
import { entriesFrom, logStoreConformance, persistOf, snapshotAt } from "./_conformance.ts";
import { baseOptions, Machine, newDisk, onDisk } from "./_harness_store.ts";
import { filesOn } from "./_harness_files.ts";
import { FileLogStore } from "./file_log_store.ts";
import type { FileSystem } from "../../kit/files/file_system.ts";
import { nodeFileSystem } from "../../kit/files/node_file_system.ts";

const real = needs("read", "write", "run", "sys", "env");

logStoreConformance("FileLogStore on a simulated disk", () => {
  const disk = newDisk();
  return Promise.resolve({ store: () => onDisk(disk), clean: () => Promise.resolve() });
});

logStoreConformance("FileLogStore on real files", async () => {
  const directory = await mkdtemp(`${tmpdir()}/wal-`);
  return {
    store: () => new FileLogStore({ ...baseOptions, directory }),
    clean: () => rm(directory, { recursive: true }),
  };
}, { ...real, runs: 8 });

describe("FileLogStore", () => {
  it("group-commits concurrent writes", async () => {
    const syncs: number[] = [];
    const store = onDisk(newDisk(), {
      segmentBytes: 2 ** 20,
      onSync: (_ms, batches) => syncs.push(batches),
    });
    await store.open();
    const waiting: Promise<void>[] = [];
    for (let i = 1; i <= 1000; i++) {
      waiting.push(store.persist(persistOf({ entries: entriesFrom(i, 1, 1) })));
    }
    assertEquals(store.stats.pendingBatches, 1000);
    assert(store.stats.pendingBytes >= 1000 * 72);
    await Promise.all(waiting);
    assertEquals(store.stats.syncs, 1);
    assertEquals(syncs, [1000]);
    await store.close();
  });

  it("keeps writing when onSync throws or rejects", async () => {
    let calls = 0;
    const store = onDisk(newDisk(), {
      onSync() {
        if (++calls === 1) throw "an expected error";
        return calls === 2 && Promise.reject("an expected error");
      },
    });
    await store.open();
    for (const i of [1, 2, 3]) await store.persist(persistOf({ entries: entriesFrom(i, 1, 1) }));
    await store.close();
    assert(calls >= 3);
  });

  it("rejects a second process, and takes over a dead one's lock", async () => {
    const disk = newDisk();
    const machine = new Machine();
    const first = onDisk(disk, {}, machine);
    await first.open();
    machine.pid = 2;
    const error = await assertRejects(() => onDisk(disk, {}, machine).open(), DirectoryLockedError);
    assertEquals(error.pid, 1);
    machine.alive.delete(1);
    const second = onDisk(disk, {}, machine);
    await second.open();
    machine.pid = 3;
    await assertRejects(() => onDisk(disk, {}, machine).open(), DirectoryLockedError);
    machine.boot = "boot-2";
    const third = onDisk(disk, {}, machine);
    await third.open();
    await third.close();
    assert(!disk.names.some((name) => name.startsWith("d/lock")));
  });

  it("rejects a directory of another member, cluster or version", async () => {
    const disk = newDisk();
    const store = onDisk(disk);
    await store.open();
    await store.close();
    for (
      const [options, field] of [
        [{ nodeId: "b" }, "nodeId"],
        [{ cluster: "d" }, "cluster"],
      ] as const
    ) {
      const error = await assertRejects(() => onDisk(disk, options).open(), ForeignStorageError);
      assertEquals(error.field, field);
    }
    const identity = JSON.parse(new TextDecoder().decode(disk.read("d/identity.json")));
    const later = JSON.stringify({ ...identity, version: 2 });
    disk.plant("d/identity.json", new TextEncoder().encode(later));
    const error = await assertRejects(() => onDisk(disk).open(), ForeignStorageError);
    assertEquals([error.field, error.found], ["version", "2"]);
    assert(!disk.names.some((name) => name.startsWith("d/lock")));
  });

  it("does not reinitialize a directory that lost its identity or segments", async () => {
    const disk = newDisk();
    const store = onDisk(disk);
    await store.open();
    await store.persist(persistOf({ entries: entriesFrom(1, 1, 1) }));
    await store.close();
    const identity = disk.read("d/identity.json")!.slice();
    disk.lose("d/identity.json");
    await assertRejects(
      () => onDisk(disk).open(),
      WalCorruptError,
      "Log is damaged at d/identity.json: it is missing",
    );
    disk.plant("d/identity.json", new Uint8Array(9));
    await assertRejects(() => onDisk(disk).open(), WalCorruptError, "cannot be read");
    disk.plant("d/identity.json", identity);
    disk.names.filter((name) => name.startsWith("d/wal-")).forEach((name) => disk.lose(name));
    await assertRejects(
      () => onDisk(disk).open(),
      WalCorruptError,
      "Log is damaged at d: the log is missing",
    );
  });

  it("opens after a crash at any step of its initialization", async () => {
    for (let stop = 1;; stop++) {
      const disk = newDisk();
      let steps = 0;
      disk.fault = () => ++steps >= stop ? "EIO" : undefined;
      const begun = await onDisk(disk).open().then(() => true, () => false);
      disk.fault = () => undefined;
      disk.crash({
        sector: (_file, _offset, versions) => ({ version: versions }),
        name: () => true,
      });
      const after = onDisk(disk, {}, Object.assign(new Machine(), { boot: "boot-2" }));
      assertEquals((await after.open()).entries, [], `step ${stop}`);
      await after.close();
      if (begun) break;
    }
  });

  it("fails pending and later writes after a disk error", async () => {
    const disk = newDisk();
    const store = onDisk(disk);
    await store.open();
    await store.persist(persistOf({ entries: entriesFrom(1, 1, 1) }));
    disk.fault = (step) => step.type === "sync" ? "EIO" : undefined;
    const waiting = [2, 3].map((index) =>
      store.persist(persistOf({ entries: entriesFrom(index, 1, 1) }))
    );
    for (const one of waiting) await assertRejects(() => one, StoragePoisonedError, "EIO");
    disk.fault = () => undefined;
    const error = await assertRejects(() => store.persist(persistOf({})), StoragePoisonedError);
    assertEquals(error.full, false);
    await assertRejects(() => store.compact(1), StoragePoisonedError);
    await store.close();
    const after = onDisk(disk);
    assert((await after.open()).entries.length >= 1);
    await after.close();
  });

  it("bounds its open files regardless of the segment count", async () => {
    const disk = newDisk();
    const files = filesOn(disk);
    let [open, peak] = [0, 0];
    const counted: FileSystem = {
      ...files,
      open: async (path, mode) => {
        const file = await files.open(path, mode);
        peak = Math.max(peak, ++open);
        return { ...file, close: () => file.close().finally(() => open--) };
      },
    };
    const store = onDisk(disk, { files: counted });
    await store.open();
    for (let index = 1; index <= 200; index++) {
      await store.persist(persistOf({ entries: entriesFrom(index, 1, 1, 3000) }));
    }
    assertEquals(store.stats.segments, 200);
    assert(peak <= 6, `${peak} files were open at once`);
    await store.close();
    assertEquals(open, 0);
    const after = onDisk(disk);
    assertEquals((await after.open()).entries.length, 200);
    await after.close();
  });

  it("reports the first index that a restart would recover", async () => {
    const disk = newDisk();
    const store = onDisk(disk);
    await store.open();
    for (let index = 1; index <= 9; index++) {
      await store.persist(persistOf({ entries: entriesFrom(index, 1, 1, 3000) }));
    }
    assertEquals(store.stats.firstIndex, 1);
    await store.persist(persistOf({ snapshot: snapshotAt(7, 1) }));
    await store.compact(5);
    while (store.stats.segments > 4) await turn();
    assertEquals(store.stats.firstIndex, 6);
    await store.close();
    const after = onDisk(disk);
    assertEquals((await after.open([snapshotAt(7, 1)])).entries[0]!.index, 6);
    await after.persist(persistOf({ snapshot: snapshotAt(20, 1), resetLog: true }));
    assertEquals(after.stats.firstIndex, 21);
    await after.close();
  });

  it("releases the lock even if closing a file fails", async () => {
    const [disk, machine] = [newDisk(), new Machine()];
    const files = filesOn(disk);
    const broken: FileSystem = {
      ...files,
      open: async (path, mode) => {
        const file = await files.open(path, mode);
        if (!path.includes("wal-") || mode !== "write") return file;
        return { ...file, close: () => Promise.reject(new Error("EIO")) };
      },
    };
    const first = onDisk(disk, {}, machine);
    await first.open();
    await first.close();
    const store = onDisk(disk, { files: broken }, machine);
    await store.open();
    await store.persist(persistOf({ entries: entriesFrom(1, 1, 1) }));
    await assertRejects(() => store.close(), Error, "EIO");
    const next = onDisk(disk, {}, machine);
    await next.open();
    await next.close();
  });

  it("releases the lock when closed during open", async () => {
    const [disk, machine] = [newDisk(), new Machine()];
    const store = onDisk(disk, {}, machine);
    const opening = store.open();
    await store.close();
    await opening;
    await assertRejects(() => store.persist(persistOf({})), TypeError);
    const next = onDisk(disk, {}, machine);
    await next.open();
    await next.close();
  });

  it("deletes a partial reserve that does not fit", async () => {
    const disk = newDisk();
    disk.capacityBytes = 6000;
    const refused = onDisk(disk, { reserveBytes: 3000 });
    assertEquals((await assertRejects(() => refused.open(), StorageUnusableError)).code, "ENOSPC");
    assertEquals(disk.read("d/reserve"), undefined);
  });

  it("frees its reserve when the disk is full", async () => {
    const disk = newDisk();
    const store = onDisk(disk, { reserveBytes: 3000 });
    await store.open();
    assertEquals(disk.read("d/reserve")!.length, 3000);
    disk.capacityBytes = 0;
    const big = persistOf({ entries: entriesFrom(1, 1, 1, 9000) });
    const error = await assertRejects(() => store.persist(big), StoragePoisonedError);
    assertEquals(error.full, true);
    await store.close();
    assertEquals(disk.read("d/reserve"), undefined);
  });

  it("rejects out-of-range options", () => {
    assertThrows(() => onDisk(newDisk(), { segmentBytes: 100 }), RangeError, "segmentBytes");
    for (const inlineSyncBelowMs of [-1, NaN]) {
      assertThrows(() => onDisk(newDisk(), { inlineSyncBelowMs }), RangeError, "inlineSync");
    }
  });
});

describe("FileLogStore on real files", real, () => {
  const locksIn = async (directory: string) =>
    (await readdir(directory)).filter((name) => name.startsWith("lock"));

  async function inDirectory(work: (directory: string) => Promise<void>): Promise<void> {
    const directory = await mkdtemp(`${tmpdir()}/wal-`);
    try {
      await work(directory);
    } finally {
      await rm(directory, { recursive: true });
    }
  }

  it("locks out a second store in the same process until closed", () =>
    inDirectory(async (directory) => {
      const first = new FileLogStore({ ...baseOptions, directory, files: nodeFileSystem });
      await first.open();
      assertEquals((await locksIn(directory)).length, 2, "the lock and its liveness marker");
      const error = await assertRejects(
        () => new FileLogStore({ ...baseOptions, directory }).open(),
        DirectoryLockedError,
      );
      assertEquals(error.pid, process.pid);
      await first.close();
      assertEquals(await locksIn(directory), []);
    }));

  it("reports an unusable directory", needs("posix"), () =>
    inDirectory(async (directory) => {
      await writeFile(`${directory}/file`, "");
      const under = new FileLogStore({ ...baseOptions, directory: `${directory}/file/log` });
      const error = await assertRejects(() => under.open(), StorageUnusableError);
      assertEquals(error.code, "ENOTDIR");
      if (process.getuid?.() === 0) return; // root bypasses permissions
      await chmod(directory, 0o500);
      const readOnly = new FileLogStore({ ...baseOptions, directory });
      assertEquals(
        (await assertRejects(() => readOnly.open(), StorageUnusableError)).code,
        "EACCES",
      );
      await chmod(directory, 0o700);
    }));
});
