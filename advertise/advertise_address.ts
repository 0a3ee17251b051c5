/**
 * Chooses the address at which peers reach this node.
 *
 * @module
 */
import type { DnsResolver } from "../discovery/dns_resolver.ts";
import { addressEntries } from "../kit/addresses.ts";
import type { AddressEntry } from "../kit/addresses.ts";
import { hostPort, isPort, isUnspecified } from "../kit/pure/ip.ts";
import { parseIp, splitHostPort } from "../kit/pure/ip.ts";
import type { Ip } from "../kit/pure/ip.ts";
import { misuse } from "../kit/pure/options.ts";
import { firstAddress } from "./first_address.ts";
import type { FirstAddressOptions } from "./first_address.ts";
import { reasonOf, routeToSeeds } from "./_seed_route.ts";
import type { RouteTarget } from "./local_address.ts";
import { NoAddressError } from "./no_address_error.ts";
import type { PassedOver } from "./no_address_error.ts";
import type { NetworkInterface } from "./system_interfaces.ts";
import { assertOptions, assertRange } from "../kit/pure/arguments.ts";

/** Options of {@link advertiseAddress}. */
export interface AdvertiseAddressOptions extends FirstAddressOptions {
  /** The port that peers dial, 1 to 65535, unless `explicit` has its own. */
  readonly port: number;
  /** The address to use without a search: an IP address, with or without a port. */
  readonly explicit?: string;
  /**
   * Environment variables that may hold the address, in this order; a list with commas counts as several candidates (`POD_IPS`).
   *
   * @default {["POD_IP"]}
   */
  readonly envNames?: readonly string[];
  /**
   * The environment they are read from.
   *
   * @default {process.env} on Deno this needs `--allow-env=POD_IP`
   */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /**
   * Nodes to join, as `host` or `host:port`. The local address of the route to them is a candidate.
   *
   * @default {[]}
   */
  readonly seeds?: readonly string[];
  /** Resolves host names among `seeds`; the system's when absent. */
  readonly resolver?: DnsResolver;
  /** Queries the routing table. The default is {@link localAddressTo}. */
  readonly route?: (
    target: RouteTarget,
    options: { readonly signal: AbortSignal; readonly interfaces?: readonly NetworkInterface[] },
  ) => Promise<string>;
  /**
   * The timeout of the whole search for a route to the seeds, from 1 to 60000 ms.
   *
   * @default {2000}
   */
  readonly routeTimeoutMs?: number;
  /** The interfaces for the last step. The default is the machine's. */
  readonly interfaces?: readonly NetworkInterface[];
  /** Aborts the search. */
  readonly signal?: AbortSignal;
}

function explicitAddress(explicit: string, port: number): string {
  const split = splitHostPort(explicit);
  const ip = split && parseIp(split.host);
  if (split === undefined || ip === undefined) {
    const rule = "it must be an IP address with or without a port";
    throw new TypeError(misuse("advertise an address", rule, explicit));
  }
  if (isUnspecified(ip)) {
    throw new RangeError(
      misuse("advertise an address", "peers must be able to dial it", explicit),
    );
  }
  return hostPort(ip.text, split.port ?? port);
}

function environment(options: AdvertiseAddressOptions, passedOver: PassedOver[]): Ip | undefined {
  const { envNames = ["POD_IP"], env = globalThis.process.env, family } = options;
  for (const name of envNames) {
    const source = `environment ${name}`;
    let addresses: readonly AddressEntry[];
    try {
      addresses = addressEntries(env[name] ?? "");
    } catch (error) {
      passedOver.push({ source, reason: `not readable: ${reasonOf(error)}` });
      continue;
    }
    if (addresses.length === 0) {
      passedOver.push({ source, reason: "not set" });
      continue;
    }
    for (const { text: address } of addresses) {
      const ip = parseIp(address);
      const pass = (reason: string) => passedOver.push({ source, address, reason });
      if (ip === undefined) pass("not an IP address");
      else if (isUnspecified(ip)) pass("not an address to dial");
      else if (family !== undefined && ip.family !== family) pass(`not IPv${family}`);
      else return ip;
    }
  }
  return undefined;
}

/**
 * Returns the address to advertise, as `host:port` with IPv6 in brackets. The first of these
 * sources that has one is used:
 *
 * 1. `explicit`.
 * 2. An environment variable (`POD_IP`).
 * 3. The local address of the route to a seed (see {@link localAddressTo}). A loopback or
 *    link-local address is used only if no seed is reached from a better one.
 * 4. The network interfaces, by the rules of {@link firstAddress}.
 *
 * Interface names are never guessed. Behind a NAT or a port mapping, set `explicit`.
 *
 * @throws {RangeError} When a port or time is outside its range, or `explicit` is `0.0.0.0` or `::`.
 * @throws {TypeError} When `explicit` is not an IP address with or without a port.
 * @throws {NoAddressError} When no source has an address. It lists each candidate and why it was rejected.
 *
 * @example Usage
 * ```ts
 * import { advertiseAddress } from "@ck/cluster/advertise";
 * import { assertEquals } from "@std/assert";
 *
 * const interfaces = [{ name: "eth0", addresses: ["2001:db8::7/64"] }];
 * assertEquals(await advertiseAddress({ port: 8080, env: {}, interfaces }), "[2001:db8::7]:8080");
 * assertEquals(
 *   await advertiseAddress({ port: 8080, env: { POD_IP: "10.0.0.7" }, interfaces }),
 *   "10.0.0.7:8080",
 * );
 * ```
 */
export async function advertiseAddress(options: AdvertiseAddressOptions): Promise<string> {
  assertOptions("find an address to advertise", options, [
    "port",
    "explicit",
    "envNames",
    "env",
    "seeds",
    "resolver",
    "route",
    "routeTimeoutMs",
    "interfaces",
    "signal",
    "names",
    "accepts",
    "family",
  ]);
  const { explicit, port, interfaces, signal, routeTimeoutMs = 2000 } = options;
  signal?.throwIfAborted();
  if (!isPort(port)) {
    throw new RangeError(misuse("advertise a port", "it must be an integer from 1 to 65535", port));
  }
  assertRange("look for a route", "routeTimeoutMs", routeTimeoutMs, { min: 1, max: 60_000 });
  if (explicit !== undefined) return explicitAddress(explicit, port);
  const passedOver: PassedOver[] = [];
  const ip = environment(options, passedOver) ?? await routeToSeeds(options, passedOver);
  if (ip !== undefined) return hostPort(ip.text, port);
  try {
    return hostPort(firstAddress(interfaces, options), port);
  } catch (error) {
    const candidates = error instanceof NoAddressError
      ? error.candidates
      : [{ source: "interfaces", reason: `not readable: ${reasonOf(error)}` }];
    throw new NoAddressError([...passedOver, ...candidates], { cause: error });
  }
}
