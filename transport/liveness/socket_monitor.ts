import type { Socket } from "node:net";
import type { Clock } from "../../kit/clock.ts";
import { detached } from "../../kit/context.ts";
import { REAL_TIMERS } from "../../kit/real_timers.ts";
import { unref } from "../../kit/scheduling/system_timeouts.ts";
import type { ClientTlsOptions } from "../http2/options.ts";
import { isRefused } from "../http2/connect_failure.ts";
import { PING_PATH } from "../http2/protocol.ts";
import type { CheckResult } from "./core/stall_detector.ts";
import { LivenessMonitor } from "./monitor.ts";

/** Just over TCP's first retransmission, so that a SYN leaves at least once a second. */
const CONNECT_TIMEOUT_MS = 1_750;
/** A blocked peer gets one socket in this time. The socket may itself have gone silent. */
const RESPONSE_TIMEOUT_MS = 5_000;

/** Its timers keep neither the process nor a caller's context alive. */
const BACKGROUND_CLOCK: Clock = {
  now: () => performance.now(),
  setTimer(afterMs, fire) {
    const timer = detached(() => REAL_TIMERS.setTimeout(fire, afterMs));
    unref(timer);
    return () => REAL_TIMERS.clearTimeout(timer);
  },
};

/** A monitor for connections to HTTP servers and members' ports. */
export function socketMonitor(tls: ClientTlsOptions | undefined): LivenessMonitor {
  return new LivenessMonitor(BACKGROUND_CLOCK, async (peer, signal) => {
    try {
      const connect = await (await import("../conn/connector.ts")).connectorFor(tls);
      signal.throwIfAborted();
      return await check(connect(peer, tls?.certificates?.() ?? tls), peer, signal);
    } catch {
      return "unreachable";
    }
  });
}

/** Any reaction counts as a response, even that of a server without HTTP/1.1 or of a closed port. */
function check(socket: Socket, peer: string, signal: AbortSignal): Promise<CheckResult> {
  const { promise, resolve } = Promise.withResolvers<CheckResult>();
  let connectedMs: number | undefined;
  const giveUp = () => resolve(connectedMs === undefined ? "unreachable" : "blocked");
  const responded = () =>
    resolve({ roundTripMs: connectedMs === undefined ? 0 : performance.now() - connectedMs });
  let cancelTimer = BACKGROUND_CLOCK.setTimer(CONNECT_TIMEOUT_MS, giveUp);
  signal.addEventListener("abort", giveUp);
  socket.once("connect", () => {
    connectedMs = performance.now();
    cancelTimer();
    cancelTimer = BACKGROUND_CLOCK.setTimer(RESPONSE_TIMEOUT_MS, giveUp);
  });
  socket.on("data", responded).on("end", responded);
  // Other errors wait for the timeout, which paces the checks of a host without a route.
  socket.on("error", (error) => {
    if (connectedMs !== undefined || isRefused(error)) responded();
  });
  socket.write(`POST ${PING_PATH} HTTP/1.1\r\nhost: ${peer}\r\ncontent-length: 0\r\n\r\n`);
  socket.unref();
  return promise.finally(() => {
    cancelTimer();
    socket.destroy();
  });
}
