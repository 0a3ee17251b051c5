import {
  type Answer,
  type Append,
  type Attempt,
  type Change,
  compareAttempts,
  type Fill,
  type Mark,
  type Piece,
} from "./change.ts";
import { type Budget, ChangeLog } from "./change_log.ts";
import { Entries } from "./entries.ts";
import type { Followers } from "./follower.ts";
import { type CopyStep, packChange, unpackChange } from "./steps.ts";
import { Writers } from "./writers.ts";

/** All that one member has of a partition: what is confirmed, and the changes behind it. */
export class Copy {
  /** Lower ones are refused. */
  reign: number = 0;
  /** Up to here everything is confirmed, and in `entries`. */
  done: number = 0;
  timeMs: number = 0;
  /** Whether it has everything. Only then it counts. */
  whole: boolean;
  attempt: Attempt = [0, 0];
  log: ChangeLog = new ChangeLog({ position: 0, reign: 0 });
  readonly entries: Entries = new Entries();
  /** Which requests were carried out. */
  readonly writers: Writers = new Writers();
  /** The other copies, from when this one led last. Not for the disk: the next process leads under another token. */
  followers: Followers | undefined;
  /** Told of every step, where there is a disk. */
  note: ((step: CopyStep) => void) | undefined;
  readonly #pieces = new Set<number>();
  #pieceCount = Infinity;
  #till = 0;

  /** @param whole A partition that begins has everything: nothing. */
  constructor(whole: boolean) {
    this.whole = whole;
  }

  /** The last change, confirmed or not. */
  get last(): number {
    return this.log.last;
  }

  /** All keys with a confirmed value. */
  keys(): readonly string[] {
    return this.entries.keys();
  }

  /** Refuses earlier leaders from now on. */
  fence(reign: number): void {
    if (reign > this.reign) this.apply(["reign", reign]);
  }

  /** Adds a change. */
  put(change: Change): void {
    this.log.put(change);
    this.note?.(["change", packChange(change)]);
  }

  /** Takes what a leader sends, so that its log is always the beginning of some leader's log. */
  receive({ reign, before, changes, confirmed }: Append): Answer {
    if (reign < this.reign) return { type: "deposed", reign: this.reign };
    this.fence(reign);
    if (before.position > this.done && this.log.reignAt(before.position) !== before.reign) {
      return this.#answer(undefined);
    }
    for (const change of changes) {
      const { position } = change;
      if (position > this.done && this.log.reignAt(position) !== change.reign) this.put(change);
    }
    // What lies behind it may be an earlier leader's.
    const match = Math.max(this.done, before.position + changes.length);
    this.#complete();
    if (this.whole) this.confirm(Math.min(confirmed, match));
    return this.#answer(match);
  }

  /** Begins to be filled. */
  fill({ reign, attempt, from, timeMs }: Fill): Answer {
    if (reign < this.reign) return { type: "deposed", reign: this.reign };
    if (compareAttempts(attempt, this.attempt) > 0) {
      this.fence(reign);
      this.apply(["begin", from, timeMs, attempt]);
    }
    return this.#answer(undefined);
  }

  /** Takes some of the entries. */
  piece({ attempt, index, isLast, till, entries, writers }: Piece): Answer {
    if (compareAttempts(attempt, this.attempt) !== 0 || this.whole || this.#pieces.has(index)) {
      return this.#answer(undefined);
    }
    this.#pieces.add(index);
    if (isLast) this.#pieceCount = index + 1;
    this.#till = Math.max(this.#till, till);
    this.apply(["entries", entries, writers]);
    this.#complete();
    return this.#answer(undefined);
  }

  /** Everything up to a position is confirmed: it can be read. @returns The changes that became so. */
  confirm(position: number): readonly Change[] {
    const confirmed: Change[] = [];
    for (const end = Math.min(position, this.last); this.done < end;) {
      const change = this.log.at(++this.done)!;
      this.timeMs = change.timeMs;
      for (const set of change.sets) this.entries.set(set[0], set[1], change.position);
      if (change.by !== undefined) {
        this.writers.add(change.by, change.sets[0]?.[1] ?? null, change.timeMs);
      }
      confirmed.push(change);
    }
    if (confirmed.length > 0) this.note?.(["done", this.done]);
    return confirmed;
  }

  /** Forgets confirmed changes, the oldest first; never those behind `from`. */
  forget(budget: Budget, from: number = this.done): void {
    this.log.forget(budget, Math.min(this.done, from));
  }

  /** The change before a position, as the next changes name it. */
  markAt(position: number): Mark {
    return { position, reign: this.log.reignAt(position) ?? 0 };
  }

  /** Takes one step: for the first time, or again from a disk. */
  apply(step: CopyStep): void {
    switch (step[0]) {
      case "change":
        return this.put(unpackChange(step[1]));
      case "done":
        return void this.confirm(step[1]);
      case "begin":
        this.#begin(step[1], step[2], step[3]);
        break;
      case "entries":
        for (const [key, text, position] of step[1]) this.entries.set(key, text, position);
        for (const [writer, memory] of step[2]) this.writers.restore(writer, memory);
        break;
      case "reign":
        this.reign = step[1];
        break;
      case "whole":
        this.whole = true;
    }
    this.note?.(step);
  }

  #begin(from: Mark, timeMs: number, attempt: Attempt): void {
    this.attempt = attempt;
    this.done = from.position;
    this.timeMs = timeMs;
    this.whole = false;
    this.log = new ChangeLog(from);
    this.entries.clear();
    this.writers.clear();
    this.#pieces.clear();
    this.#pieceCount = Infinity;
    this.#till = from.position;
  }

  #answer(match: number | undefined): Answer {
    return { type: "has", match, have: this.done, whole: this.whole, attempt: this.attempt };
  }

  /** It is whole once it has all pieces, and all changes up to the moment of the last one. */
  #complete(): void {
    if (this.whole || this.#pieces.size < this.#pieceCount || this.last < this.#till) return;
    this.confirm(this.#till);
    this.apply(["whole"]);
  }
}
