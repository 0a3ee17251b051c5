/** The conformance suite for log stores. */
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import type { ClusterConfig, Entry, HardState, Index, SnapshotMeta, Term } from "../core/entry.ts";
import type { LogStore, Persist } from "../log_store.ts";
import { WalCorruptError } from "../storage_error.ts";
import { LogImage } from "./core/log_image.ts";

/** Storage that successive stores share, like processes on one disk. */
export interface LogFixture {
  /** Creates a store over the data of the previous, closed one. */
  store(): LogStore;
  clean(): Promise<void>;
}

let token = 0;

/** Returns an entry whose data depends on its index and term. */
export function entryAt(index: Index, term: Term, bytes = 8): Entry {
  return { index, term, kind: "command", data: new Uint8Array(bytes).fill(index * 7 + term) };
}

/** Returns consecutive entries. */
export function entriesFrom(first: Index, count: number, term: Term, bytes = 8): Entry[] {
  return Array.from({ length: count }, (_, i) => entryAt(first + i, term, bytes));
}

/** Returns a `persist` effect with defaults. */
export function persistOf(parts: Partial<Persist>): Persist {
  return { type: "persist", token: ++token, entries: [], sync: true, ...parts };
}

export function hard(term: Term, commit: Index, votedFor?: string): HardState {
  return { term, votedFor, commit };
}

const config: ClusterConfig = {
  voters: ["a", "b", "c"],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  addresses: [],
};

export function snapshotAt(index: Index, term: Term): SnapshotMeta {
  return { index, term, config, configIndex: 0, id: `s-${index}-${term}` };
}

/** Describes the suite for one implementation. */
export function logStoreConformance(
  name: string,
  createFixture: () => Promise<LogFixture>,
  options: { readonly skip?: string | false; readonly runs?: number } = {},
): void {
  const { skip = false, runs = 20 } = options;

  async function at(work: (createFixture: LogFixture) => Promise<void>): Promise<void> {
    const fixture = await createFixture();
    try {
      await work(fixture);
    } finally {
      await fixture.clean();
    }
  }

  describe(`${name} as a log store`, { skip }, () => {
    it("starts empty", () =>
      at(async (fixture) => {
        const store = fixture.store();
        const { storageId, ...opened } = await store.open();
        assertEquals(opened, {
          hardState: { term: 0, votedFor: undefined, commit: 0 },
          snapshot: undefined,
          entries: [],
          tornBytes: 0,
          knownStorages: [],
        });
        assert(storageId.length > 0 && storageId.length <= 64);
        await store.close();
      }));

    it("persists its storage ID and those of other members", () =>
      at(async (fixture) => {
        const before = fixture.store();
        const { storageId } = await before.open();
        const b = { id: "b", storageId: "0b", since: 1, address: "new-b:1" };
        await before.remember([{ id: "__proto__", storageId: "0a", since: 1 }]);
        await before.remember([b, { id: "cé", storageId: "0c", since: 7 }]);
        await before.persist(persistOf({ entries: entriesFrom(1, 1, 1) }));
        await before.close();
        await assertRejects(() => before.remember([b]), TypeError);
        const after = fixture.store();
        const opened = await after.open();
        assertEquals(opened.storageId, storageId);
        assertEquals(opened.knownStorages, [b, { id: "cé", storageId: "0c", since: 7 }]);
        await after.close();
      }));

    it("lists snapshots through a callback during open", () =>
      at(async (fixture) => {
        const store = fixture.store();
        const refused = new Error("the snapshots cannot be read");
        await assertRejects(
          () => store.open(() => Promise.reject(refused)),
          Error,
          "the snapshots",
        );
        await store.close();
        const again = fixture.store();
        let calls = 0;
        await again.open(() => {
          calls++;
          return Promise.resolve([]);
        });
        assertEquals(calls, 1);
        await again.close();
      }));

    it("recovers persisted entries and hard state", () =>
      at(async (fixture) => {
        const entries: Entry[] = [
          { index: 1, term: 1, kind: "config", data: new Uint8Array([1, 2, 3]) },
          { index: 2, term: 2, kind: "noop", data: new Uint8Array() },
          { index: 3, term: 2, kind: "command", data: new Uint8Array(1000).fill(9) },
        ];
        const before = fixture.store();
        await before.open();
        await before.persist(persistOf({ entries, hardState: hard(2, 1, "näme") }));
        await before.close();
        const after = fixture.store();
        const opened = await after.open();
        assertEquals(opened.hardState, hard(2, 1, "näme"));
        assertEquals(opened.entries.map(plain), entries);
        await after.close();
      }));

    it("resolves calls in order, including barriers and unsynced writes", () =>
      at(async (fixture) => {
        const store = fixture.store();
        await store.open();
        const order: number[] = [];
        const effects = [
          persistOf({ entries: entriesFrom(1, 2, 1) }),
          persistOf({}),
          persistOf({ hardState: hard(1, 1), sync: false }),
          persistOf({ entries: entriesFrom(3, 1, 1) }),
          persistOf({ sync: false }),
        ];
        await Promise.all(
          effects.map((effect, i) => store.persist(effect).then(() => order.push(i))),
        );
        assertEquals(order, [0, 1, 2, 3, 4]);
        assertEquals(store.stats.batches, 5);
        assertEquals(store.stats.pendingBatches, 0);
        assertEquals(store.stats.lastIndex, 3);
        await store.close();
      }));

    it("keeps the latest write of each index", () =>
      at(async (fixture) => {
        const store = fixture.store();
        await store.open();
        await store.persist(persistOf({ entries: entriesFrom(1, 5, 1) }));
        await store.persist(persistOf({ truncateFrom: 3, entries: entriesFrom(3, 1, 2) }));
        await store.persist(persistOf({ truncateFrom: 2 }));
        await store.persist(persistOf({ entries: entriesFrom(2, 1, 3) }));
        await store.close();
        const after = fixture.store();
        const { entries } = await after.open();
        assertEquals(entries.map(({ index, term }) => [index, term]), [[1, 1], [2, 3]]);
        await after.close();
      }));

    it("rejects gaps and overwrites without truncation, leaving the log unchanged", () =>
      at(async (fixture) => {
        const store = fixture.store();
        await store.open();
        await store.persist(persistOf({ entries: entriesFrom(1, 2, 1) }));
        await assertRejects(
          () => store.persist(persistOf({ entries: entriesFrom(4, 1, 1) })),
          RangeError,
        );
        await assertRejects(
          () => store.persist(persistOf({ entries: [entryAt(3, 1), entryAt(5, 1)] })),
          RangeError,
        );
        await assertRejects(
          () => store.persist(persistOf({ entries: entriesFrom(2, 1, 1) })),
          RangeError,
        );
        await assertRejects(() => store.persist(persistOf({ resetLog: true })), RangeError);
        await store.persist(persistOf({ entries: entriesFrom(3, 1, 1) }));
        await store.close();
        const after = fixture.store();
        assertEquals((await after.open()).entries.length, 3);
        await after.close();
      }));

    it("recovers the marked snapshot and its trailing entries", () =>
      at(async (fixture) => {
        const store = fixture.store();
        await store.open();
        await store.persist(persistOf({ entries: entriesFrom(1, 10, 1), hardState: hard(1, 8) }));
        await store.persist(persistOf({ snapshot: snapshotAt(8, 1) }));
        await store.close();
        const after = fixture.store();
        const opened = await after.open([snapshotAt(5, 1), snapshotAt(8, 1), snapshotAt(20, 1)]);
        assertEquals(opened.snapshot, snapshotAt(8, 1));
        assertEquals(opened.entries.length, 10);
        await after.close();
      }));

    it("recovers an unmarked snapshot that matches an entry", () =>
      at(async (fixture) => {
        const store = fixture.store();
        await store.open();
        await store.persist(persistOf({ entries: entriesFrom(1, 10, 1), hardState: hard(1, 2) }));
        await store.close();
        const after = fixture.store();
        const opened = await after.open([snapshotAt(5, 1), snapshotAt(7, 2)]);
        assertEquals(opened.snapshot, snapshotAt(5, 1));
        assertEquals(opened.hardState.commit, 5);
        await after.close();
      }));

    it("resets the log to a received snapshot", () =>
      at(async (fixture) => {
        const store = fixture.store();
        await store.open();
        await store.persist(persistOf({ entries: entriesFrom(1, 10, 1), hardState: hard(1, 3) }));
        await store.persist(persistOf({
          snapshot: snapshotAt(6, 3),
          resetLog: true,
          hardState: hard(3, 6),
        }));
        await store.persist(persistOf({ entries: entriesFrom(7, 2, 3) }));
        await store.close();
        const after = fixture.store();
        const opened = await after.open([snapshotAt(6, 3), snapshotAt(2, 1)]);
        assertEquals(opened.snapshot, snapshotAt(6, 3));
        assertEquals(opened.entries.map(({ index, term }) => [index, term]), [[7, 3], [8, 3]]);
        await after.close();
        const lost = fixture.store();
        await assertRejects(() => lost.open([snapshotAt(2, 1)]), WalCorruptError);
      }));

    it("rejects use before open and after close", () =>
      at(async (fixture) => {
        const store = fixture.store();
        await assertRejects(() => store.persist(persistOf({})), TypeError);
        await store.open();
        await assertRejects(() => store.open(), TypeError);
        await store.close();
        await store.close();
        await assertRejects(() => store.persist(persistOf({})), TypeError);
      }));

    it("matches a model through appends, truncations, snapshots, compaction and restarts", async () =>
      await fc.assert(
        fc.property(
          fc.array(fc.tuple(fc.nat(9), fc.nat(1000)), { maxLength: 60 }),
          (acts) =>
            at(async (fixture) => {
              const model = new LogImage();
              let snapshots: SnapshotMeta[] = [];
              let store = fixture.store();
              await store.open();
              let term = 1;
              const persist = async (parts: Partial<Persist>) => {
                const effect = persistOf(parts);
                model.persist(effect);
                await store.persist(effect);
              };
              for (const [act, size] of acts) {
                const last = model.nextIndex - 1;
                if (act <= 4) {
                  await persist({ entries: entriesFrom(last + 1, 1 + act, term, size) });
                } else if (act === 5 && last > model.hardState.commit) {
                  const from = Math.max(
                    model.hardState.commit + 1,
                    last - size % 3,
                    model.firstIndex,
                  );
                  term++;
                  await persist({ truncateFrom: from, entries: entriesFrom(from, 1, term) });
                } else if (act === 6) {
                  await persist({ hardState: hard(term, last), sync: false });
                } else if (act === 7 && last >= model.firstIndex) {
                  const snapshot = snapshotAt(last, model.termAt(last)!);
                  snapshots = [
                    ...snapshots.filter(({ id }) => id !== snapshot.id),
                    snapshot,
                  ].slice(-3);
                  await persist({ snapshot, hardState: hard(term, last) });
                  await store.compact(last - size % 5);
                } else if (act === 8 && size % 4 === 0) {
                  const snapshot = snapshotAt(last + 1 + size, ++term);
                  snapshots = [snapshot];
                  await persist({
                    snapshot,
                    resetLog: true,
                    hardState: hard(term, snapshot.index),
                  });
                } else if (act === 9) {
                  await store.close();
                  store = fixture.store();
                  const opened = await store.open(snapshots);
                  const wanted = model.snapshotAmong(snapshots);
                  assert(wanted !== "lost");
                  assertEquals(opened.snapshot?.index, wanted?.index);
                  assertEquals(opened.hardState.term, model.hardState.term);
                  // Compaction frees whole segments, so compacted entries may remain.
                  const from = Math.max(model.firstIndex, (wanted?.index ?? 0) + 1);
                  assert((opened.entries[0]?.index ?? from) <= from);
                  assertEquals(
                    opened.entries.filter(({ index }) => index >= from).map(plain),
                    model.entries.filter(({ index }) => index >= from).map(plain),
                  );
                }
              }
              await store.close();
            }),
        ),
        { numRuns: runs },
      ));
  });
}

/** Copies an entry's data into a plain `Uint8Array` for comparison. */
export function plain({ index, term, kind, data }: Entry): Entry {
  return { index, term, kind, data: new Uint8Array(data) };
}
