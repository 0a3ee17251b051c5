import type { MemberId } from "../state.ts";

const MIN_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 16_000;

interface Handoff {
  readonly from: MemberId;
  readonly to: MemberId;
  /** The leader epoch of `from`. */
  readonly epoch: number;
  readonly backoffMs: number;
  readonly dueMs: number;
}

/**
 * Delays the repetition of a leader handoff that was undone. A leader whose disk has lost commits
 * yields to the replica that has them, which needs time to remove it from the in-sync set.
 */
export class HandoffBackoff {
  readonly #latest = new Map<number, Handoff>();
  /** No handoff is delayed beyond this instant. */
  untilMs: number = -Infinity;

  /** Records that a handoff is wanted. @returns Whether to request it now. */
  admit(
    partition: number,
    { from, to, epoch }: Pick<Handoff, "from" | "to" | "epoch">,
    nowMs: number,
  ): boolean {
    const last = this.#latest.get(partition);
    const isSame = last?.from === from && last.to === to;
    if (isSame && last.epoch === epoch) return nowMs >= last.dueMs;
    const backoffMs = isSame ? Math.min(2 * last.backoffMs || MIN_BACKOFF_MS, MAX_BACKOFF_MS) : 0;
    const dueMs = nowMs + backoffMs;
    this.#latest.set(partition, { from, to, epoch, backoffMs, dueMs });
    this.untilMs = Math.max(this.untilMs, dueMs);
    return !isSame;
  }

  /** Forgets all handoffs: there is a new reason to repeat them. */
  clear(): void {
    this.#latest.clear();
    this.untilMs = -Infinity;
  }
}
