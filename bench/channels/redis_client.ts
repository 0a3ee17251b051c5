/** An application that publishes and subscribes with ioredis. The commands of one turn share a pipeline. */
import { serveCalls } from "../../tests/support/remote.ts";
import { requirePeer } from "../objects/peers/packages.ts";
import { loadOn } from "./load.ts";

const Redis = requirePeer("ioredis");
let publisher: typeof Redis;
let subscriber: typeof Redis;

export const functions = {
  connect(port: number) {
    publisher = new Redis({ host: "127.0.0.1", port, enableAutoPipelining: true });
    subscriber = new Redis({ host: "127.0.0.1", port });
  },
  ...loadOn({
    subscribe(listener) {
      subscriber.on("message", (_: string, text: string) => listener(JSON.parse(text)));
      return subscriber.subscribe("events");
    },
    publish: (event) => publisher.publish("events", JSON.stringify(event)),
  }),
};

serveCalls(functions);
