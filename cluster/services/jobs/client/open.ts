import type { ServiceClient } from "../../../member/client_service.ts";
import type { LockRequest } from "../protocol.ts";
import { ClientLocks } from "./locks.ts";

/** The client's half of locks. */
export function openLocks(
  { environment, leases, order, drains }: ServiceClient<LockRequest>,
): Pick<ClientLocks, "exclusive"> {
  const locks = new ClientLocks({
    ...environment,
    async request(request, timeoutMs) {
      const ordered = { type: "lock", request, timeoutMs, order: order.next() } as const;
      return JSON.parse((await leases.request(ordered, { timeoutMs })).value);
    },
  });
  drains.add(() => locks.stop());
  return { exclusive: (name, work, options) => locks.exclusive(name, work, options) };
}
