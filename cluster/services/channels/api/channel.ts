/**
 * The handle of a channel. It checks arguments and encodes messages; `engine/broker.ts` batches them, and
 * `engine/mesh.ts` sends them to the members that subscribe.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Cluster } from "../../../cluster.ts";
import type { ClusterClient } from "../../../client/client.ts";
import { isClient } from "../../../member/handles/is_client.ts";
import { type HostInternals, internalsOf } from "../../../member/internals.ts";
import { redeclare } from "../../../member/handles/redeclarations.ts";
import { replacementOf } from "../../../member/handles/replacement.ts";
import { NO_STATE } from "../../../coordination/core/state.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { assertNoOptions, assertOptions } from "../../../../kit/pure/arguments.ts";
import { encodeStored } from "../../../store/values.ts";
import { jsonRule } from "../../../store/value_limits.ts";
import { MAX_MESSAGE_LENGTH } from "../core/limits.ts";
import { metricsOf } from "./metrics.ts";
import { assertChannelName, callbacksOf } from "./arguments.ts";
import type { Channel, SubscribeOptions } from "./types.ts";
import type { Caller } from "../../../coordination/engine.ts";
import { MemberChannels } from "./member_channels.ts";

const NO_OPTIONS = Object.freeze({});
const CALL_OPTIONS = ["signal"];

/**
 * A publish/subscribe channel between members. Nothing is stored: a message reaches the current
 * subscribers at most once, in the order in which its member published. It works with every
 * coordination strategy, and may be created before the member starts.
 *
 * @param cluster A member, or a client with the secret.
 * @param name 1 to 200 characters.
 * @throws {TypeError} When `cluster` is neither, or the name is invalid.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { channel } from "@ck/cluster/messaging";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using a = await Cluster.join({ coordination });
 * await using b = await Cluster.join({ coordination });
 *
 * const titles: string[] = [];
 * using _subscription = await channel<string>(b, "news").subscribe((title) => titles.push(title));
 * await channel<string>(a, "news").publish("Hello");
 * await coordination.advance(100);
 * assertEquals(titles, ["Hello"]);
 * ```
 */
export function channel<T = unknown>(cluster: Cluster | ClusterClient, name: string): Channel<T> {
  assertNoOptions("use a channel", arguments[2]);
  if (isClient(cluster, "use a channel")) return cluster.channel<T>(name);
  return channelOf(internalsOf(cluster, "use a channel"), name);
}

/** Creates the handle of a channel, for a member or a client. */
export function channelOf<T>(internals: HostInternals, name: string): Channel<T> {
  assertChannelName(name);
  const part = internals.part("channels", channelsPart);

  function enter(action: string, options: CallOptions, known: readonly string[]): Caller {
    if (options !== NO_OPTIONS) {
      assertOptions(action, options, known);
      options.signal?.throwIfAborted();
    }
    return readyMember(internals, action);
  }

  const handle: Channel<T> = Object.freeze({
    name,
    publish(message: T, options: CallOptions = NO_OPTIONS) {
      try {
        const context = enter("publish", options, CALL_OPTIONS);
        const sent = part.channels!.publish(
          name,
          encodeMessage(name, message),
        );
        const { signal } = options;
        return internals.waiting(
          context.pacer.pace(signal ? abortable(sent, signal) : sent, signal),
        );
      } catch (error) {
        return Promise.reject(error);
      }
    },
    async subscribe(listener: (message: T) => unknown, options: SubscribeOptions = NO_OPTIONS) {
      enter("subscribe", options, ["onGap", "signal"]);
      const callbacks = callbacksOf(listener, options);
      const onReload = redeclare(internals, `subscription ${name}`);
      const subscription = await part.channels!.subscribe(
        name,
        callbacks,
        options.signal,
        onReload,
      );
      internals.running("subscribe"); // a member that has just stopped has no links left to wait for
      return subscription;
    },
    async subscriberCount(options: CallOptions = NO_OPTIONS) {
      enter("count subscribers", options, CALL_OPTIONS);
      return await internals.waiting(part.channels!.broker.subscriberCount(name, options));
    },
  });
  return internals.early?.wrap(handle, { publish: 1, subscribe: 1, subscriberCount: 0 }, [
    "publish",
  ]) ?? handle;
}

/**
 * Publishes through an outbox, for an adapter whose library cannot await.
 *
 * @throws What `publish()` rejects with.
 */
export function enqueue(internals: HostInternals, name: string, message: unknown): void {
  readyMember(internals, "publish");
  const text = encodeMessage(name, message);
  internals.part("channels", channelsPart).channels!.enqueue(name, text);
}

function encodeMessage(name: string, message: unknown): string {
  const rule = () =>
    jsonRule(`publish to the channel ${JSON.stringify(name)}`, "a message", MAX_MESSAGE_LENGTH);
  return encodeStored(message, MAX_MESSAGE_LENGTH, rule);
}

function readyMember(internals: HostInternals, action: string): Caller {
  const context = internals.running(action);
  if (context.state === NO_STATE) {
    throw new Error(`Cannot ${action} as the member must be started first`);
  }
  return context;
}

/** `channels` is set when the member starts. */
function channelsPart(internals: HostInternals): { channels?: MemberChannels } {
  const { onStart, addMetrics, waiting } = internals;
  const part: { channels?: MemberChannels } = {};
  onStart((context) => {
    part.channels = new MemberChannels(context, waiting, replacementOf(internals).signal);
    if (addMetrics) context.watchers.subscribe(() => {}, addMetrics(metricsOf(part.channels)));
  });
  return part;
}
