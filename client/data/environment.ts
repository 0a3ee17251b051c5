import type { MemberContext } from "../../coordination/member_context.ts";
import { systemClock } from "../../kit/clock.ts";
import { defaultLogger, harmless, SILENT } from "../../kit/logger.ts";
import { nextTurn } from "../../kit/scheduling/next_turn.ts";
import { Pacer } from "../../kit/scheduling/pacer.ts";
import type { Settings } from "../options.ts";

/** The process of a client, for the parts that run user code. */
export type ClientEnvironment = Pick<
  MemberContext,
  "clock" | "wallMs" | "random" | "defer" | "logger" | "pacer"
>;

export function environmentOf({ logger }: Settings): ClientEnvironment {
  return {
    clock: systemClock(),
    wallMs: () => Date.now(),
    // `Math.random` repeats in processes that start from one snapshot.
    random: () => Number(crypto.getRandomValues(new BigUint64Array(1))[0]! >> 12n) / 2 ** 52,
    pacer: new Pacer({ clock: systemClock(), defer: nextTurn }),
    defer: nextTurn,
    logger: logger === false ? SILENT : harmless(logger ?? defaultLogger(false)),
  };
}
