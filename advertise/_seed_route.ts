/**
 * Finds the local address that the system uses to reach the seeds.
 *
 * @module
 */
import { resolveAll } from "../discovery/resolve_all.ts";
import { abortable } from "@std/async";
import { isLinkLocal, isLoopback, isUnspecified, parseIp, splitHostPort } from "../kit/pure/ip.ts";
import type { Ip } from "../kit/pure/ip.ts";
import { staggered } from "./_staggered.ts";
import type { AdvertiseAddressOptions } from "./advertise_address.ts";
import { localAddressTo } from "./local_address.ts";
import type { PassedOver } from "./no_address_error.ts";

/** The message of a thrown value. */
export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Keeps a loopback address as a fallback, since it is correct if the whole cluster is on loopback.
 */
export async function routeToSeeds(
  options: AdvertiseAddressOptions,
  passedOver: PassedOver[],
): Promise<Ip | undefined> {
  const { seeds = [], port, family, resolver, interfaces, route = localAddressTo } = options;
  if (seeds.length === 0) return undefined;
  const enough = new AbortController();
  const signals = [enough.signal, AbortSignal.timeout(options.routeTimeoutMs ?? 2000)];
  if (options.signal !== undefined) signals.push(options.signal);
  const signal = AbortSignal.any(signals);
  let fallback: Ip | undefined;

  /** Runs `part`, and records a failure as a rejected candidate. */
  async function attempt(source: string, part: () => Promise<Ip | undefined>) {
    try {
      return await part();
    } catch (error) {
      options.signal?.throwIfAborted();
      passedOver.push({ source, reason: reasonOf(error) });
      return undefined;
    }
  }

  async function routeTo(address: string, source: string): Promise<Ip | undefined> {
    const { host = "", port: seedPort = port } = splitHostPort(address) ?? {};
    const target = { host: parseIp(host)?.text ?? host, port: seedPort };
    const given = { signal, ...(interfaces === undefined ? {} : { interfaces }) };
    const found = await abortable(route(target, given), signal);
    const ip = parseIp(found);
    const pass = (reason: string) => passedOver.push({ source, address: found, reason });
    if (ip === undefined || isUnspecified(ip)) pass("not an address to dial");
    else if (family !== undefined && ip.family !== family) pass(`not IPv${family}`);
    else if (!isLoopback(ip) && !isLinkLocal(ip)) return ip;
    else if (fallback === undefined || isLoopback(fallback)) fallback = ip;
    return undefined;
  }

  async function routeToSeed(seed: string): Promise<Ip | undefined> {
    const targets = await resolveAll([seed], {
      defaultPort: port,
      signal,
      ...(family === undefined ? {} : { family }),
      ...(resolver === undefined ? {} : { resolver }),
    });
    return await staggered(targets, (address) => {
      const source = `route to ${address}`;
      return attempt(source, () => routeTo(address, source));
    });
  }

  try {
    const trySeed = (seed: string) => attempt(`route to ${seed}`, () => routeToSeed(seed));
    return await staggered(seeds, trySeed) ?? fallback;
  } finally {
    enough.abort();
  }
}
