import type { Change, Mark } from "./change.ts";
import { Queue } from "./queue.ts";

/** Bytes of a change, nearly: texts are mostly ASCII. */
export function bytesOf(sets: Change["sets"]): number {
  let bytes = 64;
  for (const set of sets) bytes += set[0].length + (set[1]?.length ?? 0);
  return bytes;
}

/** The latest changes of a partition, without a gap. */
export class ChangeLog {
  readonly #changes = new Queue<Change>();
  /** Of each change: by the time that it is forgotten, its texts have left the processor's cache. */
  readonly #sizes = new Queue<number>();
  #forgotten: number;
  #forgottenReign: number;
  #bytes = 0;

  /** @param from The change before its first one. */
  constructor(from: Mark) {
    this.#forgotten = from.position;
    this.#forgottenReign = from.reign;
  }

  get last(): number {
    return this.#forgotten + this.#changes.size;
  }

  at(position: number): Change | undefined {
    return this.#changes.at(position - this.#forgotten - 1);
  }

  /** The reign in which a change was made, if that is known. */
  reignAt(position: number): number | undefined {
    return position === this.#forgotten ? this.#forgottenReign : this.at(position)?.reign;
  }

  /** Changes behind a position; `undefined` when the first of them is no longer kept. */
  after(position: number, mostBytes: number): readonly Change[] | undefined {
    if (position < this.#forgotten) return undefined;
    const changes: Change[] = [];
    for (let at = position + 1, bytes = 0; at <= this.last && bytes < mostBytes; at++) {
      changes.push(this.at(at)!);
      bytes += this.#sizes.at(at - this.#forgotten - 1)!;
    }
    return changes;
  }

  /** Adds a change. What lay at its position, and behind, was another leader's and never confirmed. */
  put(change: Change): void {
    while (this.last >= change.position) {
      this.#changes.pop();
      this.#bytes -= this.#sizes.pop();
    }
    const bytes = bytesOf(change.sets);
    this.#changes.push(change);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** Forgets the oldest until the rest fits; never those behind `upTo`. */
  forget({ bytes, changes }: Budget, upTo: number): void {
    let last: Change | undefined;
    while (this.#forgotten < upTo && (this.#bytes > bytes || upTo - this.#forgotten > changes)) {
      last = this.#changes.shift();
      this.#bytes -= this.#sizes.shift();
      this.#forgotten++;
    }
    if (last !== undefined) this.#forgottenReign = last.reign;
  }
}

/** How much of the confirmed changes of a partition is kept, for copies that come back. */
export interface Budget {
  readonly bytes: number;
  readonly changes: number;
}
