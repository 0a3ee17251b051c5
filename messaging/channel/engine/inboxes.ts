import { Queue } from "../../../kit/pure/queue.ts";
import { BATCH_BYTES, MAX_BACKLOG_BYTES, MAX_TOTAL_BACKLOG_BYTES } from "./limits.ts";
import { type Message, sizeOf } from "./wire.ts";

/** A message, or `null` for a gap. */
export type Delivery = Message | null;

/** The subscriptions of one client's stream, and the messages that it has not fetched yet. */
export class Inbox {
  readonly counts: Map<string, number> = new Map();
  /** Whether a subscription is in force or a message has arrived. Before that nothing can be missed. */
  isActive: boolean = false;
  /** Called when there is something to fetch. */
  wake: (() => void) | undefined;
  readonly #totals: { bytes: number };
  #backlog = new Queue<Delivery>();
  #bytes = 0;

  constructor(totals: { bytes: number }) {
    this.#totals = totals;
  }

  get isEmpty(): boolean {
    return this.#backlog.size === 0;
  }

  push(message: Message): void {
    this.isActive = true;
    this.#backlog.push(message);
    this.#count(sizeOf(message.text));
    if (this.#bytes > MAX_BACKLOG_BYTES || this.#totals.bytes > MAX_TOTAL_BACKLOG_BYTES) {
      this.clear();
      this.pushGap();
    }
    this.wake?.();
  }

  pushGap(): void {
    const backlog = this.#backlog;
    if (!this.isActive || (backlog.size > 0 && backlog.at(backlog.size - 1) === null)) return;
    backlog.push(null);
    this.wake?.();
  }

  /** Removes one batch. */
  take(): readonly Delivery[] {
    const batch: Delivery[] = [];
    for (const before = this.#bytes; !this.isEmpty && before - this.#bytes < BATCH_BYTES;) {
      const delivery = this.#backlog.shift();
      batch.push(delivery);
      if (delivery !== null) this.#count(-sizeOf(delivery.text));
    }
    return batch;
  }

  clear(): void {
    this.#backlog = new Queue();
    this.#count(-this.#bytes);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#totals.bytes += bytes;
  }
}

/** The inboxes of the clients that subscribe through one member. */
export class Inboxes {
  /** The number of subscriptions to each channel, over all inboxes. */
  readonly counts: Map<string, number> = new Map();
  /** The pairs of an inbox and a channel. */
  size: number = 0;
  readonly #all = new Set<Inbox>();
  readonly #byChannel = new Map<string, Set<Inbox>>();
  readonly #totals = { bytes: 0 };

  open(): Inbox {
    const inbox = new Inbox(this.#totals);
    this.#all.add(inbox);
    return inbox;
  }

  /** Sets an inbox's number of subscriptions to a channel. */
  set(inbox: Inbox, channel: string, count: number): void {
    const total = (this.counts.get(channel) ?? 0) + count - (inbox.counts.get(channel) ?? 0);
    const inboxes = this.#byChannel.get(channel) ?? new Set();
    this.size += Number(count > 0) - Number(inboxes.has(inbox));
    if (count > 0) {
      inbox.counts.set(channel, count);
      inboxes.add(inbox);
    } else {
      inbox.counts.delete(channel);
      inboxes.delete(inbox);
    }
    if (total > 0) {
      this.counts.set(channel, total);
      this.#byChannel.set(channel, inboxes);
    } else {
      this.counts.delete(channel);
      this.#byChannel.delete(channel);
    }
  }

  /** @returns The channels whose counts have changed. */
  close(inbox: Inbox): readonly string[] {
    const channels = [...inbox.counts.keys()];
    for (const channel of channels) this.set(inbox, channel, 0);
    this.#all.delete(inbox);
    inbox.clear();
    inbox.wake?.();
    return channels;
  }

  deliver(messages: readonly Message[]): void {
    if (this.size === 0) return;
    for (const message of messages) {
      for (const inbox of this.#byChannel.get(message.channel) ?? []) inbox.push(message);
    }
  }

  reportGap(): void {
    for (const inbox of this.#all) inbox.pushGap();
  }
}
