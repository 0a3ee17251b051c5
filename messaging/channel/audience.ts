import type { Returned } from "../../coordination/engine.ts";
import { MAX_BACKLOG_BYTES } from "./limits.ts";
import { type Counts, type Message, sizeOf } from "./wire.ts";

/** Takes messages to the application side, or `undefined` for a gap. */
export type Deliver = (messages: readonly Message[] | undefined) => Returned<void>;

/** The engine's record of a member's subscriptions. It bounds what waits for a blocked application. */
export class Audience {
  receiver: Deliver | undefined;
  readonly #counts = new Map<string, number>();
  #waitingBytes = 0;
  /** Whether the report of a gap is on its way, and whether another gap has followed it. */
  #isReporting = false;
  #hasLaterGap = false;

  get counts(): Counts {
    return [...this.#counts];
  }

  countOf(channel: string): number {
    return this.#counts.get(channel) ?? 0;
  }

  count(channel: string, change: 1 | -1): void {
    const count = this.countOf(channel) + change;
    if (count > 0) this.#counts.set(channel, count);
    else this.#counts.delete(channel);
  }

  deliver(messages: readonly Message[]): void {
    if (this.#counts.size === 0) return;
    if (this.#waitingBytes > MAX_BACKLOG_BYTES) return this.reportGap();
    if (this.#hasLaterGap) this.#sendGap();
    const delivered = this.receiver?.(messages);
    if (delivered === undefined) return;
    const bytes = messages.reduce((sum, { text }) => sum + sizeOf(text), 0);

    this.#waitingBytes += bytes;
    delivered.then(() => this.#waitingBytes -= bytes, () => {});
  }

  reportGap(): void {
    if (this.#isReporting) this.#hasLaterGap = true;
    else this.#sendGap();
  }

  #sendGap(): void {
    this.#hasLaterGap = false;
    const reported = this.receiver?.(undefined);
    if (reported === undefined) return;
    this.#isReporting = true;
    reported.then(() => {
      this.#isReporting = false;
      if (this.#hasLaterGap) this.#sendGap();
    }, () => {});
  }

  close(): void {
    this.receiver = undefined;
    this.#counts.clear();
  }
}
