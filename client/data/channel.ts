import { abortable } from "@std/async";
import { encodeSent } from "../../cluster/clients/protocol.ts";
import { assertOptions } from "../../kit/pure/arguments.ts";
import { assertChannelName, callbacksOf } from "../../messaging/channel/arguments.ts";
import { MAX_MESSAGE_LENGTH } from "../../messaging/channel/engine/limits.ts";
import type { Channel } from "../../messaging/channel/types.ts";
import type { Publisher } from "./publisher.ts";
import type { Session } from "./session.ts";
import type { Subscriptions } from "./subscriptions.ts";

/** What the channels of one client share. */
export interface ChannelsContext {
  readonly session: Session;
  readonly publisher: Publisher;
  readonly subscriptions: Subscriptions;
}

/** See `client.channel()`. */
export function clientChannel<T>(
  { session, publisher, subscriptions }: ChannelsContext,
  name: string,
): Channel<T> {
  assertChannelName(name);
  return Object.freeze<Channel<T>>({
    name,
    async publish(message, options = {}) {
      assertOptions("publish", options, ["signal"]);
      const { signal } = options;
      signal?.throwIfAborted();
      const text = encodeSent(message, MAX_MESSAGE_LENGTH);
      const sent = publisher.publish({ channel: name, text });
      await (signal ? abortable(sent, signal) : sent);
    },
    async subscribe(listener, options = {}) {
      assertOptions("subscribe", options, ["onGap", "signal"]);
      return await subscriptions.subscribe(name, callbacksOf(listener, options), options.signal);
    },
    async subscriberCount(options = {}) {
      assertOptions("count subscribers", options, ["signal"]);
      const { signal } = options;
      const { value } = await session.request(
        { type: "channel", request: { kind: "count", channel: name } },
        { ...(signal && { signal }), repeat: "read" },
      );
      return Number(value);
    },
  });
}
