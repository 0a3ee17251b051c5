/** This file passes the type checker only if that refuses each marked line. */
import type { ChannelClientRequest } from "../../../services/channels/protocol.ts";
import type { Endpoint } from "../../../coordination/engine.ts";
import type { ServiceClient } from "../../../member/client_service.ts";
import { callsOf, handlersOf, requestType } from "../../../member/relay/request_table.ts";
import type { Service } from "../../../member/service.ts";
import type { ObjectRequest } from "../../../services/objects/protocol.ts";
import type { QueueClientRequest } from "../../../services/queues/protocol.ts";
import type { BullmqClientRequest } from "../../../services/bullmq/protocol.ts";
import type { Link } from "../link.ts";
import type { Session } from "../session.ts";

declare const session: Session<
  BullmqClientRequest | ChannelClientRequest | ObjectRequest | QueueClientRequest
>;
declare const link: Link;
const order = ["client", 1] as const;

const changes = {
  pause: { type: "queue", queue: "q", call: { method: "pause" } },
  queuePolicy: { type: "queue", queue: "q", call: { method: "configure", policy: {} } },
  storePolicy: { type: "storePolicy", store: "s", policy: {}, ifAbsent: false },
  command: { type: "worker", request: { kind: "command", partition: 0, text: "" } },
  publish: { type: "channel", request: { kind: "publish", messages: [] } },
  call: { type: "object", kind: "k", key: "k", method: "m", args: [], trace: "" },
} as const;

for (const change of Object.values(changes)) session.request({ ...change, order });
session.request({ type: "queue", queue: "q", call: { method: "isPaused" } });

// @ts-expect-error: it has no order
session.request(changes.pause);
// @ts-expect-error: it has no order
session.request(changes.queuePolicy);
// @ts-expect-error: it has no order
session.request(changes.storePolicy);
// @ts-expect-error: it has no order
session.request(changes.command);
// @ts-expect-error: it has no order
session.request(changes.publish);
// @ts-expect-error: it has no order
session.request(changes.call);
// @ts-expect-error: it has no order
session.request({ ...changes.pause, order: undefined });
// @ts-expect-error: a link takes the same requests
link.request(changes.storePolicy);
session.request({
  type: "bullmq",
  partition: 0,
  // @ts-expect-error: a batch needs its sender and sequence number
  request: { kind: "batch", text: "", isRead: false },
});
// @ts-expect-error: no caller says why a request may be repeated
session.request({ ...changes.call, order }, { repeat: "read" });

declare const client: ServiceClient<never>;
declare const endpoint: Endpoint<{ add(by: number): number }>;
const table = { add: requestType<{ by: number }, number>("ordered") };
const calls = callsOf(table, client.session, client.order);

handlersOf(table, { add: ({ by }) => by });
(await calls.add({ by: 1 })).toFixed();
// @ts-expect-error: a handler is missing
handlersOf(table, {});
// @ts-expect-error: a handler is misspelt
handlersOf(table, { ad: () => 1 });
// @ts-expect-error: its result has another type
handlersOf(table, { add: () => "1" });
// @ts-expect-error: a field is missing
calls.add({});
// @ts-expect-error: a method is missing
client.provide(endpoint, {});
export const service: Service<"add"> = {
  endpoints: [],
  // @ts-expect-error: a handler is misspelt
  serveClients: () => ({ ad: () => Promise.resolve("") }),
};
