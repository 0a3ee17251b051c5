import { backoffMs } from "../cluster/http/retry.ts";
import type { ClusterClient } from "./client.ts";
import { type ConnectRetry, isOutage } from "./internals.ts";
import { UnusableResponseError } from "./topology.ts";

/** Whether `createClient()` may succeed later with the same options. */
export function mayConnectLater(error: unknown): error is Error {
  return isOutage(error) && !((error as Error).cause instanceof UnusableResponseError);
}

/** @param failure The error of the first attempt. */
export function connectRetry(failure: Error, connect: () => Promise<ClusterClient>): ConnectRetry {
  const { promise: client, resolve, reject } = Promise.withResolvers<ClusterClient>();
  const callers = new Set<() => boolean>();
  let failures = 0;
  const schedule = () => setTimeout(() => connect().then(resolve, failed), backoffMs(failures++));
  const failed = (error: unknown): void => {
    if (!mayConnectLater(error)) return reject(error);
    failure = error;
    for (const isWaiting of callers) if (!isWaiting()) callers.delete(isWaiting);
    if (callers.size > 0) schedule();
  };
  return {
    client,
    get failure() {
      return failure;
    },
    runWhile(isWaiting) {
      if (callers.size === 0) schedule();
      callers.add(isWaiting);
    },
  };
}
