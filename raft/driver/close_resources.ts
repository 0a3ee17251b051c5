/**
 * Releases a node's resources.
 *
 * @module
 */
import { type Clock, systemClock } from "../../kit/clock.ts";
import { closeInTime } from "../../kit/scheduling/clock_waits.ts";

type Name = "transport" | "snapshots" | "log";

interface Closable {
  close(): Promise<void>;
}

/**
 * Closes the transport and stores. The log is last because its lock covers the snapshots. Missing
 * components, as with invalid options, are skipped.
 *
 * @returns The outcome of each close.
 */
export async function closeResources(
  parts: Partial<Record<Name, Closable>>,
  clock: Clock = systemClock(),
): Promise<readonly PromiseSettledResult<void>[]> {
  const close = async (name: Name) => parts[name] && await closeInTime(clock, name, parts[name]);
  const others = await Promise.allSettled([close("transport"), close("snapshots")]);
  return [...others, ...await Promise.allSettled([close("log")])];
}
