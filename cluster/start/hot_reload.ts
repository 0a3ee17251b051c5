import type { Logger } from "../../kit/logger.ts";
import { startStep } from "./start_step.ts";

export const DEFAULT_LISTEN = ":7946";

/** Key of this process's members by address. Global, because hot reload loads this module again. */
const OPENED = Symbol.for("@ck/cluster members");

type Opened = Map<string, () => Promise<void>>;

/**
 * Closes this process's previous member on an address, as after a hot reload, and registers the new one.
 *
 * @returns A function that unregisters it.
 */
export async function replaceMemberAt(
  at: string,
  close: () => Promise<void>,
  logger: Logger,
): Promise<() => void> {
  const shared = globalThis as { [OPENED]?: Opened };
  const opened = shared[OPENED] ??= new Map();
  const before = opened.get(at);
  if (!/(^|:)0$/.test(at)) opened.set(at, close);
  if (before !== undefined) {
    logger.warn(
      `replacing this process's member on ${at}, as another was started there. Unless this is a hot reload, start once and share the member`,
    );
    await startStep(logger, "closing the member that it replaces", before);
  }
  return () => {
    if (opened.get(at) === close) opened.delete(at);
  };
}
