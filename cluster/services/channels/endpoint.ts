import type { Endpoint } from "../../coordination/engine.ts";
import type { Broker } from "./engine/broker.ts";

/** The methods of {@link CHANNELS}. */
export type Channels = Omit<Broker, "subscribers" | "forward" | "announce" | "confirm">;

export const CHANNELS: Endpoint<Channels> = {
  name: "channels",
  methods: {
    receive: "essential",
    publish: "request",
    enqueue: "request",
    subscribe: "essential",
    unsubscribe: "notification",
    subscriberCount: "request",
  },
};
