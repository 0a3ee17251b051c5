import type { Move } from "../placement/mod.ts";

const MIN_TRANSFERS = 2;
const MAX_TRANSFERS = 32;
const PERIOD_MS = 1_000;

/**
 * Limits each member's concurrent transfers to the number that a sender completed in the last second.
 * Small partitions then share commits, and large ones move two at a time, which leaves room for writes.
 */
export class TransferWindow {
  #running: readonly Move[] = [];
  #completed: { readonly atMs: number; readonly sender: string | undefined }[] = [];

  /** Takes the transfers in progress, and returns the limit. */
  update(running: readonly Move[], nowMs: number): number {
    const keyOf = ({ partition, to }: Move) => `${partition} ${to}`;
    const keys = new Set(running.map(keyOf));
    this.#completed = this.#completed.filter(({ atMs }) => nowMs - atMs < PERIOD_MS);
    for (const move of this.#running) {
      if (!keys.has(keyOf(move))) this.#completed.push({ atMs: nowMs, sender: move.sources[0] });
    }
    this.#running = running;
    const bySender = Map.groupBy(this.#completed, ({ sender }) => sender);
    const counts = [...bySender.values()].map(({ length }) => length);
    return Math.min(MAX_TRANSFERS, Math.max(MIN_TRANSFERS, ...counts));
  }
}
