import type { Persist } from "../../../../raft/log_store.ts";
import { decodeConfig } from "../../../../raft/core/group/config.ts";
import type {
  ClusterConfig,
  Entry,
  HardState,
  Index,
  SnapshotMeta,
  Term,
} from "../../../../raft/core/entry.ts";
import type { Recovered } from "../../../../raft/core/contract.ts";

/**
 * An in-memory model of a log, kept for both issued and durable writes. Shares entries with the
 * core.
 */
export class LogModel {
  hard: HardState;
  /** The latest snapshot marker. */
  snapshot: SnapshotMeta | undefined;
  /** The index before the first entry. */
  base: Index;
  /** The term at `base`, or 0 if unknown. */
  #baseTerm: Term;
  #entries: Entry[];

  constructor({ hardState, snapshot, entries }: Recovered) {
    this.hard = hardState;
    this.snapshot = snapshot;
    this.#entries = [...entries];
    this.base = entries[0] === undefined ? snapshot?.index ?? 0 : entries[0].index - 1;
    this.#baseTerm = this.base === snapshot?.index ? snapshot.term : 0;
  }

  /** The index of the last entry. */
  get last(): Index {
    return this.base + this.#entries.length;
  }

  /** The term of the last entry. */
  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#baseTerm;
  }

  /** The term at an index, if held. */
  term(index: Index): Term | undefined {
    if (index === this.base) return this.#baseTerm;
    return this.#entries[index - this.base - 1]?.term;
  }

  /** The entry at an index, if held. */
  entry(index: Index): Entry | undefined {
    return this.#entries[index - this.base - 1];
  }

  /** Whether the log contains an entry, or its snapshot covers the index. */
  holds(index: Index, term: Term): boolean {
    return this.term(index) === term || (this.snapshot?.index ?? 0) >= index;
  }

  /** All configurations in the snapshot and the entries. */
  get configs(): readonly ClusterConfig[] {
    const entries = this.#entries.filter(({ kind }) => kind === "config");
    const placed = entries.map(({ data }) => decodeConfig(data));
    return this.snapshot === undefined ? placed : [this.snapshot.config, ...placed];
  }

  /** Applies a write and returns whether its entries are contiguous with the log. */
  write(effect: Persist): boolean {
    if (effect.resetLog && effect.snapshot !== undefined) {
      this.#entries = [];
      this.base = effect.snapshot.index;
      this.#baseTerm = effect.snapshot.term;
    }
    if (effect.truncateFrom !== undefined) {
      this.#entries.length = Math.max(0, effect.truncateFrom - this.base - 1);
    }
    const connects = effect.entries.length === 0 || effect.entries[0]!.index === this.last + 1;
    for (const entry of effect.entries) this.#entries.push(entry);
    if (effect.hardState !== undefined) this.hard = effect.hardState;
    if (effect.snapshot !== undefined) this.snapshot = effect.snapshot;
    return connects;
  }

  /** Discards the entries up to and including an index. */
  compact(through: Index): void {
    if (through <= this.base || through > this.last) return;
    this.#baseTerm = this.term(through)!;
    this.#entries = this.#entries.slice(through - this.base);
    this.base = through;
  }

  copy(): LogModel {
    const copy = new LogModel({
      hardState: this.hard,
      snapshot: this.snapshot,
      entries: this.#entries,
    });
    copy.base = this.base;
    copy.#baseTerm = this.#baseTerm;
    return copy;
  }

  /**
   * A fingerprint of the log that ignores compaction and the commit index, which is only a hint.
   */
  get signature(): string {
    const { term, votedFor } = this.hard;
    return [term, votedFor ?? "–", this.last, this.lastTerm].join(" ");
  }
}
