import type { ServiceClient } from "../../../member/client_service.ts";
import { BULLMQ_CALLS } from "../endpoint.ts";
import type { BullmqClientRequest } from "../protocol.ts";

/** The client's half of BullMQ. It adds no method, since the adapter calls the endpoint. */
export function openBullmq(client: ServiceClient<BullmqClientRequest>): void {
  client.provide(BULLMQ_CALLS, {
    async send(partition, request) {
      const destination = client.leaderAddrOf(partition);
      return (await client.leases.request({ type: "bullmq", partition, request }, { destination }))
        .value;
    },
  });
}
