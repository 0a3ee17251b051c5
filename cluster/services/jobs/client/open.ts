import type { ServiceClient } from "../../../member/client_service.ts";
import { LockHandle } from "../lock_handle.ts";
import { callsOf } from "../../../member/relay/request_table.ts";
import { LOCK_REQUESTS } from "../protocol.ts";
import { ClientLocks } from "./locks.ts";
import type { ClientExclusiveOptions } from "./types.ts";

/** The client's half of locks. */
export function openLocks(
  { environment, leases, order, drains }: ServiceClient<never>,
): { readonly locks: LockHandle<ClientExclusiveOptions> } {
  const { lock } = callsOf(LOCK_REQUESTS, leases, order);
  const locks = new ClientLocks({
    ...environment,
    request: (request, timeoutMs) => lock({ request, timeoutMs }, { timeoutMs }),
  });
  drains.add(() => locks.stop());
  return { locks: new LockHandle(locks) };
}
