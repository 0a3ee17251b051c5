/**
 * A client's subscriptions. They are registered on one stream to one member, which the client polls.
 * Any failure closes that stream, so an open one has lost nothing.
 *
 * @module
 */
import { backoffMs } from "../../cluster/http/retry.ts";
import type { ClusterError } from "../../coordination/errors.ts";
import { detached } from "../../kit/context.ts";
import { pauseAtMost } from "../../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { Delivery } from "../../messaging/channel/engine/backlogs.ts";
import type { ChannelRequest } from "../../messaging/channel/engine/relay.ts";
import type { Callbacks } from "../../messaging/channel/subscriber.ts";
import { Subscribers, type SubscribersContext } from "../../messaging/channel/subscribers.ts";
import type { Subscription } from "../../messaging/channel/types.ts";
import { decodeError } from "../../objects/wire/errors.ts";
import { type ClientContext, Scope } from "../scope.ts";
import { dialerOf } from "./dialer.ts";
import type { Link } from "./link.ts";
import { Session } from "./session.ts";

/** Polls one member for the messages of all of a client's subscriptions. */
export class Subscriptions {
  readonly #context: ClientContext;
  readonly #environment: SubscribersContext;
  readonly #subscribers: Subscribers;
  readonly #closed = new AbortController();
  /** Its own, so that closing a stream fails no other call. */
  readonly #session: Session;
  /** The current attempt. It resolves to a stream that has been sent all counts, or to none if it was lost. */
  #opening: Promise<Link | undefined> | undefined;
  /** The stream that gets the changes of counts. */
  #link: Link | undefined;
  /** Why the last attempt failed. */
  #failure: unknown;

  constructor(context: ClientContext, environment: SubscribersContext) {
    this.#context = context;
    this.#session = new Session(context, { dial: dialerOf(context.settings, true) });
    this.#environment = environment;
    this.#subscribers = new Subscribers(environment, "client");
  }

  async subscribe(
    channel: string,
    callbacks: Callbacks,
    signal: AbortSignal | undefined,
  ): Promise<Subscription> {
    if (this.#closed.signal.aborted) throw new StoppedError("subscribe");
    const scope = new Scope(this.#context, { ...(signal && { signal }) });
    let close = (): void => {};
    try {
      const subscriber = this.#subscribers.add(channel, callbacks);
      close = () => {
        if (!this.#subscribers.delete(subscriber) || this.#link === undefined) return;
        this.#announce(this.#link, [channel]).catch(() => {}); // a lower count is never refused
      };
      while (!await scope.run(() => this.#register(channel)));
      subscriber.isActive = true;
    } catch (error) {
      close();
      throw scope.ended === "timeout" ? this.#failure ?? error : error;
    } finally {
      scope.dispose();
    }
    return Object.freeze({
      close,
      [Symbol.dispose]: close,
      [Symbol.asyncDispose]: () => Promise.resolve(close()),
    });
  }

  close(): void {
    this.#closed.abort();
    this.#subscribers.close();
    this.#session.close();
  }

  /** Resolves to whether the subscriptions to a channel are in force. */
  async #register(channel: string): Promise<boolean> {
    if (this.#closed.signal.aborted) throw new StoppedError("subscribe");
    if (this.#opening === undefined) void detached(() => this.#run());
    const link = await this.#opening;
    return link !== undefined && await this.#announce(link, [channel]) && link === this.#link;
  }

  async #run(): Promise<void> {
    const subscribers = this.#subscribers;
    for (let failures = 0; subscribers.size > 0; failures++) {
      const link = await (this.#opening = this.#open(failures)).catch(() => undefined);
      if (link !== undefined) {
        // Only now does a reload miss nothing.
        if (failures > 0) subscribers.reportGap();
        if (await this.#poll(link)) failures = 0;
      }
      this.#link?.close();
      this.#link = undefined;
      subscribers.reportGap();
    }
    this.#opening = undefined;
  }

  /** @throws What a waiting `subscribe()` cannot outwait, such as `upgradePending`. */
  async #open(failures: number): Promise<Link | undefined> {
    const { signal } = this.#closed;
    if (failures > 0) await pauseAtMost(this.#environment.clock, backoffMs(failures - 1), signal);
    if (signal.aborted) return undefined;
    try {
      const link = this.#link = await this.#session
        .linkFor({ type: "channel", request: { kind: "subscribe", counts: [] } });
      this.#failure = undefined;
      return await this.#announce(link, this.#subscribers.channels) ? link : undefined;
    } catch (error) {
      this.#failure = error;
      if (!signal.aborted) {
        this.#subscribers.log("warn", "no member serves subscriptions; trying again", "", error);
      }
      const { reason } = error as ClusterError;
      if (reason === "unreachable" || reason === "noMajority") return undefined;
      throw error;
    }
  }

  /** Delivers messages until the stream fails. Resolves to whether any poll succeeded. */
  async #poll(link: Link): Promise<boolean> {
    for (let hasServed = false;; hasServed = true) {
      const response = await send(link, { kind: "poll" }).catch(() => undefined);
      if (response === undefined) return hasServed;
      const deliveries: readonly Delivery[] = JSON.parse(response);
      for (const delivery of deliveries) {
        if (delivery === null) this.#subscribers.reportGap();
        else this.#subscribers.deliver([delivery]);
      }
    }
  }

  async #announce(link: Link, channels: readonly string[]): Promise<boolean> {
    const counts = channels.map((name) => [name, this.#subscribers.countOf(name)] as const);
    return await send(link, { kind: "subscribe", counts }) !== undefined;
  }
}

/** Resolves to `undefined`, and closes the stream, if its member no longer serves it. @throws What the member threw. */
async function send(link: Link, request: ChannelRequest): Promise<string | undefined> {
  const response = await link.request({ type: "channel", request }, true).catch(() => undefined);
  if (response?.type === "result") return response.value;
  if (response?.type === "threw") throw decodeError(response);
  link.close();
}
