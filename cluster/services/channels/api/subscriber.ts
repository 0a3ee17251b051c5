import { callGuarded } from "../../../../kit/guard.ts";
import { decodeValue } from "../../../store/values.ts";
import { Backlog, type Backlogs, type SharedMessage } from "../core/backlogs.ts";
import { detached } from "../../../../kit/context.ts";
import type { Pacer } from "../../../../kit/scheduling/pacer.ts";

/** What all subscribers of a member share. */
export interface SubscriberHost {
  readonly totals: { delivered: number; gaps: number };
  readonly backlogs: Backlogs;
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
  #backlog: Backlog | undefined;
  #isBusy = false;
  #isClosed = false;

  constructor(channel: string, callbacks: Callbacks, host: SubscriberHost) {
    this.channel = channel;
    this.#callbacks = callbacks;
    this.#host = host;
  }

  /** @param value The decoded text, if subscribers may share it. */
  push(shared: SharedMessage, value: unknown): void {
    if (this.#isClosed) return;
    this.isActive = true;
    if (!this.#isBusy && this.#takeTurn()) return this.#call(shared.message.text, value);
    this.#backlog ??= new Backlog(this.#host.backlogs, () => this.#reportOverflow());
    this.#backlog.push(shared);
  }

  /** Calls `onGap` after the messages that preceded the gap. */
  pushGap(): void {
    if (this.#isClosed) return;
    if (this.#backlog?.size) this.#backlog.pushGap();
    else this.#callOnGap();
  }

  close(): void {
    this.#isClosed = true;
    this.#backlog?.close();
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
      const message = this.#backlog.shift();
      if (message === null) this.#callOnGap();
      else this.#call(message.text, undefined);
    }
  }

  #reportOverflow(): void {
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
