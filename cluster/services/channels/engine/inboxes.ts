import { Backlog, Backlogs, type Delivery, type SharedMessage } from "../core/backlogs.ts";
import { BATCH_BYTES } from "../core/limits.ts";
import type { Message } from "../core/message.ts";

/** The subscriptions of one client's stream, and the messages that it has not fetched yet. */
export class Inbox {
  readonly counts: Map<string, number> = new Map();
  /** Whether a subscription is in force or a message has arrived. Before that nothing can be missed. */
  isActive: boolean = false;
  /** Whether its client's former stream still gets all messages, so that none is missed here. */
  isOverlapped: boolean = false;
  /** Whether its client has moved, so that nothing more is added. */
  isFinished: boolean = false;
  /** Called when there is something to fetch. */
  wake: (() => void) | undefined;
  readonly #backlog: Backlog;

  constructor(backlogs: Backlogs) {
    this.#backlog = new Backlog(backlogs, () => this.pushGap());
  }

  get isEmpty(): boolean {
    return this.#backlog.size === 0;
  }

  push(shared: SharedMessage): void {
    this.isActive = true;
    this.#backlog.push(shared);
    this.wake?.();
  }

  pushGap(): void {
    if (!this.isActive || this.isOverlapped) return;
    this.#backlog.pushGap();
    this.wake?.();
  }

  /** Removes one batch. */
  take(): readonly Delivery[] {
    const batch: Delivery[] = [];
    const backlog = this.#backlog;
    const remainingBytes = backlog.bytes - BATCH_BYTES;
    while (backlog.size > 0 && backlog.bytes > remainingBytes) batch.push(backlog.shift());
    return batch;
  }

  close(): void {
    this.#backlog.close();
    this.wake?.();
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
  readonly #backlogs = new Backlogs();

  open(): Inbox {
    const inbox = new Inbox(this.#backlogs);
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
    inbox.close();
    return channels;
  }

  deliver(messages: readonly Message[]): void {
    if (this.size === 0) return;
    for (const message of messages) {
      const shared = this.#backlogs.share(message);
      for (const inbox of this.#byChannel.get(message.channel) ?? []) inbox.push(shared);
      this.#backlogs.trim();
    }
  }

  reportGap(): void {
    for (const inbox of this.#all) inbox.pushGap();
  }
}
