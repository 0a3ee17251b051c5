import type { Internals } from "../../../member/internals.ts";
import type { Caller } from "../../../coordination/engine.ts";
import { CHANNELS, type Channels } from "../endpoint.ts";
import type { Callbacks } from "./subscriber.ts";
import { Subscribers } from "./subscribers.ts";
import type { Subscription } from "./types.ts";

/** The application side of a member's or client's channels. */
export class MemberChannels {
  readonly subscribers: Subscribers;
  readonly broker: Channels;
  published: number = 0;
  readonly #waiting: Internals["waiting"];

  /**
   * @param replaced Aborts when a hot reload begins to replace the member. The subscribers are told
   * then, while their `onGap` can still call it, and those that subscribe later are told at its end.
   */
  constructor(engine: Caller, waiting: Internals["waiting"], replaced: AbortSignal) {
    const subscribers = this.subscribers = new Subscribers(engine);
    replaced.addEventListener("abort", () => subscribers.reportLastGap());
    const close = (): void => {
      if (replaced.aborted) subscribers.reportLastGap();
      subscribers.close();
    };
    this.#waiting = waiting;
    this.broker = engine.connect(CHANNELS);
    this.broker.receive((messages) =>
      messages === undefined ? subscribers.reportGap() : subscribers.deliver(messages)
    ).then(close, close).catch(engine.fail);
  }

  /** @throws {ClusterError} `overloaded` */
  publish(channel: string, text: string): Promise<void> {
    const sent = this.broker.publish(channel, text);
    this.published++;
    return sent;
  }

  /** @throws {ClusterError} `overloaded`. The refusal of an engine on another thread or member is logged. */
  enqueue(channel: string, text: string): void {
    const queued = this.broker.enqueue(channel, text);
    this.published++;
    if (queued === undefined) return;
    queued.catch((error) =>
      this.subscribers.log("error", "a message was not published", channel, error)
    );
  }

  /** @param onReload Registers what ends the subscription when its module is loaded again. */
  async subscribe(
    channel: string,
    callbacks: Callbacks,
    signal: AbortSignal | undefined,
    onReload: (dispose: () => void) => void,
  ): Promise<Subscription> {
    const subscriber = this.subscribers.add(channel, callbacks);
    const close = (): void => {
      if (this.subscribers.delete(subscriber)) this.broker.unsubscribe(channel);
    };
    try {
      await this.#waiting(
        this.broker.subscribe(channel, { signal }).then(() => subscriber.isActive = true),
      );
    } catch (error) {
      close();
      throw error;
    }
    onReload(() => {
      subscriber.reportLastGap();
      close();
    });
    return Object.freeze({
      close,
      [Symbol.dispose]: close,
      [Symbol.asyncDispose]: () => Promise.resolve(close()),
    });
  }
}
