import type { QueuePolicy } from "../../../coordination/core/state.ts";
import type { ServiceClient } from "../../../member/client_service.ts";
import type { Declarations } from "../../../store/caller/declarations.ts";
import { QUEUE_POLICIES } from "../caller/send.ts";
import type { QueueClientRequest } from "../protocol.ts";

/** The policies that a client has declared for its queues. */
export function clientPoliciesOf(
  client: Pick<ServiceClient<QueueClientRequest>, "components" | "order" | "policies">,
): Declarations<QueuePolicy> {
  return client.components.get(
    QUEUE_POLICIES,
    () =>
      client.policies.open<QueuePolicy>(({ name, policy, version: declaredVersion }, ifAbsent) => {
        const call = {
          method: ifAbsent ? "configureIfAbsent" : "configure",
          policy,
          declaredVersion,
        } as const;
        return { type: "queue", queue: name, call, order: client.order.next() };
      }),
  );
}
