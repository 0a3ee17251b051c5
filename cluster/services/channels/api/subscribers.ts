import { ClusterError } from "../../../coordination/errors.ts";
import { detached } from "../../../../kit/context.ts";
import { LogThrottle } from "../../../../kit/logger.ts";
import { decodeShared, decodeValue } from "../../../store/values.ts";
import { Backlogs } from "../core/backlogs.ts";
import { MAX_SUBSCRIPTIONS } from "../core/limits.ts";
import { Dispatcher } from "./dispatcher.ts";
import { type Callbacks, Subscriber, type SubscriberHost } from "./subscriber.ts";
import type { Message } from "../core/message.ts";
import type { Engine } from "../../../coordination/engine.ts";

const LOG_PERIOD_MS = 10_000;

/** The process of a member or client. */
export type SubscribersContext = Pick<Engine, "pacer" | "defer" | "clock" | "logger">;

/** The subscriptions of one member or client. */
export class Subscribers implements SubscriberHost {
  readonly totals: SubscriberHost["totals"] = { delivered: 0, gaps: 0 };
  readonly backlogs: Backlogs = new Backlogs();
  readonly dispatcher: Dispatcher;
  size: number = 0;
  readonly #context: SubscribersContext;
  readonly #channels = new Map<string, Set<Subscriber>>();
  readonly #throttle = new LogThrottle(LOG_PERIOD_MS);
  /** The subscribers that have yet to hear of a gap. */
  readonly #gaps = new Set<Subscriber>();
  #subscriptions = 0;
  /** The last message that was decoded. */
  #decoded: { readonly message: Message; readonly read: () => unknown } | undefined;

  constructor(context: SubscribersContext) {
    this.#context = context;
    this.dispatcher = new Dispatcher(context.pacer);
  }

  /** @throws {ClusterError} `overloaded` */
  add(channel: string, callbacks: Callbacks): Subscriber {
    if (this.size >= MAX_SUBSCRIPTIONS) {
      throw new ClusterError(
        "overloaded",
        `Cannot subscribe as a member or client may have at most ${MAX_SUBSCRIPTIONS} subscriptions: close those that are no longer used`,
      );
    }
    const subscriber = new Subscriber(channel, this.#subscriptions++, callbacks, this);
    this.#channels.set(channel, (this.#channels.get(channel) ?? new Set()).add(subscriber));
    this.size++;
    return subscriber;
  }

  /** Returns whether it was subscribed. */
  delete(subscriber: Subscriber): boolean {
    const subscribers = this.#channels.get(subscriber.channel);
    if (!subscribers?.delete(subscriber)) return false;
    if (subscribers.size === 0) this.#channels.delete(subscriber.channel);
    subscriber.close();
    this.size--;
    return true;
  }

  deliver(messages: readonly Message[]): void {
    if (this.size === 0) return;
    detached(() => {
      this.#flushGaps();
      for (const message of messages) {
        const subscribers = this.#channels.get(message.channel);
        if (subscribers === undefined) continue;
        const shared = this.backlogs.share(message, this.dispatcher.roundOf(message));
        // A copy, since a listener that subscribes again would get the same message for ever.
        for (const subscriber of [...subscribers]) subscriber.push(shared);
        this.backlogs.trim();
      }
      this.dispatcher.run();
      this.#decoded = undefined;
    });
  }

  /** The listeners of a message are called one after another, so it is parsed once for all. */
  decode(message: Message): unknown {
    if (this.#decoded?.message !== message) {
      if (this.#channels.get(message.channel)?.size === 1) return decodeValue(message.text);
      this.#decoded = { message, read: decodeShared(message.text) };
    }
    return this.#decoded.read();
  }

  /** Tells every subscriber, once per turn and before any later message: a lost message's channel is unknown. */
  reportGap(): void {
    if (this.#gaps.size === 0) this.#context.defer(() => this.#flushGaps());
    for (const subscribers of this.#channels.values()) {
      for (const subscriber of subscribers) if (subscriber.isActive) this.#gaps.add(subscriber);
    }
  }

  /** Tells every subscriber that a hot reload is about to end its subscription. */
  reportLastGap(): void {
    const all = [...this.#channels.values()].flatMap((subscribers) => [...subscribers]);
    detached(() => all.forEach((subscriber) => subscriber.reportLastGap()));
  }

  log(level: "warn" | "error", message: string, channel: string, error?: unknown): void {
    const { clock, logger } = this.#context;
    const suppressed = this.#throttle.pass(`${level} ${channel}`, clock.now());
    if (suppressed === undefined) return;
    logger[level](message, {
      ...(channel !== "" && { channel }),
      ...((level === "error" || error !== undefined) && { error }),
      ...(suppressed > 0 && { suppressed }),
    });
  }

  close(): void {
    for (const subscribers of this.#channels.values()) {
      for (const subscriber of subscribers) this.delete(subscriber);
    }
  }

  #flushGaps(): void {
    for (const subscriber of this.#gaps) {
      this.#gaps.delete(subscriber);
      subscriber.pushGap();
    }
  }
}
