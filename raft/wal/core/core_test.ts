// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertThrows } from "@std/assert";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { LogOnDisk } from "../../../sim/disk/log_on_disk.ts";
import { Streams } from "../../../kit/pure/prng.ts";
import type { SnapshotMeta } from "../../core/entry.ts";
import type { Persist } from "../../log_store.ts";
import { StoragePoisonedError } from "../../storage_error.ts";
import { entriesFrom, entryAt, hard, persistOf, snapshotAt } from "../_conformance.ts";
import { smallLog } from "../_harness_log.ts";
import { castagnoli } from "./checksum.ts";
import type { WalOptions } from "./wal_contract.ts";
import type { DiskStep } from "./step.ts";

/** A log on a manually stepped disk. */
class Bench {
  readonly disk = new SimDisk(new Streams(1).named("disk"));
  log: LogOnDisk;
  readonly options: WalOptions;

  constructor(options: WalOptions = smallLog) {
    this.options = options;
    this.log = new LogOnDisk(this.disk, options, { expected: false, snapshots: [] });
  }

  append(parts: Partial<Persist>): number {
    const effect = persistOf(parts);
    this.log.step({ type: "append", effect });
    return effect.token;
  }

  /** Runs until idle. @returns The disk steps and the emitted effects. */
  run(): { steps: DiskStep["type"][]; emitted: unknown[] } {
    const steps: DiskStep["type"][] = [];
    const emitted: unknown[] = [...this.log.step({ type: "flush" })];
    while (this.log.lanes.length > 0) {
      for (const lane of this.log.lanes) {
        steps.push(this.log.pending(lane)!.type);
        emitted.push(...this.log.perform(lane));
      }
    }
    return { steps, emitted };
  }

  reopen(snapshots: readonly SnapshotMeta[] = []): LogOnDisk {
    return this.log = new LogOnDisk(this.disk, this.options, { expected: true, snapshots });
  }
}

describe("WalCore", () => {
  it("group-commits staged batches and acknowledges the last token", () => {
    const bench = new Bench();
    bench.append({ entries: entriesFrom(1, 2, 1) });
    bench.append({ entries: entriesFrom(3, 2, 1) });
    const last = bench.append({ hardState: hard(1, 1) });
    assertEquals(bench.run(), {
      steps: ["write", "sync"],
      emitted: [{ type: "durable", token: last }],
    });
  });

  it("stages appends during a write and flushes them next", () => {
    const bench = new Bench();
    bench.append({ entries: entriesFrom(1, 1, 1) });
    bench.log.step({ type: "flush" });
    bench.append({ entries: entriesFrom(2, 1, 1) });
    bench.append({ entries: entriesFrom(3, 1, 1) });
    assertEquals(bench.log.step({ type: "flush" }), []);
    assertEquals(bench.log.lanes, ["log"]);
    assertEquals(bench.run().steps, ["write", "sync", "write", "sync"]);
  });

  it("does not sync for a commit index alone", () => {
    const bench = new Bench();
    bench.append({ entries: entriesFrom(1, 1, 1) });
    bench.run();
    const token = bench.append({ hardState: hard(1, 1), sync: false });
    assertEquals(bench.run(), { steps: ["write"], emitted: [{ type: "durable", token }] });
  });

  it("acknowledges a barrier after earlier writes, without I/O of its own", () => {
    const bench = new Bench();
    const alone = bench.append({});
    assertEquals(bench.run(), { steps: [], emitted: [{ type: "durable", token: alone }] });
    bench.append({ entries: entriesFrom(1, 1, 1) });
    const after = bench.append({});
    assertEquals(bench.run(), {
      steps: ["write", "sync"],
      emitted: [{ type: "durable", token: after }],
    });
  });

  it("makes the next segment durable before sealing the current one", () => {
    const bench = new Bench();
    bench.append({ entries: [entryAt(1, 1, 1200)] });
    bench.run();
    bench.append({ entries: [entryAt(2, 1, 1200)] });
    const { steps } = bench.run();
    assertEquals(steps.slice(0, 4), ["write", "sync", "rename", "syncDirectory"]);
    assertEquals(steps.slice(4, 8), ["write", "sync", "write", "sync"]);
    assertEquals(bench.log.core.segments.length, 2);
  });

  it("extends a segment for an oversized batch", () => {
    const bench = new Bench();
    for (const [i, bytes] of [10, 9000, 10, 5000, 10].entries()) {
      bench.append({ entries: [entryAt(i + 1, 1, bytes)] });
      bench.run();
    }
    const { entries } = bench.reopen().recovery.opened;
    assertEquals(entries.map(({ data }) => data.length), [10, 9000, 10, 5000, 10]);
  });

  it("keeps hard state and marks when their segments are dropped", () => {
    const bench = new Bench();
    const state = { hardState: hard(7, 1, "c"), snapshot: snapshotAt(1, 1) };
    bench.append({ entries: [entryAt(1, 1, 1000)], ...state });
    bench.run();
    for (let index = 2; index < 8; index++) {
      bench.append({ entries: [entryAt(index, 7, 1200)] });
      bench.run();
    }
    bench.log.step({ type: "compact", through: 1 });
    bench.run();
    assertEquals(bench.log.core.segments[0]!.seq, 2);
    const { opened, unmarked } = bench.reopen([snapshotAt(1, 1)]).recovery;
    assertEquals(opened.hardState, hard(7, 1, "c"));
    assertEquals(opened.snapshot, snapshotAt(1, 1));
    assertEquals(unmarked, undefined);
    assertEquals(opened.entries.map(({ index }) => index), [2, 3, 4, 5, 6, 7]);
  });

  it("drops nothing before a mark is durable, and keeps one file as a spare", () => {
    const bench = new Bench();
    for (let index = 1; index < 8; index++) {
      bench.append({ entries: [entryAt(index, 1, 1050)], hardState: hard(1, index) });
      bench.run();
    }
    bench.log.step({ type: "compact", through: 6 });
    assertEquals(bench.run().steps, []);
    assertEquals(bench.log.core.segments.length, 7);
    bench.append({ snapshot: snapshotAt(6, 1) });
    const { steps } = bench.run();
    assertEquals(steps.filter((type) => type === "remove").length, 6);
    assertEquals(bench.log.core.segments.map(({ seq }) => seq), [7]);
    assert(bench.disk.names.includes("spare.log"));
  });

  it("records durability once when idle", () => {
    const bench = new Bench();
    bench.append({ entries: entriesFrom(1, 1, 1) });
    bench.run();
    bench.log.step({ type: "idle" });
    assertEquals(bench.run().steps, ["write", "sync"]);
    bench.log.step({ type: "idle" });
    assertEquals(bench.run().steps, []);
  });

  it("acknowledges nothing after a failure at any disk step", () => {
    for (let failing = 1;; failing++) {
      const bench = new Bench();
      let steps = 0;
      bench.disk.fault = () => ++steps === failing ? "EIO" : undefined;
      bench.append({ entries: [entryAt(1, 1, 1200)] });
      const first = bench.run().emitted as { type: string }[];
      const poisoned = first.some(({ type }) => type === "poisoned");
      if (!poisoned) {
        bench.append({ entries: [entryAt(2, 1, 1200)] });
        const { emitted } = bench.run() as { emitted: { type: string }[] };
        if (steps < failing) break;
        assertEquals(emitted.at(-1)?.type, "poisoned", `step ${failing}`);
      }
      assertThrows(() => bench.append({ entries: entriesFrom(3, 1, 1) }), TypeError);
      assertEquals(bench.run().emitted, []);
      assertEquals(bench.log.step({ type: "close" }), [{ type: "closed" }]);
    }
  });

  for (const code of ["ENOSPC", "EDQUOT", "EFBIG"]) {
    it(`tolerates ${code} for the spare, and fails once it needs a new segment`, () => {
      const bench = new Bench();
      bench.disk.fullCode = code;
      bench.append({ entries: [entryAt(1, 1, 600)] });
      bench.disk.capacityBytes = 2100;
      assertEquals(bench.run().emitted.length, 1);
      bench.append({ entries: [entryAt(2, 1, 600)] });
      assertEquals((bench.run().emitted as { type: string }[]).map(({ type }) => type), [
        "durable",
      ]);
      bench.append({ entries: [entryAt(3, 1, 1000)] });
      const { emitted } = bench.run() as { emitted: readonly { type: string; error?: unknown }[] };
      assertEquals(emitted.map(({ type }) => type), ["poisoned"]);
      assert(new StoragePoisonedError(emitted[0]!.error).full);
      bench.disk.capacityBytes = Infinity;
      assertEquals(bench.reopen().recovery.opened.entries.length, 2);
    });
  }

  it("deletes a partial spare on a full disk", () => {
    const bench = new Bench();
    bench.disk.capacityBytes = 3000;
    bench.append({ entries: [entryAt(1, 1, 600)] });
    bench.run();
    assert(!bench.disk.names.includes("spare.tmp"));
    bench.append({ entries: [entryAt(2, 1, 600)] });
    bench.disk.fault = ({ type }) => type === "remove" || type === "create" ? "ENOSPC" : undefined;
    bench.run(); // terminates even though the removal fails
    assertEquals(bench.log.step({ type: "close" }), []);
    assertEquals(bench.run().emitted, [{ type: "closed" }]);
  });

  it("recovers segments written with another checksum algorithm", () => {
    const bench = new Bench();
    bench.append({ entries: [entryAt(1, 1, 1200)] });
    bench.run();
    const other = { ...smallLog, checksum: castagnoli };
    const log = new LogOnDisk(bench.disk, other, { expected: true, snapshots: [] });
    assertEquals(log.recovery.opened.entries.length, 1);
  });
});
