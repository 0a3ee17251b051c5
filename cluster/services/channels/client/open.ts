import { assertNoOptions } from "../../../../kit/pure/arguments.ts";
import type { ServiceClient } from "../../../member/client_service.ts";
import { channelOf } from "../api/channel.ts";
import type { Channel } from "../api/types.ts";
import { CHANNELS } from "../endpoint.ts";
import type { ChannelClientRequest } from "../protocol.ts";
import { ClientChannels } from "./channels.ts";

/** The client's half of channels. */
export function openChannels(
  client: ServiceClient<ChannelClientRequest>,
): { channel<T>(name: string): Channel<T> } {
  const channels = new ClientChannels(client);
  client.provide(CHANNELS, channels);
  client.watchers.subscribe(() => {}, () => channels.close());
  return {
    channel(name, options?: unknown) {
      assertNoOptions("use a channel", options);
      return channelOf(client.host, name);
    },
  };
}
