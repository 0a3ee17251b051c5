/**
 * Shares long polls between idle workers. A watch that has timed out is repeated here, in one
 * request with others to the same leader, until its queue has tasks.
 *
 * @module
 */
import { MAX_BATCHED_WATCHES, type Ready, type Watch } from "../caller/method.ts";
import type { Faults } from "../../../../kit/faults.ts";

interface Waiting {
  readonly watch: Watch;
  readonly signal: AbortSignal;
  readonly resolve: (ready: Ready | null) => void;
}

/** Merges idle workers' long polls to the same leader. */
export class WatchBatches {
  readonly #send: (watch: Watch) => Promise<Ready | null>;
  readonly #defer: (act: () => void) => void;
  readonly #tolerate: Faults["tolerate"];
  /** The watches that found no task, and are repeated together in the next turn. */
  #idle: Waiting[] = [];

  /**
   * @param send Sends a watch to its leader. It never rejects, and resolves to `null` on a failure.
   */
  constructor(
    send: (watch: Watch) => Promise<Ready | null>,
    defer: (act: () => void) => void,
    tolerate: Faults["tolerate"],
  ) {
    this.#send = send;
    this.#defer = defer;
    this.#tolerate = tolerate;
  }

  /**
   * Watches a queue at one leader, and resolves once it has ready tasks there. It resolves to
   * `null` after a failure, and in place of a repetition once `signal` has aborted.
   */
  readonly watch = (watch: Watch, signal: AbortSignal): Promise<Ready | null> =>
    new Promise((resolve) => this.#request([{ watch, signal, resolve }]));

  #request(batch: readonly Waiting[], others?: Watch["others"]): void {
    this.#exchange(batch, others).catch((error) => {
      this.#tolerate("watching queues", error);
      for (const { resolve } of batch) resolve(null);
    });
  }

  async #exchange(
    batch: readonly Waiting[],
    others: Watch["others"] = batch.slice(1).map(({ watch }) => [watch.queue, watch.version]),
  ): Promise<void> {
    const ready = await this.#send({ ...batch[0]!.watch, others });
    if (ready === null) return batch.forEach(({ resolve }) => resolve(null));
    const partitionsOf = new Map(ready.others);
    const isQuiet = partitionsOf.size === 0 && ready.partitions.length === 0;
    if (isQuiet && batch.length === MAX_BATCHED_WATCHES && !batch.some(isAborted)) {
      return this.#request(batch, others);
    }
    batch.forEach((waiting, i) => {
      const partitions = i === 0 ? ready.partitions : partitionsOf.get(i - 1);
      if (partitions?.length) waiting.resolve({ version: ready.version, partitions });
      else if (this.#idle.push(waiting) === 1) this.#defer(this.#repeat);
    });
  }

  /**
   * Repeats the idle watches in as few requests as it can. Two workers of one queue never share a
   * request, since a leader must be able to wake one without the other.
   */
  readonly #repeat = (): void => {
    const idle = this.#idle;
    this.#idle = [];
    for (const ofLeader of Map.groupBy(idle, ({ watch }) => watch.session).values()) {
      const counts = new Map<string, number>();
      const layers: Waiting[][] = [];
      for (const waiting of ofLeader) {
        if (isAborted(waiting)) {
          waiting.resolve(null);
          continue;
        }
        const layer = counts.get(waiting.watch.queue) ?? 0;
        counts.set(waiting.watch.queue, layer + 1);
        (layers[layer] ??= []).push(waiting);
      }
      for (const layer of layers) {
        for (let at = 0; at < layer.length; at += MAX_BATCHED_WATCHES) {
          this.#request(layer.slice(at, at + MAX_BATCHED_WATCHES));
        }
      }
    }
  };
}

function isAborted({ signal }: Waiting): boolean {
  return signal.aborted;
}
