/** A member that publishes and subscribes. */
import { type Channel, channel } from "../../cluster/services/messaging.ts";
import { cluster, member } from "../../tests/support/store_member.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { type Event, loadOn } from "./load.ts";

let events: Channel<Event>;

export const functions = {
  ...member,
  ...loadOn({
    subscribe: (listener) => (events = channel(cluster, "events")).subscribe(listener),
    publish: (event) => events.publish(event),
  }),
};

serveCalls(functions);
