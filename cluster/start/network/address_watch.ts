/**
 * Detects a starting member's address again, since a host can start its processes before its private
 * network. A member cannot change the address of its running engine, so its start fails instead.
 *
 * @module
 */
import {
  advertiseAddress,
  type AdvertiseAddressOptions,
} from "../../../advertise/advertise_address.ts";
import { localAddressTo } from "../../../advertise/local_address.ts";
import type { Clock } from "../../../kit/clock.ts";
import { isLoopbackAddr, parseIp, splitHostPort } from "../../../kit/pure/ip.ts";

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
  /** Detects once more, since the network that lets a start end may have just come up. @throws The reason of `changed`. */
  finish(): Promise<void>;
}

/** Starts a watch. */
export function watchAddress({ addr, detect, clock }: AddressWatchOptions): AddressWatch {
  const [changed, stopped] = [new AbortController(), new AbortController()];
  const find = async (): Promise<string> => {
    const found = await detect(stopped.signal).catch(() => addr);
    // Loopback is what remains while no other seed resolves.
    return isLoopbackAddr(found) ? addr : found;
  };
  const check = async (): Promise<void> => {
    const current = await find();
    if (current === addr || current !== await find() || stopped.signal.aborted) return;
    changed.abort(
      new Error(
        `Cannot join as this member's address has changed from ${addr} to ${current} during its start: ` +
          "start it again, and to avoid this, start it after the network or set CK_ADVERTISE",
      ),
    );
  };
  const tick = async (): Promise<void> => {
    await check();
    if (!stopped.signal.aborted) cancel = clock.setTimer(INTERVAL_MS, tick);
  };
  let cancel = clock.setTimer(INTERVAL_MS, tick);
  const stop = (): void => (cancel(), stopped.abort());
  return {
    changed: changed.signal,
    stop,
    async finish() {
      await check().finally(stop);
      changed.signal.throwIfAborted();
    },
  };
}

/**
 * Detects an address again. On a host with several networks, the order of DNS records decides the
 * first result, so `addr` stays while it is on the route to any seed.
 *
 * @throws {NoAddressError} When there are seeds, but no route to them. A failed lookup is no new address.
 */
export async function redetect(
  addr: string,
  options: Pick<AdvertiseAddressOptions, "route" | "signal"> & {
    readonly seeds: readonly string[];
  },
): Promise<string> {
  const { seeds, route = localAddressTo } = options;
  const { host, port } = splitHostPort(addr)!;
  const search = { ...options, port: port!, accepts: () => seeds.length === 0 };
  if (seeds.length === 0 || isLoopbackAddr(addr)) return await advertiseAddress(search);
  return await advertiseAddress({
    ...search,
    route: async (...args) => parseIp(await route(...args))?.text === host ? host : "",
  }).catch(() => advertiseAddress(search));
}
