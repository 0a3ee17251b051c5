/**
 * The two ways in which a listener ends, on any runtime's server.
 *
 * @module
 */
import { assertRange } from "../../kit/pure/arguments.ts";
import { hostPort } from "../../kit/pure/ip.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import type { Listener, RuntimeServer, ShutdownOptions } from "./listen_types.ts";
import { GRACE_MS, openListeners, type Requests } from "./requests.ts";

const SHUTDOWN_TIMEOUT_MS = 25_000;
/**
 * Connections that stay open without a request get this long. One that was just accepted may be
 * about to send its first request, and an HTTP/2 client still acknowledges the last response.
 */
const LINGER_MS = 1_000;
const POLL_MS = 20;

/** @param signal Closes the listener when it aborts. */
export function createListener(
  server: RuntimeServer,
  requests: Requests,
  signal: AbortSignal | undefined,
): Listener {
  let closing: Promise<void> | undefined;
  let draining: Promise<void> | undefined;
  let deadlineMs = Infinity;
  requests.control = server;
  const close = (): Promise<void> => {
    signal?.removeEventListener("abort", close);
    openListeners.delete(listener);
    return closing ??= server.close();
  };
  const drain = async (): Promise<void> => {
    let busyMs = performance.now();
    while (closing === undefined) {
      const nowMs = performance.now();
      const elapsedMs = requests.drain(nowMs);
      if (elapsedMs >= GRACE_MS) requests.resetPeers();
      const { isWriting, isClosed } = server.drain(elapsedMs);
      const isBusy = requests.isBusy || isWriting;
      if (isBusy || (requests.servesPeers && elapsedMs < GRACE_MS)) busyMs = nowMs;
      // Also the last response needs a turn to leave.
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      if (nowMs >= deadlineMs) break;
      if (!isBusy && !requests.isBusy && (isClosed || nowMs - busyMs >= LINGER_MS)) break;
    }
    requests.resetPeers();
    await close();
  };
  const shutdown = async (options: ShutdownOptions = {}): Promise<void> => {
    assertKnown("shut down", options, ["timeoutMs", "signal"]);
    const { timeoutMs = SHUTDOWN_TIMEOUT_MS, signal } = options;
    assertRange("shut down", "timeoutMs", timeoutMs, { type: "number", min: 0 });
    deadlineMs = Math.min(deadlineMs, performance.now() + timeoutMs);
    if (signal?.aborted) void close();
    signal?.addEventListener("abort", close);
    await (draining ??= drain()).finally(() => signal?.removeEventListener("abort", close));
  };
  const { hostname, port } = server;
  const listener = {
    addr: hostPort(hostname, port),
    port,
    shutdown,
    close,
    [Symbol.asyncDispose]: close,
  };
  signal?.addEventListener("abort", close, { once: true });
  return listener;
}
