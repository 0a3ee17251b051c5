/**
 * Publishes and subscribes for clients. A client's subscriptions last as long as its stream, so the
 * end of that stream is its signal for a gap, as between members.
 *
 * @module
 */
import type { Engine } from "../../../coordination/engine.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { RequestOrder } from "../../../../kit/pure/request_order.ts";
import { within } from "../../../../kit/scheduling/clock_waits.ts";
import { decodeValue } from "../../../store/values.ts";
import type { Connection } from "../../../../transport/rpc/connection.ts";
import { CHANNELS } from "../endpoint.ts";
import type { Broker } from "./broker.ts";
import type { Delivery } from "../core/backlogs.ts";
import type { Inbox } from "./inboxes.ts";
import {
  isChannelName,
  MAX_CLIENT_SUBSCRIPTIONS,
  MAX_MESSAGE_LENGTH,
  MAX_SUBSCRIPTIONS,
} from "../core/limits.ts";
import type { Counts, Message } from "../core/message.ts";

/** Below the time after which a client gives up on a call. */
const MAX_POLL_MS = 2_500;

/** A request of a client. Responses are JSON. */
export type ChannelRequest =
  | { readonly kind: "publish"; readonly messages: readonly Message[] }
  | { readonly kind: "count"; readonly channel: string }
  /** Sets the stream's counts of these channels, and responds once the other members know them. */
  | {
    readonly kind: "subscribe";
    readonly counts: Counts;
    /** Whether the client has a former stream, of whose gaps it learns by itself, until the response. */
    readonly overlaps?: boolean;
  }
  /** A long poll for the stream's next {@link Delivery}s, or `null` once a finished stream has no more. */
  | { readonly kind: "poll" }
  /** Ends the stream's subscriptions, after all messages that members have sent so far. */
  | { readonly kind: "finish" }
  /** Responds once the other members have what this one has sent. */
  | { readonly kind: "confirm" };

/** What the relay needs of a client's connection. */
export type ClientStream = Pick<Connection, "isClosed" | "closeListeners">;

/** Serves clients' channel requests on a member. */
export class ChannelRelay {
  readonly #context: Engine;
  readonly #inboxes = new WeakMap<ClientStream, Inbox>();

  constructor(context: Engine) {
    this.#context = context;
  }

  /** @throws {TypeError | ClusterError} When the request is malformed; `overloaded`. */
  async handle(
    request: ChannelRequest,
    stream: ClientStream,
    order?: RequestOrder,
  ): Promise<unknown> {
    switch (request?.kind) {
      case "publish":
        if (!Array.isArray(request.messages) || !request.messages.every(isMessage)) break;
        return await this.#broker.forward(
          request.messages.map(({ channel, text }) => ({ channel, text, order })),
        );
      case "count":
        if (!isChannelName(request.channel)) break;
        return await this.#broker.subscriberCount(request.channel, {});
      case "subscribe":
        if (!Array.isArray(request.counts) || !request.counts.every(isCount)) break;
        return stream.isClosed ? undefined : await this.#subscribe(request, stream);
      case "finish":
        return await this.#finish(this.#inboxOf(stream));
      case "confirm":
        return await this.#broker.confirm();
      case "poll":
        return stream.isClosed ? [] : await this.#poll(this.#inboxOf(stream));
    }
    throw new TypeError("Cannot serve a client's channel as its request is malformed or unknown");
  }

  get #broker(): Broker {
    return this.#context.connect(CHANNELS) as Broker;
  }

  async #subscribe(
    { counts, overlaps }: ChannelRequest & { readonly kind: "subscribe" },
    stream: ClientStream,
  ): Promise<void> {
    const { subscribers } = this.#broker, { inboxes } = subscribers;
    const inbox = this.#inboxOf(stream);
    const added = counts.filter(([channel, count]) => count > 0 && !inbox.counts.has(channel));
    const free = Math.min(
      MAX_CLIENT_SUBSCRIPTIONS - inboxes.size,
      MAX_SUBSCRIPTIONS - subscribers.channelCount,
    );
    if (added.length > Math.max(0, free)) {
      throw new ClusterError(
        "overloaded",
        `Cannot subscribe as a member serves at most ${MAX_CLIENT_SUBSCRIPTIONS} channels of clients, and ${MAX_SUBSCRIPTIONS} with its own: close subscriptions, or spread the clients over more members`,
      );
    }
    for (const [channel, count] of counts) inboxes.set(inbox, channel, count);
    // A member that has just begun to use channels hears of its peers' earlier messages as a gap.
    if (overlaps === true) inbox.isOverlapped = true;
    await this.#broker.announce(counts.map(([channel]) => channel), undefined);
    if (overlaps === true) inbox.isOverlapped = false;
    inbox.isActive ||= counts.length > 0;
  }

  async #finish(inbox: Inbox): Promise<void> {
    const channels = [...inbox.counts.keys()];
    // Each peer's acknowledgement follows its earlier messages on the same link.
    await this.#broker.announce(channels, undefined);
    for (const channel of channels) this.#broker.subscribers.inboxes.set(inbox, channel, 0);
    inbox.isFinished = true;
    inbox.wake?.();
    await this.#broker.announce(channels, undefined);
  }

  async #poll(inbox: Inbox): Promise<readonly Delivery[] | null> {
    if (inbox.isEmpty && !inbox.isFinished) {
      await within(
        this.#context.clock,
        MAX_POLL_MS,
        new Promise<void>((wake) => inbox.wake = wake),
      );
    }
    return inbox.isEmpty && inbox.isFinished ? null : inbox.take();
  }

  #inboxOf(stream: ClientStream): Inbox {
    const known = this.#inboxes.get(stream);
    if (known !== undefined) return known;
    const broker = this.#broker, { inboxes } = broker.subscribers;
    const inbox = inboxes.open();
    this.#inboxes.set(stream, inbox);
    stream.closeListeners.add(() => {
      broker.announce(inboxes.close(inbox), undefined).catch(() => {}); // the member has closed
    });
    return inbox;
  }
}

function isCount(entry: Counts[number]): boolean {
  return Array.isArray(entry) && isChannelName(entry[0]) && Number.isInteger(entry[1]) &&
    entry[1] >= 0 &&
    entry[1] <= MAX_SUBSCRIPTIONS;
}

/** Subscribers decode what members send without a check. */
function isMessage(message: Message): boolean {
  try {
    const { channel, text } = message;
    if (!isChannelName(channel) || typeof text !== "string") return false;
    return text.length <= MAX_MESSAGE_LENGTH && (decodeValue(text), true);
  } catch {
    return false;
  }
}
