// @ts-nocheck: test code
/** The conformance suite for snapshot stores. */
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { sha256 } from "@noble/hashes/sha2.js";
import type { SnapshotMeta } from "../core/entry.ts";
import type { SnapshotStore } from "../log_store.ts";
import { SnapshotCorruptError } from "../storage_error.ts";
import { snapshotAt } from "../wal/_conformance.ts";

/** Storage that successive stores share, like processes on one disk. */
export interface SnapshotFixture {
  /** Creates a store over the previous one's data, whether or not it was closed. */
  store(): SnapshotStore;
  clean(): Promise<void>;
}

/** Returns deterministic test data. */
export function stateOf(bytes: number, seed = 1): Uint8Array {
  return Uint8Array.from({ length: bytes }, (_, i) => (i * 31 + seed * 17 + (i >> 8)) & 0xff);
}

/** Concatenates a source's chunks. */
export async function collected(source: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const bytes: number[] = [];
  for await (const chunk of source) bytes.push(...chunk);
  return Uint8Array.from(bytes);
}

/** Writes and commits a snapshot. */
export async function store(
  to: SnapshotStore,
  meta: SnapshotMeta,
  state: Uint8Array,
): Promise<void> {
  const sink = await to.create(meta);
  for (let at = 0; at < state.length; at += 700) await sink.write(state.subarray(at, at + 700));
  await sink.commit();
}

/** Describes the suite for one implementation. */
export function snapshotStoreConformance(
  name: string,
  createFixture: () => Promise<SnapshotFixture>,
  options: { readonly skip?: string | false } = {},
): void {
  async function at(work: (createFixture: SnapshotFixture) => Promise<void>): Promise<void> {
    const fixture = await createFixture();
    try {
      await work(fixture);
    } finally {
      await fixture.clean();
    }
  }

  describe(`${name} as a snapshot store`, { skip: options.skip ?? false }, () => {
    it("returns stored snapshots after a restart", () =>
      at(async (fixture) => {
        const before = fixture.store();
        assertEquals(await before.open(), []);
        assertEquals(before.latest(), undefined);
        for (const [i, bytes] of [0, 1, 1023, 1024, 1025, 5000].entries()) {
          await store(before, snapshotAt(i + 1, 2), stateOf(bytes));
        }
        assertEquals(before.latest()?.index, 6);
        await before.close();
        const after = fixture.store();
        assertEquals((await after.open()).map(({ index }) => index), [6, 5, 4, 3, 2, 1]);
        assertEquals(after.latest(6), snapshotAt(6, 2));
        assertEquals(after.latest(7), undefined);
        const source = await after.read(snapshotAt(6, 2).id);
        assertEquals(source.meta, snapshotAt(6, 2));
        assertEquals(source.digest, { sizeBytes: 5000, sha256: sha256(stateOf(5000)) });
        assertEquals(await collected(source), stateOf(5000));
        assertEquals(await collected(await after.read(snapshotAt(1, 2).id)), new Uint8Array());
        await after.close();
      }));

    it("replaces a snapshot with the same ID", () =>
      at(async (fixture) => {
        const snapshots = fixture.store();
        await snapshots.open();
        await store(snapshots, snapshotAt(1, 1), stateOf(3000));
        await store(snapshots, snapshotAt(1, 1), stateOf(2000));
        assertEquals(await collected(await snapshots.read(snapshotAt(1, 1).id)), stateOf(2000));
        await snapshots.close();
      }));

    it("reads from any offset", () =>
      at(async (fixture) => {
        const snapshots = fixture.store();
        await snapshots.open();
        await store(snapshots, snapshotAt(1, 1), stateOf(3000));
        for (const offset of [0, 1, 1023, 1024, 1025, 2048, 2999, 3000]) {
          const source = await snapshots.read(snapshotAt(1, 1).id, { offset });
          assertEquals(await collected(source), stateOf(3000).subarray(offset), `${offset}`);
        }
        await assertRejects(
          () => snapshots.read(snapshotAt(1, 1).id, { offset: 3001 }),
          RangeError,
        );
        await assertRejects(() => snapshots.read("none"), RangeError);
        await snapshots.close();
      }));

    it("hides uncommitted and aborted snapshots", () =>
      at(async (fixture) => {
        const snapshots = fixture.store();
        await snapshots.open();
        const dropped = await snapshots.create(snapshotAt(1, 1));
        await dropped.write(stateOf(2000));
        assertEquals(snapshots.latest(), undefined);
        await dropped.abort();
        await dropped.abort();
        await assertRejects(() => dropped.write(stateOf(1)), TypeError);
        const unfinished = await snapshots.create(snapshotAt(2, 1));
        await unfinished.write(stateOf(2000));
        const after = fixture.store();
        assertEquals(await after.open(), []);
        await after.close();
        await snapshots.close();
      }));

    it("rejects an ID that is unsafe in a file name", () =>
      at(async (fixture) => {
        const snapshots = fixture.store();
        await snapshots.open();
        for (const id of ["", "../x", "A", "a".repeat(65)]) {
          await assertRejects(() => snapshots.create({ ...snapshotAt(1, 1), id }), RangeError);
        }
        await snapshots.close();
      }));

    it("resumes a transfer only for the same leader, term and ID", () =>
      at(async (fixture) => {
        const snapshots = fixture.store();
        await snapshots.open();
        const meta = snapshotAt(9, 3);
        const state = stateOf(5000);
        const origin = { leader: "a", term: 3 };
        const first = await snapshots.receive(meta, origin);
        await first.write(state.subarray(0, 1500));
        await first.suspend();
        const second = await snapshots.receive(meta, origin);
        assertEquals(second.offset, 1500);
        await second.write(state.subarray(1500));
        await second.commit({ sizeBytes: 5000, sha256: sha256(state) });
        assertEquals(await collected(await snapshots.read(meta.id)), state);
        const other = await snapshots.receive(snapshotAt(10, 3), origin);
        await other.write(state);
        await other.suspend();
        const restarted = await snapshots.receive(snapshotAt(10, 3), { leader: "a", term: 4 });
        assertEquals(restarted.offset, 0);
        await restarted.abort();
        await snapshots.close();
      }));

    it("rejects a transfer whose digest does not match", () =>
      at(async (fixture) => {
        const snapshots = fixture.store();
        await snapshots.open();
        const sink = await snapshots.receive(snapshotAt(9, 3), { leader: "a", term: 3 });
        await sink.write(stateOf(100));
        const digest = { sizeBytes: 100, sha256: sha256(stateOf(100, 2)) };
        await assertRejects(() => sink.commit(digest), SnapshotCorruptError);
        assertEquals(snapshots.latest(), undefined);
        const again = await snapshots.receive(snapshotAt(9, 3), { leader: "a", term: 3 });
        assertEquals(again.offset, 0);
        await snapshots.close();
      }));

    it("retains the newest at or before the mark, and all after it", () =>
      at(async (fixture) => {
        const snapshots = fixture.store();
        await snapshots.open();
        for (const index of [1, 2, 3, 4, 5]) {
          await store(snapshots, snapshotAt(index, 1), stateOf(10));
        }
        await snapshots.retain(2, 4);
        assertEquals(await indexes(snapshots, 5), [3, 4, 5]);
        await snapshots.retain(0, 5);
        assertEquals(await indexes(snapshots, 5), [5]);
        await snapshots.remove(snapshotAt(5, 1).id);
        await snapshots.remove("none");
        assertEquals(snapshots.latest(), undefined);
        await snapshots.close();
      }));
  });
}

async function indexes(from: SnapshotStore, maxIndex: number): Promise<number[]> {
  const found: number[] = [];
  for (let index = 1; index <= maxIndex; index++) {
    try {
      const source = await from.read(snapshotAt(index, 1).id);
      await source.close();
      found.push(index);
    } catch (error) {
      assert(error instanceof RangeError);
    }
  }
  return found;
}
