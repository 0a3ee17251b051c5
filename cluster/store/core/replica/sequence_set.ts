import { assert } from "../../../../kit/pure/assert.ts";
import { Queue } from "../../../../kit/pure/queue.ts";

/**
 * A sorted set of sequence numbers. They nearly always arrive without a gap, so the latest run is
 * kept as a range, and adding or removing a number touches no other object.
 */
export class SequenceSet {
  /** The numbers below the run, sorted. It is never empty. */
  #earlier: Queue<number> | undefined;
  #start = 0;
  /** The number after the run. */
  #end = 0;

  /** `Infinity` if the set is empty. */
  get lowest(): number {
    if (this.#earlier !== undefined) return this.#earlier.at(0)!;
    return this.#start < this.#end ? this.#start : Infinity;
  }

  /** 0 if the set is empty. */
  get highest(): number {
    if (this.#start < this.#end) return this.#end - 1;
    return this.#earlier?.at(this.#earlier.size - 1) ?? 0;
  }

  has(sequence: number): boolean {
    if (sequence >= this.#start) return sequence < this.#end;
    return this.#earlier?.at(indexOf(this.#earlier, sequence)) === sequence;
  }

  /** Returns false if the set has it already. */
  add(sequence: number): boolean {
    if (this.has(sequence)) return false;
    if (sequence < this.#start) {
      const earlier = this.#earlier ??= new Queue();
      earlier.insert(indexOf(earlier, sequence), sequence);
      return true;
    }
    if (sequence > this.#end) {
      while (this.#start < this.#end) (this.#earlier ??= new Queue()).push(this.#start++);
      this.#start = sequence;
    }
    this.#end = sequence + 1;
    return true;
  }

  /** Removes the lowest number, and returns it. */
  shift(): number {
    const earlier = this.#earlier;
    if (earlier === undefined) {
      assert(this.#start < this.#end, "the set is not empty");
      return this.#start++;
    }
    if (earlier.size === 1) this.#earlier = undefined;
    return earlier.shift();
  }

  /** A copy, in ascending order. */
  toArray(): number[] {
    const all = this.#earlier?.slice(0, this.#earlier.size) ?? [];
    for (let sequence = this.#start; sequence < this.#end; sequence++) all.push(sequence);
    return all;
  }
}

/** The number of smaller items, by binary search. */
function indexOf(sorted: Queue<number>, sequence: number): number {
  let low = 0;
  for (let high = sorted.size; low < high;) {
    const at = (low + high) >> 1;
    if (sorted.at(at)! < sequence) low = at + 1;
    else high = at;
  }
  return low;
}
