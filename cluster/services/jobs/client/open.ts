import type { ServiceClient } from "../../../member/client_service.ts";
import { LockHandle } from "../lock_handle.ts";
import type { LockRequest } from "../protocol.ts";
import { ClientLocks } from "./locks.ts";
import type { ClientExclusiveOptions } from "./types.ts";

/** The client's half of locks. */
export function openLocks(
  { environment, leases, order, drains }: ServiceClient<LockRequest>,
): { readonly locks: LockHandle<ClientExclusiveOptions> } {
  const locks = new ClientLocks({
    ...environment,
    async request(request, timeoutMs) {
      const ordered = { type: "lock", request, timeoutMs, order: order.next() } as const;
      return JSON.parse((await leases.request(ordered, { timeoutMs })).value);
    },
  });
  drains.add(() => locks.stop());
  return { locks: new LockHandle(locks) };
}
