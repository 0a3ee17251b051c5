import type { Socket } from "node:net";
import type { Clock } from "../../kit/clock.ts";
import { detached } from "../../kit/context.ts";
import { REAL_TIMERS } from "../../kit/real_timers.ts";
import type { ClientTlsOptions } from "../http2/options.ts";
import { CONNECT_TIMEOUT_MS, mayBeRefused } from "../http2/connect_failure.ts";
import { PING_PATH } from "../http2/protocol.ts";
import type { CheckResult } from "./core/stall_detector.ts";
import { LivenessMonitor } from "./monitor.ts";
import { loadModule } from "../../kit/load_module.ts";
import { currentCredentials } from "../tls/current_credentials.ts";

/** Just over TCP's first retransmission, so that a SYN leaves at least once a second. */
const UNREACHABLE_AFTER_MS = 1_750;
/** A blocked peer gets one socket in this time. The socket may itself have gone silent. */
const RESPONSE_TIMEOUT_MS = 5_000;

/** Its timers keep neither the process nor a caller's context alive. */
const BACKGROUND_CLOCK: Clock = {
  now: () => performance.now(),
  setTimer(afterMs, fire) {
    const timer = detached(() => REAL_TIMERS.setTimeout(fire, afterMs));
    timer.unref();
    return () => REAL_TIMERS.clearTimeout(timer);
  },
};

/** A monitor for connections to HTTP servers and members' ports. */
export function socketMonitor(tls: ClientTlsOptions | undefined): LivenessMonitor {
  const checks = new SocketChecks(BACKGROUND_CLOCK);
  return new LivenessMonitor(BACKGROUND_CLOCK, async (peer, signal) => {
    try {
      const connect =
        await (await loadModule("transport/conn/connector", () => import("../conn/connector.ts")))
          .connectorFor(tls);
      signal.throwIfAborted();
      return await checks.run(connect(peer, currentCredentials(tls)), peer, signal);
    } catch {
      return "unreachable";
    }
  });
}

/** Checks peers. A socket that is still connecting outlives its check, so that a late refusal decides the next. */
export class SocketChecks {
  readonly #clock: Clock;
  readonly #lateResults = new Map<string, Promise<CheckResult>>();
  readonly #ends = new Set<() => void>();
  readonly #endAll = (): void => this.#ends.forEach((end) => end());

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Any reaction counts as a response, even that of a server without HTTP/1.1 or of a closed port. */
  async run(socket: Socket, peer: string, signal: AbortSignal): Promise<CheckResult> {
    const clock = this.#clock;
    const reaction = Promise.withResolvers<CheckResult>();
    const timeout = Promise.withResolvers<CheckResult>();
    let connectedMs: number | undefined;
    const giveUp = () => timeout.resolve(connectedMs === undefined ? "unreachable" : "blocked");
    const responded = () =>
      reaction.resolve({ roundTripMs: connectedMs === undefined ? 0 : clock.now() - connectedMs });
    let cancelTimer = clock.setTimer(UNREACHABLE_AFTER_MS, giveUp);
    const end = () => {
      this.#ends.delete(end);
      giveUp();
      cancelTimer();
      socket.destroy();
    };
    this.#ends.add(end);
    signal.addEventListener("abort", this.#endAll);
    socket.once("connect", () => {
      connectedMs = clock.now();
      cancelTimer();
      cancelTimer = clock.setTimer(RESPONSE_TIMEOUT_MS, giveUp);
    });
    socket.on("data", responded).on("end", responded);
    // Other errors wait for the timeout, which paces the checks of a host without a route.
    socket.on("error", (error) => {
      if (connectedMs !== undefined || mayBeRefused(error)) responded();
    });
    socket.write(`POST ${PING_PATH} HTTP/1.1\r\nhost: ${peer}\r\ncontent-length: 0\r\n\r\n`);
    socket.unref();
    this.#lateResults.get(peer)?.then(reaction.resolve, reaction.reject);
    this.#lateResults.delete(peer);
    const result = await Promise.race([reaction.promise, timeout.promise]);
    if (result !== "unreachable" || signal.aborted) end();
    else {
      socket.once("connect", end);
      this.#lateResults.set(peer, reaction.promise);
      clock.setTimer(CONNECT_TIMEOUT_MS - UNREACHABLE_AFTER_MS, () => {
        this.#lateResults.delete(peer);
        end();
      });
    }
    return result;
  }
}
