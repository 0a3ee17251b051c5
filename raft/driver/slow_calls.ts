/**
 * Names a call of users' code that takes long, where no deadline would be right.
 *
 * @module
 */
import { lastResort } from "../../kit/logger.ts";
import type { ResolvedRaftNodeOptions } from "../node/node_options.ts";

/** The time after which a call is logged. */
export const SLOW_CALL_MS = 30_000;

/** Waits for a call, and warns once if it is slow. @param signal Prevents the warning. */
export async function warnIfSlow<T>(
  { id, clock, logger, usesConsole }: Pick<
    ResolvedRaftNodeOptions<never>,
    "id" | "clock" | "logger" | "usesConsole"
  >,
  name: string,
  call: Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  if (signal?.aborted) return await call;
  const cancel = clock.setTimer(SLOW_CALL_MS, () => {
    const message = `${name} has not ended for ${SLOW_CALL_MS / 1_000} s; the node waits for it`;
    logger.warn(message, { id });
    if (usesConsole) lastResort("warn", message, { id });
  });
  signal?.addEventListener("abort", cancel);
  try {
    return await call;
  } finally {
    cancel();
    signal?.removeEventListener("abort", cancel);
  }
}
