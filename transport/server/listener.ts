/**
 * The two ways in which a listener ends, on any runtime's server.
 *
 * @module
 */
import { assertRange } from "../../kit/pure/arguments.ts";
import { hostPort } from "../../kit/pure/ip.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import type { Listener, RuntimeServer, ShutdownOptions } from "./listen_types.ts";
import { openListeners, type Requests } from "./requests.ts";

const SHUTDOWN_TIMEOUT_MS = 25_000;
/** An event stream may be a response that is about to end, so it gets this long. */
const STREAM_GRACE_MS = 3_000;
/** From then on, a client that ignores the end of its stream or WebSocket is not waited for. */
const STREAM_TIMEOUT_MS = 4_000;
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
  const close = (): Promise<void> => {
    signal?.removeEventListener("abort", close);
    openListeners.delete(listener);
    return closing ??= server.close();
  };
  const drain = async (): Promise<void> => {
    const startMs = performance.now();
    requests.closesConnections = true;
    while (closing === undefined) {
      const nowMs = performance.now();
      const { isDrained, hasWebSockets } = server.drain(nowMs - startMs);
      if (nowMs - startMs >= STREAM_GRACE_MS) requests.endStreams();
      const isStuck = nowMs - startMs >= STREAM_TIMEOUT_MS && requests.running.size === 0 &&
        (hasWebSockets || requests.hasEventStreams);
      // Also the last response needs a turn to leave.
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      if (isDrained || isStuck || nowMs >= deadlineMs) break;
    }
    requests.endStreams();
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
