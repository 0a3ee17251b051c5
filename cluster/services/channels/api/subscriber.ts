import { callGuarded } from "../../../../kit/guard.ts";
import { Backlog, type Backlogs, type SharedMessage } from "../core/backlogs.ts";
import type { Message } from "../core/message.ts";
import type { Dispatcher, Recipient } from "./dispatcher.ts";

/** What all subscribers of a member share. */
export interface SubscriberHost {
  readonly totals: { delivered: number; gaps: number };
  readonly backlogs: Backlogs;
  readonly dispatcher: Dispatcher;
  /** Returns the value for one listener. */
  decode(message: Message): unknown;
  log(level: "warn" | "error", message: string, channel: string, error?: unknown): void;
}

/** A user's callbacks. */
export interface Callbacks {
  readonly listener: (message: unknown) => unknown;
  readonly onGap: (() => unknown) | undefined;
}

/** Calls one listener with one message at a time, and buffers while it is busy or waits for its turn. */
export class Subscriber implements Recipient {
  readonly channel: string;
  readonly id: number;
  /** Whether `subscribe()` has resolved or a message has arrived. Before that nothing can be missed. */
  isActive: boolean = false;
  heapIndex: number = -1;
  nextRound: number = 0;
  nextSequence: number = 0;
  busySince: number | undefined;
  readonly #callbacks: Callbacks;
  readonly #host: SubscriberHost;
  #backlog: Backlog | undefined;
  #isClosed = false;
  #hasHadLastGap = false;

  constructor(channel: string, id: number, callbacks: Callbacks, host: SubscriberHost) {
    this.channel = channel;
    this.id = id;
    this.#callbacks = callbacks;
    this.#host = host;
  }

  /** The caller must run the dispatcher afterwards. */
  push(shared: SharedMessage): void {
    if (this.#isClosed) return;
    this.isActive = true;
    if (this.busySince === undefined && this.#host.dispatcher.isIdle) {
      return this.#call(shared.message);
    }
    this.#backlog ??= new Backlog(this.#host.backlogs, () => this.#reportOverflow());
    this.#backlog.push(shared);
    if (this.#backlog.size === 1) this.#joinLine();
  }

  /** Calls `onGap` after the messages that preceded the gap. */
  pushGap(): void {
    if (this.#isClosed) return;
    if (this.#backlog?.size) this.#backlog.pushGap();
    else this.#callOnGap();
  }

  /** Calls `onGap` once before a hot reload ends the subscription. It skips the backlog, which the end drops. */
  reportLastGap(): void {
    if (this.#isClosed || this.#hasHadLastGap || !this.isActive) return;
    this.#hasHadLastGap = true;
    this.#callOnGap();
  }

  deliverNext(): void {
    const message = this.#backlog!.shift();
    this.#joinLine();
    if (message === null) this.#callOnGap();
    else this.#call(message);
  }

  close(): void {
    this.#isClosed = true;
    this.#backlog?.close();
    this.#host.dispatcher.delete(this);
  }

  /** Takes the place of its oldest message in the dispatcher's line, or none without a backlog. */
  #joinLine(): void {
    const { dispatcher } = this.#host;
    dispatcher.delete(this);
    if (!this.#backlog?.size) return;
    this.nextRound = this.#backlog.nextRound;
    this.nextSequence = this.#backlog.nextSequence;
    dispatcher.add(this);
  }

  #call(message: Message): void {
    const { listener } = this.#callbacks;
    try {
      const value = this.#host.decode(message);
      this.#host.totals.delivered++;
      const result = listener(value) as PromiseLike<unknown> | undefined;
      if (typeof result?.then !== "function") return;
      Promise.resolve(result).then(() => this.#resume(), (error) => {
        this.#logFailure(error);
        this.#resume();
      });
      this.busySince = this.#host.dispatcher.microtasks;
    } catch (error) {
      this.#logFailure(error);
    }
  }

  #resume(): void {
    this.busySince = undefined;
    if (this.heapIndex >= 0) return;
    this.#joinLine();
    this.#host.dispatcher.run();
  }

  #reportOverflow(): void {
    this.#host.dispatcher.delete(this);
    this.#host.log(
      "warn",
      "dropped messages, as a channel's listener is too slow: make it faster, or return no promise from it",
      this.channel,
    );
    this.#callOnGap();
  }

  #callOnGap(): void {
    const { onGap } = this.#callbacks;
    this.#host.totals.gaps++;
    if (onGap !== undefined) callGuarded(onGap, (error) => this.#logFailure(error));
  }

  #logFailure(error: unknown): void {
    this.#host.log("error", "a channel's listener failed", this.channel, error);
  }
}
