import type { Returned } from "../../../coordination/engine.ts";
import { HighestSequences } from "../../../../kit/pure/request_order.ts";
import { Inboxes } from "./inboxes.ts";
import { MAX_BACKLOG_BYTES } from "../core/limits.ts";
import { type Counts, type Message, sizeOf } from "../core/message.ts";
import type { Faults } from "../../../../kit/faults.ts";

/** Takes messages to the application side, or `undefined` for a gap. */
export type Deliver = (messages: readonly Message[] | undefined) => Returned<void>;

/** The engine's record of the subscriptions of a member and its clients. It bounds what waits for a blocked application. */
export class Audience {
  receiver: Deliver | undefined;
  readonly inboxes: Inboxes = new Inboxes();
  /** Those of the application. */
  readonly #counts = new Map<string, number>();
  readonly #publishers = new HighestSequences();
  #waitingBytes = 0;
  /** Whether the report of a gap is on its way, and whether another gap has followed it. */
  #isReporting = false;
  #hasLaterGap = false;
  readonly #fail: Faults["fail"];

  constructor(fail: Faults["fail"]) {
    this.#fail = fail;
  }

  get counts(): Counts {
    const channels = new Set([...this.#counts.keys(), ...this.inboxes.counts.keys()]);
    return [...channels].map((channel) => [channel, this.countOf(channel)]);
  }

  /** At least the number of channels in {@link counts}. */
  get channelCount(): number {
    return this.#counts.size + this.inboxes.counts.size;
  }

  countOf(channel: string): number {
    return (this.#counts.get(channel) ?? 0) + (this.inboxes.counts.get(channel) ?? 0);
  }

  count(channel: string, change: 1 | -1): void {
    const count = (this.#counts.get(channel) ?? 0) + change;
    if (count > 0) this.#counts.set(channel, count);
    else this.#counts.delete(channel);
  }

  deliver(messages: readonly Message[]): void {
    if (messages.some(({ order }) => order !== undefined)) messages = this.#withoutLate(messages);
    this.inboxes.deliver(messages);
    if (this.inboxes.size > 0) {
      messages = messages.filter(({ channel }) => this.#counts.has(channel));
    }
    if (this.#counts.size === 0 || messages.length === 0) return;
    if (this.#waitingBytes > MAX_BACKLOG_BYTES) return this.#reportOwnGap();
    if (this.#hasLaterGap) this.#sendGap();
    const delivered = this.receiver?.(messages);
    if (delivered === undefined) return;
    const bytes = messages.reduce((sum, { text }) => sum + sizeOf(text), 0);

    this.#waitingBytes += bytes;
    delivered.then(() => this.#waitingBytes -= bytes, () => {});
  }

  reportGap(): void {
    this.inboxes.reportGap();
    this.#reportOwnGap();
  }

  /** Drops what a client published before a failed call, if its later messages are here already. */
  #withoutLate(messages: readonly Message[]): readonly Message[] {
    const current: Message[] = [];
    let hasLost = false;
    for (const { order, ...message } of messages) {
      if (order === undefined) current.push(message);
      else if (this.#publishers.admit(order)) current.push({ ...message, client: order[0] });
      else hasLost ||= this.countOf(message.channel) > 0;
    }
    if (hasLost) this.reportGap();
    return current;
  }

  #reportOwnGap(): void {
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
    }, () => {}).catch(this.#fail);
  }

  close(): void {
    this.receiver = undefined;
    this.#counts.clear();
  }
}
