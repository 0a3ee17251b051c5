/**
 * The remote endpoint of channels. The subscriptions are registered on one stream, which the client
 * polls. Any failure closes that stream, so an open one has lost nothing.
 *
 * When it moves from a member that still runs, the client subscribes at the next before it drains the old stream. The
 * two then overlap, and the publishers' sequence numbers tell which messages it has had already.
 *
 * @module
 */
import type { CallOptions } from "../../../../kit/calls.ts";
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import type {
  ClientLink,
  ClientSession,
  ServiceClient,
  ServiceEnvironment,
} from "../../../member/client_service.ts";
import { valueOf } from "../../../member/relay/responses.ts";
import type { Channels } from "../endpoint.ts";
import type { Deliver } from "../engine/audience.ts";
import type { Delivery } from "../core/backlogs.ts";
import type { ChannelRequest } from "../engine/relay.ts";
import type { Message } from "../core/message.ts";
import type { ChannelClientRequest } from "../protocol.ts";
import { Publisher } from "./publisher.ts";

type Link = ClientLink<ChannelClientRequest>;
type StreamRequest = Extract<ChannelRequest, { readonly kind: "subscribe" | "poll" | "finish" }>;

const MAX_ORIGINS = 4_096;
/** The interval at which an outage is reported to subscribers, beyond the client's timeout. */
const OUTAGE_PAUSE_MS = 1_000;

/** Publishes and subscribes through a member. */
export class ClientChannels implements Channels {
  readonly #environment: ServiceEnvironment;
  readonly #calls: ClientSession<ChannelClientRequest>;
  /** It is separate, so that closing a stream fails no other call. */
  readonly #session: ClientSession<ChannelClientRequest>;
  readonly #publisher: Publisher;
  readonly #closed = new AbortController();
  readonly #counts = new Map<string, number>();
  /** The sequence number of the last message from each publishing member. */
  readonly #sequences = new Map<number, number>();
  #deliver: Deliver = () => {};
  /** The latest stream. `ready` resolves once it is the only one that is polled. */
  #stream: { readonly link: Link; readonly ready: Promise<void> } | undefined;
  /** It resolves to whether the last polled stream has ended without a loss. */
  #polling: Promise<boolean> = Promise.resolve(true);
  #isInOutage = false;

  constructor(client: ServiceClient<ChannelClientRequest>) {
    this.#environment = client.environment;
    this.#calls = client.session;
    this.#publisher = new Publisher(client.session, client.order.id);
    this.#session = client.openSession((link) => this.#restore(link), () => this.#counts.size > 0);
  }

  receive(deliver: Deliver): Promise<void> {
    this.#deliver = deliver;
    return new Promise((resolve) => this.#closed.signal.addEventListener("abort", () => resolve()));
  }

  publish(channel: string, text: string): Promise<void> {
    return this.#publisher.publish({ channel, text });
  }

  enqueue(channel: string, text: string): Promise<void> {
    return this.#publisher.enqueue({ channel, text });
  }

  async subscribe(
    channel: string,
    { signal }: { readonly signal: AbortSignal | undefined },
  ): Promise<void> {
    this.#counts.set(channel, (this.#counts.get(channel) ?? 0) + 1);
    await this.#session.request(
      { type: "channel", request: this.#announcement([channel]) },
      { signal },
    );
  }

  unsubscribe(channel: string): void {
    const count = this.#counts.get(channel)! - 1;
    if (count > 0) this.#counts.set(channel, count);
    else this.#counts.delete(channel);
    // A lower count is never refused.
    if (this.#stream) send(this.#stream.link, this.#announcement([channel])).catch(() => {});
  }

  async subscriberCount(channel: string, { signal }: CallOptions): Promise<number> {
    const request = { type: "channel", request: { kind: "count", channel } } as const;
    return Number((await this.#calls.request(request, { signal })).value);
  }

  close(): void {
    this.#closed.abort();
    this.#counts.clear();
    this.#session.close();
  }

  /** The counts are read when it is sent, which may be after an outage. */
  #announcement(channels: readonly string[], overlaps: boolean = false): StreamRequest {
    const all = this.#counts;
    return {
      kind: "subscribe",
      overlaps,
      get counts() {
        return channels.map((name) => [name, all.get(name) ?? 0] as const);
      },
    };
  }

  #restore(link: Link): Promise<void> {
    const previous = this.#stream;
    if (previous?.link === link) return previous.ready;
    if (link.isRetired) return Promise.reject(new Error("it is disconnected"));
    const takeOver = async () => {
      try {
        await send(link, this.#announcement([...this.#counts.keys()], previous !== undefined));
        await previous?.ready.catch(() => {});
        if (previous?.link.isClosing || previous?.link.isAbandoned) {
          await send(previous.link, { kind: "finish" }).then(() => this.#polling, () => {});
        }
      } catch (error) {
        // The stream closes within a second, which spaces the attempts at a member that refuses.
        link.retire();
        throw error;
      } finally {
        previous?.link.close();
      }
      // Only now does a reload miss nothing.
      if (!await this.#polling) this.#deliver(undefined);
      this.#polling = this.#poll(link);
    };
    this.#stream = { link, ready: takeOver() };
    return this.#stream.ready;
  }

  async #poll(link: Link): Promise<boolean> {
    for (;;) {
      const response = await send(link, { kind: "poll" }).catch(() => undefined);
      if (response === undefined) break;
      const deliveries: readonly Delivery[] | null = JSON.parse(response);
      if (deliveries === null) return true;
      for (const delivery of deliveries) {
        if (delivery === null) this.#deliver(undefined);
        else if (this.#isNew(delivery)) this.#deliver([delivery]);
      }
    }
    link.close();
    this.#deliver(undefined);
    if (!this.#isInOutage) void this.#reportOutage();
    return false;
  }

  #isNew({ origin, sequence = 0 }: Message): boolean {
    if (origin === undefined) return true;
    if (sequence <= (this.#sequences.get(origin) ?? 0)) return false;
    this.#sequences.delete(origin);
    trimOldest(this.#sequences.set(origin, sequence), MAX_ORIGINS);
    return true;
  }

  /** The session reconnects by itself. This tells the subscribers and the log for as long as that fails. */
  async #reportOutage(): Promise<void> {
    const { clock, logger } = this.#environment;
    this.#isInOutage = true;
    while (this.#counts.size > 0) {
      const error = await this.#session.request({ type: "ready" })
        .then(() => undefined, (error) => error);
      if (error === undefined || error.name === "StoppedError") break;
      logger.warn("no member serves subscriptions; trying again", { error });
      this.#deliver(undefined);
      await pauseAtMost(clock, OUTAGE_PAUSE_MS, this.#closed.signal);
    }
    this.#isInOutage = false;
  }
}

async function send(link: Link, request: StreamRequest): Promise<string> {
  return valueOf(await link.request({ type: "channel", request }, true));
}
