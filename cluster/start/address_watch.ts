/**
 * Detects a starting member's address again, since a host can start its processes before its private
 * network. A member cannot change the address of its running engine, so its start fails instead.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { isLoopback, parseIp, splitHostPort } from "../../kit/pure/ip.ts";

const INTERVAL_MS = 2_000;

/** Options of {@link watchAddress}. */
export interface AddressWatchOptions {
  /** The address that the member advertises. */
  readonly addr: string;
  /** A rejection shows no change. */
  readonly detect: (signal: AbortSignal) => Promise<string>;
  readonly clock: Clock;
}

/** A watch that runs until it is stopped. */
export interface AddressWatch {
  /** Aborts with cause and remedy once two detections in a row have found one new address. */
  readonly changed: AbortSignal;
  stop(): void;
}

/** Starts a watch. */
export function watchAddress({ addr, detect, clock }: AddressWatchOptions): AddressWatch {
  const [changed, stopped] = [new AbortController(), new AbortController()];
  let last = addr;
  const check = async (): Promise<void> => {
    const found = await detect(stopped.signal).catch(() => addr);
    if (stopped.signal.aborted) return;
    // Loopback is what remains while no other seed resolves.
    const current = isLoopback(parseIp(splitHostPort(found)!.host)!) ? addr : found;
    if (current !== addr && current === last) {
      return changed.abort(
        new Error(
          `Cannot join as this member's address has changed from ${addr} to ${current} during its start: ` +
            "start it again, and to avoid this, start it after the network or set CK_ADVERTISE",
        ),
      );
    }
    last = current;
    cancel = clock.setTimer(INTERVAL_MS, check);
  };
  let cancel = clock.setTimer(INTERVAL_MS, check);
  return { changed: changed.signal, stop: () => (cancel(), stopped.abort()) };
}
