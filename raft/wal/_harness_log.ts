/** Writes, crashes and recovers a log on a simulated disk, and compares it with a model. */
import { assert, assertEquals } from "@std/assert";
import type { Prng } from "../../kit/pure/prng.ts";
import { type CrashPolicy, drawnCrash, keepAll, loseAll, SimDisk } from "../../sim/disk/disk.ts";
import { between, chance } from "../../sim/draw.ts";
import { LogOnDisk } from "../../sim/disk/log_on_disk.ts";
import { Streams } from "../../kit/pure/prng.ts";
import type { Index, SnapshotMeta } from "../core/entry.ts";
import type { Persist, RecoveredLog } from "../log_store.ts";
import { entriesFrom, hard, persistOf, snapshotAt } from "./_conformance.ts";
import { ieee } from "./core/checksum.ts";
import type { WalOptions } from "./core/wal_contract.ts";
import { LogImage } from "./core/log_image.ts";

/** Small segments, so that short runs roll over often. */
export const smallLog: WalOptions = {
  storageId: Uint8Array.from({ length: 16 }, (_, i) => 17 * i + 3),
  segmentBytes: 2048,
  checksum: ieee,
};

/** A log's contents, independent of compaction. */
export function contentsOf(
  { hardState, snapshot, entries }: Omit<RecoveredLog, "tornBytes">,
): string {
  const from = (snapshot?.index ?? 0) + 1;
  const after = entries.filter(({ index }) => index >= from);
  return JSON.stringify([
    hardState.term,
    hardState.votedFor ?? "",
    hardState.commit,
    snapshot?.id ?? "",
    after.map(({ index, term, data }) => [index, term, data.length, data[0] ?? 0]),
  ]);
}

/** The sequence of effects and the expected contents after each. */
export class LogModel {
  /** All submitted effects. */
  readonly effects: Persist[] = [];
  /** The snapshot store's contents. */
  snapshots: SnapshotMeta[] = [];
  /** The log after all effects. */
  image = new LogImage();

  add(effect: Persist): void {
    this.effects.push(effect);
    this.image.persist(effect);
  }

  /** The expected state after the first `count` effects. */
  contentsAfter(count: number): string {
    const image = new LogImage();
    for (const effect of this.effects.slice(0, count)) image.persist(effect);
    const snapshot = image.snapshotAmong(this.snapshots);
    if (snapshot === "lost") return "lost";
    const commit = Math.max(image.hardState.commit, snapshot?.index ?? 0);
    return contentsOf({
      hardState: { ...image.hardState, commit },
      snapshot,
      entries: image.entries,
    });
  }

  /** Counts the recovered effects, at least `min`. @throws {AssertionError} None match. */
  countOf(opened: RecoveredLog, min: number): number {
    const found = contentsOf(opened);
    for (let count = this.effects.length; count >= min; count--) {
      if (this.contentsAfter(count) === found) return count;
    }
    assertEquals(
      found,
      this.contentsAfter(min),
      `recovered less than ${min} acknowledged effects`,
    );
    return min;
  }

  /** Discards the effects after `count`, which a crash lost. */
  keep(count: number): void {
    this.effects.length = count;
    this.image = new LogImage();
    for (const effect of this.effects) this.image.persist(effect);
  }
}

/** Runs a log through crashes and restarts on one disk. */
export class CrashHarness {
  readonly disk: SimDisk;
  /** The expected contents. */
  readonly model = new LogModel();
  /** The number of the model's effects that were acknowledged as durable. */
  acknowledged = 0;
  /** Torn bytes that the last recovery discarded. */
  tornBytes = 0;
  /** The running log. */
  log: LogOnDisk;
  readonly #random: Prng;
  readonly #options: WalOptions;
  readonly #byToken = new Map<number, number>();
  /** Whether the disk has failed since the last restart. */
  poisoned = false;
  #term = 1;
  #exists = false;

  /** @param random Decides everything. */
  constructor(random: Prng, options: WalOptions = smallLog) {
    this.#random = random;
    this.#options = options;
    this.disk = new SimDisk(random);
    this.log = this.#begin();
  }

  /** Stages a random effect, sometimes followed by `flush` or `idle`. */
  append(): void {
    if (this.poisoned) return;
    const { model } = this;
    const random = this.#random;
    const last = model.image.nextIndex - 1;
    const commit = model.image.hardState.commit;
    const act = random();
    if (act < 0.5) {
      const entries = entriesFrom(
        last + 1,
        between(random, 1, 4),
        this.#term,
        between(random, 0, 90),
      );
      const withState = chance(random, 0.3) ? { hardState: hard(this.#term, commit, "b") } : {};
      this.#submit({ entries, ...withState });
    } else if (act < 0.62 && last > commit) {
      const from = between(random, Math.max(commit + 1, last - 3), last);
      this.#term++;
      this.#submit({
        truncateFrom: from,
        entries: entriesFrom(from, between(random, 0, 2), this.#term),
        hardState: hard(this.#term, commit),
      });
    } else if (act < 0.74) {
      this.#submit({ hardState: hard(this.#term, between(random, commit, last)), sync: false });
    } else if (act < 0.82) {
      this.#submit({
        hardState: hard(++this.#term, commit, chance(random, 0.5) ? "c" : undefined),
      });
    } else if (act < 0.87) this.#submit({ sync: chance(random, 0.5) });
    else if (act < 0.96) this.#snapshot(commit);
    else this.#receive(last);
    if (chance(random, 0.7)) this.#observe(this.log.step({ type: "flush" }));
    if (chance(random, 0.05)) this.#observe(this.log.step({ type: "idle" }));
  }

  /** Performs one disk step on a random lane. @returns Whether any was pending. */
  turn(): boolean {
    const { lanes } = this.log;
    const lane = lanes[Math.floor(this.#random() * lanes.length)];
    if (lane === undefined) return false;
    this.#observe(this.log.perform(lane));
    return true;
  }

  /** Completes all pending writes. */
  drain(): void {
    this.#observe(this.log.step({ type: "flush" }));
    while (this.turn());
  }

  /** Shuts down cleanly. */
  close(): void {
    this.#observe(this.log.step({ type: "close" }));
    while (this.turn());
  }

  /** Simulates a power failure, then recovers and verifies the log. */
  crash(policy: CrashPolicy): void {
    this.disk.crash(policy);
    this.restart();
  }

  /** Recovers and verifies the log. */
  restart(): void {
    this.poisoned = false;
    this.log = this.#begin();
    this.check(this.log.recovery.opened);
    this.tornBytes = this.log.recovery.opened.tornBytes;
    // Recover again: the repair must not have changed the contents.
    const again = new LogOnDisk(this.disk, this.#options, {
      expected: true,
      snapshots: this.model.snapshots,
    });
    assertEquals(contentsOf(again.recovery.opened), contentsOf(this.log.recovery.opened));
    assertEquals(again.recovery.opened.tornBytes, 0);
    this.log = again;
    const { unmarked, opened } = this.log.recovery;
    this.model.keep(this.model.countOf(opened, this.acknowledged));
    this.#byToken.clear();
    this.#term = Math.max(opened.hardState.term, 1) + 1;
    if (unmarked !== undefined) this.#submit({ snapshot: unmarked });
    if (opened.hardState.commit > this.model.image.hardState.commit) {
      this.#submit({ hardState: hard(this.#term, opened.hardState.commit) });
    }
    this.drain();
  }

  /** Asserts that `opened` reflects a prefix of the effects that includes all acknowledged ones. */
  check(opened: RecoveredLog): void {
    this.model.countOf(opened, this.acknowledged);
    opened.entries.forEach(({ index, data, term }, i) => {
      assertEquals(index, opened.entries[0]!.index + i);
      assert(data.every((byte) => byte === (index * 7 + term) % 256));
    });
  }

  /** Returns an independent copy of the disk. */
  forkedDisk(): SimDisk {
    return this.disk.fork();
  }

  #begin(): LogOnDisk {
    const found = { expected: this.#exists, snapshots: this.model.snapshots };
    const log = new LogOnDisk(this.disk, this.#options, found);
    this.#exists = true;
    return log;
  }

  #snapshot(commit: Index): void {
    const term = this.model.image.termAt(commit);
    if (term === undefined) return;
    this.#store(snapshotAt(commit, term));
    if (chance(this.#random, 0.8)) {
      this.#submit({ snapshot: snapshotAt(commit, term) });
      const through = Math.max(0, commit - between(this.#random, 0, 4));
      this.#observe(this.log.step({ type: "compact", through }));
    }
  }

  #receive(last: Index): void {
    const snapshot = snapshotAt(last + between(this.#random, 0, 5), ++this.#term);
    this.#store(snapshot);
    this.#submit({ snapshot, resetLog: true, hardState: hard(this.#term, snapshot.index) });
  }

  #store(snapshot: SnapshotMeta): void {
    const others = this.model.snapshots.filter(({ id }) => id !== snapshot.id);
    // Keep every snapshot, since retention is not under test.
    this.model.snapshots = [...others, snapshot];
  }

  #submit(parts: Partial<Persist>): void {
    const effect = persistOf(parts);
    this.log.step({ type: "append", effect });
    this.model.add(effect);
    this.#byToken.set(effect.token, this.model.effects.length);
  }

  #observe(effects: ReturnType<LogOnDisk["step"]>): void {
    for (const effect of effects) {
      if (effect.type === "poisoned") this.poisoned = true;
      if (effect.type !== "durable") continue;
      assert(!this.poisoned, "acknowledged after the disk failed");
      const count = this.#byToken.get(effect.token)!;
      for (let i = count; i > this.acknowledged; i--) {
        const { sync, entries, hardState, snapshot, truncateFrom } = this.model.effects[i - 1]!;
        const empty = entries.length === 0 && hardState === undefined && snapshot === undefined &&
          truncateFrom === undefined;
        if (!sync || empty) continue;
        this.acknowledged = i;
        break;
      }
    }
  }
}

/** Observations across restarts. */
export interface CrashReport {
  /** Crashes of the machine or of the process. */
  crashes: number;
  /** Torn tails discarded. */
  torn: number;
  /** Runs that ended with a disk failure. */
  poisoned: number;
  /** The peak number of segments. */
  segments: number;
}

/**
 * Runs a log several times on one disk. Each run ends with a power failure, a process crash, a
 * clean shutdown or a disk failure.
 *
 * @throws {Error} When recovery contradicts the model. The message names the seed.
 */
export function runCrashSeed(seed: number): CrashReport {
  const random = new Streams(seed).named("log");
  const harness = new CrashHarness(random);
  const report = { crashes: 0, torn: 0, poisoned: 0, segments: 0 };
  try {
    for (let runs = between(random, 1, 6); runs > 0; runs--) {
      const failing = chance(random, 0.2);
      for (let acts = between(random, 5, 60); acts > 0; acts--) {
        if (failing && chance(random, 0.05)) {
          harness.disk.fault = () =>
            chance(random, 0.5) ? "EIO" : chance(random, 0.5) ? "ENOSPC" : undefined;
        }
        if (chance(random, 0.4)) harness.append();
        else harness.turn();
      }
      report.segments = Math.max(report.segments, harness.log.core.segments.length);
      if (harness.poisoned) report.poisoned++;
      harness.disk.fault = () => undefined;
      const end = random();
      if (end < 0.15 && !harness.poisoned) {
        harness.close();
        harness.restart();
      } else if (end < 0.35) harness.restart();
      else harness.crash(end < 0.45 ? keepAll : end < 0.55 ? loseAll : drawnCrash(random));
      report.crashes++;
      if (harness.tornBytes > 0) report.torn++;
    }
  } catch (error) {
    throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
  }
  return report;
}
