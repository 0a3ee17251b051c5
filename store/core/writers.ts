import type { RequestId, WriterMemory } from "./change.ts";
import { Queue } from "./queue.ts";

/** A writer that was silent for so long is forgotten, by the time in the changes: so by all alike. */
export const WRITERS_MS = 300_000;
const SWEEP_MS = 10_000;

interface Memory {
  oldest: number;
  timeMs: number;
  /** Sorted by number. They come nearly so, and a Map is slow to be emptied from its front. */
  readonly done: Queue<WriterMemory["done"][number]>;
}

/** Which requests were carried out: so none is twice. */
export class Writers {
  readonly #writers = new Map<string, Memory>();
  #sweep = 0;

  /** What became of a request; `undefined`: it was not carried out. */
  answerOf([writer, number]: RequestId): { readonly text: string | null } | "over" | undefined {
    const memory = this.#writers.get(writer);
    if (memory === undefined) return undefined;
    if (number < memory.oldest) return "over";
    const found = memory.done.at(placeOf(memory.done, number));
    return found?.[0] === number ? { text: found[1] } : undefined;
  }

  /** A request was carried out. */
  add(by: RequestId, text: string | null, timeMs: number): void {
    this.#remember(by, text, timeMs);
    const sweep = Math.floor(timeMs / SWEEP_MS);
    if (sweep === this.#sweep) return;
    this.#sweep = sweep;
    for (const [writer, memory] of this.#writers) {
      if (memory.timeMs < sweep * SWEEP_MS - WRITERS_MS) this.#writers.delete(writer);
    }
  }

  /** Adds what another copy remembers. */
  restore(writer: string, { oldest, timeMs, done }: WriterMemory): void {
    for (const [number, text] of done) this.#remember([writer, number, oldest], text, timeMs);
  }

  /** All of it. */
  *[Symbol.iterator](): IterableIterator<[string, WriterMemory]> {
    for (const [writer, { oldest, timeMs, done }] of this.#writers) {
      yield [writer, {
        oldest,
        timeMs,
        done: Array.from({ length: done.size }, (_, at) => done.at(at)!),
      }];
    }
  }

  clear(): void {
    this.#writers.clear();
  }

  #remember([writer, number, oldest]: RequestId, text: string | null, timeMs: number): void {
    let memory = this.#writers.get(writer);
    if (memory === undefined) {
      this.#writers.set(writer, memory = { oldest, timeMs, done: new Queue() });
    }
    memory.timeMs = Math.max(memory.timeMs, timeMs);
    memory.oldest = Math.max(memory.oldest, oldest);
    const { done } = memory;
    while (done.size > 0 && done.at(0)![0] < memory.oldest) done.shift();
    done.insert(placeOf(done, number), [number, text]);
  }
}

/** How many have a lower number. */
function placeOf(done: Memory["done"], number: number): number {
  let low = 0;
  let high = done.size;
  for (let at = high - 1; low < high; at = (low + high) >> 1) {
    if (done.at(at)![0] < number) low = at + 1;
    else high = at;
  }
  return low;
}
