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
import { Entries, type Entry } from "./entries.ts";
import { Writers } from "./writers.ts";

/** Bytes of a change, nearly: texts are mostly ASCII. */
function sizeOf({ sets }: Change): number {
  return sets.reduce((sum, [key, text]) => sum + key.length + (text?.length ?? 0), 64);
}

/** All that one member has of a partition: what is confirmed, and the changes behind it. */
export class Copy {
  /** Lower ones are refused. */
  reign: number = 0;
  /** Up to here everything is confirmed, and in `data`. */
  done: number = 0;
  /** The reign in which number `done` was made. */
  top: number = 0;
  timeMs: number = 0;
  /** Whether it has everything. Only then it counts. */
  whole: boolean;
  attempt: Attempt = [0, 0];
  readonly #log = new Map<number, Change>();
  #last = 0;
  /** The first change that is still kept. */
  #first = 1;
  #keptBytes = 0;
  readonly #data = new Entries();
  /** Which requests were carried out. */
  readonly writers: Writers = new Writers();
  readonly #pieces = new Set<number>();
  #pieceCount = Infinity;
  #till = 0;

  /** @param whole A partition that begins has everything: nothing. */
  constructor(whole: boolean) {
    this.whole = whole;
  }

  /** The last change, confirmed or not. */
  get last(): number {
    return this.#last;
  }

  /** How many keys there are. */
  get size(): number {
    return this.#data.size;
  }

  get keptBytes(): number {
    return this.#keptBytes;
  }

  /** A confirmed value. */
  get(key: string): Entry | undefined {
    return this.#data.get(key);
  }

  /** All keys with a confirmed value. */
  keys(group?: string): readonly string[] {
    return this.#data.keys(group);
  }

  /** A change that is still kept. */
  change(position: number): Change | undefined {
    return this.#log.get(position);
  }

  /** Changes behind a position; `undefined` when the first of them is no longer kept. */
  after(position: number, mostBytes: number): readonly Change[] | undefined {
    if (position + 1 < this.#first) return undefined;
    const changes: Change[] = [];
    let bytes = 0;
    for (let at = position + 1; at <= this.#last && bytes < mostBytes; at++) {
      const change = this.#log.get(at)!;
      changes.push(change);
      bytes += sizeOf(change);
    }
    return changes;
  }

  /** The reign in which a change was made, if that is known. */
  reignAt(position: number): number | undefined {
    return position === this.done ? this.top : this.#log.get(position)?.reign;
  }

  /** Adds a change of the own reign. */
  append(change: Omit<Change, "position">): Change {
    const whole = { position: this.#last + 1, ...change };
    this.#put(whole);
    return whole;
  }

  /** Takes what a leader sends, so that its log is always the beginning of some leader's log. */
  receive({ reign, before, changes, confirmed }: Append): Answer {
    if (reign < this.reign) return { type: "deposed", reign: this.reign };
    this.reign = reign;
    if (before.position > this.done && this.reignAt(before.position) !== before.reign) {
      return this.#answer(undefined);
    }
    for (const change of changes) {
      if (change.position <= this.done || this.reignAt(change.position) === change.reign) continue;
      this.#cut(change.position); // another leader's, and never confirmed
      this.#put(change);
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
      this.reign = reign;
      this.attempt = attempt;
      this.done = from.position;
      this.top = from.reign;
      this.timeMs = timeMs;
      this.whole = false;
      this.#log.clear();
      this.#keptBytes = 0;
      this.#last = from.position;
      this.#first = from.position + 1;
      this.#data.clear();
      this.writers.clear();
      this.#pieces.clear();
      this.#pieceCount = Infinity;
      this.#till = from.position;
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
    for (const [key, text, position] of entries) this.#data.set(key, text, position);
    for (const [writer, memory] of writers) this.writers.restore(writer, memory);
    this.#complete();
    return this.#answer(undefined);
  }

  /** Everything up to a position is confirmed: it can be read. @returns The changes that became so. */
  confirm(position: number): readonly Change[] {
    const confirmed: Change[] = [];
    for (const end = Math.min(position, this.#last); this.done < end;) {
      const change = this.#log.get(++this.done)!;
      this.top = change.reign;
      this.timeMs = change.timeMs;
      for (const [key, text] of change.sets) this.#data.set(key, text, change.position);
      if (change.by !== undefined) {
        this.writers.add(change.by, change.sets[0]?.[1] ?? null, change.timeMs);
      }
      confirmed.push(change);
    }
    return confirmed;
  }

  /** Forgets confirmed changes, the oldest first, until no more bytes are kept than that; never those behind `from`. */
  forget(mostBytes: number, from: number = this.done): void {
    while (this.#keptBytes > mostBytes && this.#first <= Math.min(this.done, from)) {
      this.#keptBytes -= sizeOf(this.#log.get(this.#first)!);
      this.#log.delete(this.#first++);
    }
  }

  /** The change before a position, as the next changes name it. */
  markAt(position: number): Mark {
    return { position, reign: this.reignAt(position) ?? 0 };
  }

  #answer(match: number | undefined): Answer {
    return {
      type: "has",
      ...(match !== undefined && { match }),
      have: this.done,
      whole: this.whole,
      attempt: this.attempt,
    };
  }

  #put(change: Change): void {
    this.#log.set(change.position, change);
    this.#last = change.position;
    this.#keptBytes += sizeOf(change);
  }

  #cut(from: number): void {
    for (; this.#last >= from; this.#last--) {
      this.#keptBytes -= sizeOf(this.#log.get(this.#last)!);
      this.#log.delete(this.#last);
    }
  }

  /** It is whole once it has all pieces, and all changes up to the moment of the last one. */
  #complete(): void {
    if (this.whole || this.#pieces.size < this.#pieceCount || this.#last < this.#till) return;
    this.whole = true;
    this.confirm(this.#till);
  }
}
