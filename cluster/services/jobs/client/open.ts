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
  let turnEnd: Promise<void> | undefined;
  const locks = new ClientLocks({
    ...environment,
    async request(request, timeoutMs) {
      // Holders run one after another, so each release would be encrypted and written alone. A renewal must not wait for them.
      if (request.type !== "renew") {
        await (turnEnd ??= new Promise((resolve) =>
          environment.defer(() => resolve(turnEnd = undefined))
        ));
      }
      return await lock({ request, timeoutMs }, { timeoutMs });
    },
  });
  drains.add(() => locks.stop());
  return { locks: new LockHandle(locks) };
}
