import { systemClockOf } from "../../../kit/clock.ts";
import { defaultLogger, harmless, SILENT } from "../../../kit/logger.ts";
import { REAL_TIMERS } from "../../../kit/real_timers.ts";
import { nextTurn } from "../../../kit/scheduling/next_turn.ts";
import { Pacer } from "../../../kit/scheduling/pacer.ts";
import type { ServiceEnvironment } from "../../member/client_service.ts";
import { fail, type Settings } from "../options.ts";
import { type Dialer, dialerOf } from "./dialer.ts";

/** It is taken now, so that a test's mock of the time does not look like a freeze. */
const realWallMs = Date.now;

/** All that a client takes from its process and network. A simulation replaces it. */
export interface ClientEnvironment extends ServiceEnvironment {
  readonly dial: Dialer;
}

/** @throws {TypeError} When `logger` is wrong, which only a client with the secret uses. */
export function environmentOf(settings: Settings): ClientEnvironment {
  const { logger } = settings;
  const isLogger = logger && typeof logger.warn === "function" &&
    typeof logger.error === "function";
  if (logger !== undefined && logger !== false && !isLogger) {
    fail("'logger' must be a logger or false", logger);
  }
  const clock = systemClockOf(undefined, REAL_TIMERS);
  return {
    clock,
    wallMs: realWallMs,
    // `Math.random` repeats in processes that start from one snapshot.
    random: () => Number(crypto.getRandomValues(new BigUint64Array(1))[0]! >> 12n) / 2 ** 52,
    pacer: new Pacer({ clock, defer: nextTurn }),
    defer: nextTurn,
    logger: logger === false ? SILENT : harmless(logger ?? defaultLogger(false)),
    dial: dialerOf(settings),
    waiting: (promise) => promise,
  };
}
