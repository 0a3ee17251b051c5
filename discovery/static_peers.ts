/**
 * Peers that are known beforehand.
 *
 * @module
 */
import { addressTexts } from "../kit/addresses.ts";
import { checkOptions, listOf } from "./_options.ts";
import type { Discovery } from "./discovery.ts";
import type { DnsResolver } from "./dns_resolver.ts";
import { resolveAll } from "./resolve_all.ts";

/** Options of {@link staticPeers}. */
export interface StaticPeersOptions {
  /** The port of addresses without one, 1 to 65535. */
  readonly port?: number;
  /**
   * Return only addresses of this family.
   *
   * @default {undefined} both
   */
  readonly family?: 4 | 6;
  /** Resolves host names. The default is the system's resolver. */
  readonly resolver?: DnsResolver;
}

/**
 * Discovers peers at fixed addresses. Host names are resolved again each time, to all their
 * addresses.
 *
 * @param addresses Any number of `host` or `host:port` strings. One string may list several,
 * separated by commas, spaces or lines: `staticPeers(process.env.PEERS ?? [])`.
 *
 * @throws {TypeError} When `addresses` is not iterable, or an option is unknown or of the wrong type.
 * @throws {RangeError} When `port` or `family` is out of range.
 *
 * @example Usage
 * ```ts
 * import { staticPeers } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 *
 * const peers = staticPeers(["10.0.0.1", "10.0.0.2:9090"], { port: 8080 });
 * assertEquals(await peers.discover(), ["10.0.0.1:8080", "10.0.0.2:9090"]);
 * ```
 */
export function staticPeers(
  addresses: Iterable<string>,
  options: StaticPeersOptions = {},
): Discovery {
  checkOptions(options, ["port", "family", "resolver"]);
  const { port, ...rest } = options;
  const texts = addressTexts(listOf(addresses)) as readonly string[];
  return Object.freeze<Discovery>({
    source: `static ${texts.join(",")}`,
    discover: (given = {}) =>
      resolveAll(texts, {
        ...rest,
        ...given,
        ...(port === undefined ? {} : { defaultPort: port }),
      }),
  });
}
