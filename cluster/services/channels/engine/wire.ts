/**
 * The RPC methods of channels. A link is a connection that a publisher has dialled: messages travel
 * along it, and the other member's subscriptions travel back.
 *
 * @module
 */
import type { RequestOrder } from "../../../../kit/pure/request_order.ts";
import type { Codec } from "../../../../transport/rpc/encoding.ts";
import type { Method } from "../../../../transport/rpc/method.ts";
import { MAX_NAME_LENGTH, MAX_SUBSCRIPTIONS } from "../core/limits.ts";
import type { Counts, Message } from "../core/message.ts";

/** Opens a link. */
export interface Hello {
  /** The cluster's name and id: another cluster's process may have taken a member's address. */
  readonly cluster: string;
  /** The publisher's address. */
  readonly addr: string;
  /** Whether it published before it dialled. This link carries only later messages. */
  readonly hasPublished: boolean;
}

const nothing: Codec<null> = { write: () => {}, read: () => null };

const hello: Codec<Hello> = {
  write(writer, { cluster, addr, hasPublished }) {
    writer.string(cluster);
    writer.string(addr);
    writer.uint(Number(hasPublished));
  },
  read: (reader) => ({
    cluster: reader.string(),
    addr: reader.string(),
    hasPublished: reader.uint() > 0,
  }),
};

const counts: Codec<Counts> = {
  write(writer, counts) {
    writer.uint(counts.length);
    for (const [channel, count] of counts) {
      writer.string(channel);
      writer.uint(count);
    }
  },
  read(reader) {
    const length = reader.count();
    if (length > MAX_SUBSCRIPTIONS) reader.fail(`it has ${length} channels`);
    return Array.from({ length }, () => {
      const channel = reader.string();
      if (channel.length > MAX_NAME_LENGTH) reader.fail("a channel's name is too long");
      return [channel, reader.uint()];
    });
  },
};

/** The tag before each message's order. */
const SAME_ORDER = 0, NO_ORDER = 1, NEW_ORDER = 2;

const messages: Codec<readonly Message[]> = {
  write(writer, messages) {
    writer.uint(messages.length);
    for (const { channel, text } of messages) {
      writer.symbol(channel);
      writer.string(text);
    }
    const origin = messages[0]?.origin;
    if (origin === undefined) return;
    writer.uint(origin);
    for (const { sequence } of messages) writer.uint(sequence!);
    if (messages.every(({ order }) => order === undefined)) return;
    let last: RequestOrder | undefined;
    for (const { order } of messages) {
      writer.uint(order === last ? SAME_ORDER : order === undefined ? NO_ORDER : NEW_ORDER);
      if (order !== last && order !== undefined) {
        writer.string(order[0]);
        writer.uint(order[1]);
      }
      last = order;
    }
  },
  read(reader) {
    const messages: Message[] = [];
    for (let left = reader.count(); left > 0; left--) {
      messages.push({ channel: reader.symbol(), text: reader.string() });
    }
    if (!reader.hasMore) return messages;
    const origin = reader.uint();
    for (const message of messages) {
      message.origin = origin;
      message.sequence = reader.uint();
    }
    if (!reader.hasMore) return messages;
    let order: RequestOrder | undefined;
    for (const message of messages) {
      const tag = reader.uint();
      if (tag !== SAME_ORDER) {
        order = tag === NO_ORDER ? undefined : [reader.string(), reader.uint()];
      }
      if (order !== undefined) message.order = order;
    }
    return messages;
  },
};

function method<Req, Res>(
  name: string,
  request: Codec<Req>,
  response: Codec<Res>,
): Method<Req, Res> {
  return { name: `channels.${name}`, lane: "channels", request, response };
}

/** The response lists all subscriptions. A member that uses no channel does not serve it. */
export const HELLO: Method<Hello, Counts> = method("hello", hello, counts);
export const PUBLISH: Method<readonly Message[], null> = method("publish", messages, nothing);
/** Sent to the publisher when a count changes. */
export const SUBSCRIBE: Method<Counts, null> = method("subscribe", counts, nothing);
export const PING: Method<null, null> = method("ping", nothing, nothing);
/** The publisher is closing and has sent everything, so the link's end is no gap. */
export const GOODBYE: Method<null, null> = method("goodbye", nothing, nothing);
