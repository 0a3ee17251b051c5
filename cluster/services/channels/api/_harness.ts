// @ts-nocheck: test code
import type { Cluster } from "../../../cluster.ts";
import { engineInternalsOf } from "../../../member/internals.ts";
import { CHANNELS } from "../endpoint.ts";
import type { Broker } from "../engine/broker.ts";
import { channel } from "../../../../tests/support/callers.ts";
import type { Subscription } from "./types.ts";

export const GAP = "gap";

/** Subscribes, and records messages and gaps in their order. */
export async function listen(
  member: Cluster,
  name = "news",
): Promise<{ heard: unknown[]; subscription: Subscription }> {
  const heard: unknown[] = [];
  const subscription = await channel(member, name).subscribe((message) => heard.push(message), {
    onGap: () => heard.push(GAP),
  });
  return { heard, subscription };
}

/** Records the channel of each message that a member receives or publishes, wanted or not. */
export function arrivalsAt(member: Cluster): string[] {
  channel(member, "any");
  const { subscribers } = engineInternalsOf(member, "test").running("test").connect(
    CHANNELS,
  ) as Broker;
  const arrivals: string[] = [];
  const deliver = subscribers.deliver.bind(subscribers);
  subscribers.deliver = (messages) => {
    for (const message of messages) arrivals.push(message.channel);
    deliver(messages);
  };
  return arrivals;
}
