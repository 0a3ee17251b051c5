/**
 * Resolves `host:port` strings to addresses that can be dialled.
 *
 * @module
 */
import { addressTexts, readAddress } from "../kit/addresses.ts";
import { hostPort, isPort, parseIp, splitHostPort } from "../kit/pure/ip.ts";
import { addressesOf } from "./_names.ts";
import { listOf } from "./_options.ts";
import { allFailed } from "./_outcome.ts";
import { partDeadlineOf, withDeadline } from "./deadline.ts";
import type { DiscoverOptions } from "./discovery.ts";
import { systemResolver } from "./dns_resolver.ts";
import type { DnsResolver } from "./dns_resolver.ts";

/** Options of {@link resolveAll}. */
export interface ResolveAllOptions extends DiscoverOptions {
  /**
   * The port of addresses without one, 1 to 65535.
   *
   * @default {undefined} an address without a port is a failure
   */
  readonly defaultPort?: number;
  /** Local addresses to exclude, as `ip:port`. */
  readonly self?: string | readonly string[];
  /**
   * Return only addresses of this family.
   *
   * @default {undefined} both
   */
  readonly family?: 4 | 6;
  /** Resolves host names. The default is {@link systemResolver}. */
  readonly resolver?: DnsResolver;
  /**
   * Whether the host names are complete, so that search domains do not apply.
   *
   * @default {false}
   */
  readonly isAbsolute?: boolean;
}

async function resolveOne(
  text: unknown,
  options: ResolveAllOptions,
  isOneOfMany: boolean,
): Promise<readonly string[]> {
  const { defaultPort, resolver = systemResolver(), family, signal, isAbsolute = false } = options;
  const hasDefaultPort = defaultPort !== undefined;
  const read = { action: "resolve an address", subject: "it", hasDefaultPort };
  const { host, port = defaultPort! } = readAddress(text, read);
  const lookUp = (signal: AbortSignal | undefined): Promise<readonly string[]> =>
    addressesOf(host, { resolver, family, signal, isAbsolute });
  const deadline = isOneOfMany && parseIp(host) === undefined ? partDeadlineOf(signal) : undefined;
  const addresses = await (deadline ? withDeadline(lookUp, deadline) : lookUp(signal));
  return addresses.map((address) => hostPort(address, port));
}

function canonicalAddress(address: string): string {
  const split = splitHostPort(address);
  const ip = split && parseIp(split.host);
  return split?.port === undefined || ip === undefined ? address : hostPort(ip.text, split.port);
}

/**
 * Resolves `host:port` strings to the distinct addresses of all their A and AAAA records, excluding
 * `self`. IP addresses pass through in canonical form. Nothing is cached.
 *
 * By default it asks the system, which uses `/etc/hosts` and search domains. It also asks DNS
 * directly if that takes 500 ms, so that slow names do not queue behind each other, or if the system
 * finds only this machine. Once one family has addresses there, the other gets another 250 ms.
 *
 * A name that fails is skipped, and reported to `onFailure`.
 *
 * @param addresses The addresses, which may be none. One string may list several.
 * @returns `ip:port` strings in the order of `addresses`; empty if all are local.
 * @throws {AggregateError} When every one of the addresses failed; it holds every failure.
 * @throws {RangeError} When `defaultPort` is outside its range.
 * @throws {TypeError} When `addresses` is not iterable.
 *
 * @example Usage
 * ```ts
 * import { resolveAll } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 *
 * const peers = await resolveAll(["10.0.0.1", "10.0.0.2:9090", "[2001:DB8::0:3]", "10.0.0.1:8080"], {
 *   defaultPort: 8080,
 *   self: "10.0.0.2:9090",
 * });
 * assertEquals(peers, ["10.0.0.1:8080", "[2001:db8::3]:8080"]);
 * ```
 */
export async function resolveAll(
  addresses: Iterable<string>,
  options: ResolveAllOptions = {},
): Promise<readonly string[]> {
  const { signal, onFailure, self = [], defaultPort } = options;
  signal?.throwIfAborted();
  if (defaultPort !== undefined && !isPort(defaultPort)) {
    throw new RangeError(
      `Cannot resolve addresses as defaultPort must be an integer from 1 to 65535: current value is ${defaultPort}`,
    );
  }
  const texts = [...new Set(addressTexts(listOf(addresses)))];
  const results = await Promise.allSettled(
    texts.map((text) => resolveOne(text, options, texts.length > 1)),
  );
  signal?.throwIfAborted();
  const found = new Set<string>();
  const errors: unknown[] = [];
  for (const [at, result] of results.entries()) {
    if (result.status === "fulfilled") {
      for (const address of result.value) found.add(address);
    } else {
      errors.push(result.reason);
      onFailure?.(Object.freeze({ source: String(texts[at]), error: result.reason }));
    }
  }
  if (texts.length > 0 && errors.length === texts.length) {
    throw allFailed(errors, "Cannot resolve any address");
  }
  for (const own of typeof self === "string" ? [self] : self) found.delete(canonicalAddress(own));
  return Object.freeze([...found]);
}
