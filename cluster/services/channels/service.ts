import { implement, type Service } from "../../member/service.ts";
import { CHANNELS } from "./endpoint.ts";
import { Broker } from "./engine/broker.ts";
import { ChannelRelay } from "./engine/relay.ts";
import type { ChannelClientRequest } from "./protocol.ts";

/** Publish and subscribe. It stores nothing, and serves peers only once this member uses a channel. */
export const channels: Service<ChannelClientRequest["type"]> = {
  endpoints: [implement(CHANNELS, (context) => new Broker(context))],
  serveClients(context) {
    const relay = new ChannelRelay(context);
    return {
      channel: async ({ request, order }: ChannelClientRequest, stream) =>
        JSON.stringify(await relay.handle(request, stream, order)) ?? "",
    };
  },
};
