import { backoffMs } from "../routing/retry.ts";
import { type Connector, connectorOf, type ConnectRetry } from "./client_internals.ts";

/** The adapters create it, so that a browser's bundle has none of its code. */
export function connectRetryOf(error: unknown): ConnectRetry | undefined {
  const connector = connectorOf(error);
  return connector && (connector.retry ??= connectRetry(error as Error, connector));
}

/** @param failure The error of the first attempt. */
export function connectRetry(
  failure: Error,
  { connect, mayConnectLater }: Connector,
): ConnectRetry {
  const { promise: client, resolve, reject } = Promise.withResolvers<object>();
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
