import { callGuarded } from "../../kit/guard.ts";
import { Queue } from "../../kit/pure/queue.ts";
import { decodeValue } from "../../store/values.ts";
import { MAX_BACKLOG_BYTES, MAX_TOTAL_BACKLOG_BYTES } from "./engine/limits.ts";
import { sizeOf } from "./engine/wire.ts";
import { detached } from "../../kit/context.ts";
import type { Pacer } from "../../kit/scheduling/pacer.ts";

/** Marks a gap in a backlog. No encoded value is empty. */
const GAP = "";

/** What all subscribers of a member share. */
export interface SubscriberHost {
  readonly totals: { delivered: number; gaps: number; backlogBytes: number };
  readonly pacer: Pacer;
  log(level: "warn" | "error", message: string, channel: string, error?: unknown): void;
}

/** A user's callbacks. */
export interface Callbacks {
  readonly listener: (message: unknown) => unknown;
  readonly onGap: (() => unknown) | undefined;
}

/** Calls one listener with one message at a time, and buffers while it is busy or waits for its turn. */
export class Subscriber {
  readonly channel: string;
  /** Whether `subscribe()` has resolved or a message has arrived. Before that nothing can be missed. */
  isActive: boolean = false;
  readonly #callbacks: Callbacks;
  readonly #host: SubscriberHost;
  #backlog: Queue<string> | undefined;
  #backlogBytes = 0;
  #isBusy = false;
  #isClosed = false;

  constructor(channel: string, callbacks: Callbacks, host: SubscriberHost) {
    this.channel = channel;
    this.#callbacks = callbacks;
    this.#host = host;
  }

  /** @param value The decoded text, if subscribers may share it. */
  push(text: string, value: unknown): void {
    if (this.#isClosed) return;
    this.isActive = true;
    if (!this.#isBusy && this.#takeTurn()) return this.#call(text, value);
    const { totals } = this.#host;
    (this.#backlog ??= new Queue()).push(text);
    this.#count(sizeOf(text));
    if (this.#backlogBytes <= MAX_BACKLOG_BYTES && totals.backlogBytes <= MAX_TOTAL_BACKLOG_BYTES) {
      return;
    }
    this.#dropBacklog();
    this.#host.log(
      "warn",
      "dropped messages, as a channel's listener is too slow: make it faster, or return no promise from it",
      this.channel,
    );
    this.#callOnGap();
  }

  /** Calls `onGap` after the messages that preceded the gap. */
  pushGap(): void {
    if (this.#isClosed) return;
    const backlog = this.#backlog;
    if (!backlog?.size) this.#callOnGap();
    else if (backlog.at(backlog.size - 1) !== GAP) backlog.push(GAP);
  }

  close(): void {
    this.#isClosed = true;
    this.#dropBacklog();
  }

  #call(text: string, value: unknown): void {
    const { listener } = this.#callbacks;
    try {
      const message = value === undefined ? decodeValue(text) : value;
      this.#host.totals.delivered++;
      const result = listener(message) as PromiseLike<unknown> | undefined;
      if (typeof result?.then !== "function") return;
      Promise.resolve(result).then(() => this.#resume(), (error) => {
        this.#logFailure(error);
        this.#resume();
      });
      this.#isBusy = true;
    } catch (error) {
      this.#logFailure(error);
    }
  }

  /** Returns whether the listener may run now. Otherwise it is busy until a later slice. */
  #takeTurn(): boolean {
    const { pacer } = this.#host;
    if (pacer.hasTime) return true;
    this.#isBusy = true;
    pacer.resume(() => detached(() => this.#resume()));
    return false;
  }

  #resume(): void {
    this.#isBusy = false;
    while (!this.#isBusy && this.#backlog?.size && this.#takeTurn()) {
      const text = this.#backlog.shift();
      if (text === GAP) {
        this.#callOnGap();
      } else {
        this.#count(-sizeOf(text));
        this.#call(text, undefined);
      }
    }
  }

  #callOnGap(): void {
    const { onGap } = this.#callbacks;
    this.#host.totals.gaps++;
    if (onGap !== undefined) callGuarded(onGap, (error) => this.#logFailure(error));
  }

  #logFailure(error: unknown): void {
    this.#host.log("error", "a channel's listener failed", this.channel, error);
  }

  #dropBacklog(): void {
    this.#backlog = undefined;
    this.#count(-this.#backlogBytes);
  }

  #count(bytes: number): void {
    this.#backlogBytes += bytes;
    this.#host.totals.backlogBytes += bytes;
  }
}
