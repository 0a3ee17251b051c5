/**
 * Peers behind DNS SRV records.
 *
 * @module
 */
import { hostPort, isPort } from "../kit/pure/ip.ts";
import { checkName, checkOptions } from "./_options.ts";
import { reported, untilAborted } from "./_outcome.ts";
import type { Discovery } from "./discovery.ts";
import { systemResolver } from "./dns_resolver.ts";
import type { DnsResolver } from "./dns_resolver.ts";
import { resolveAll } from "./resolve_all.ts";

/** Options of {@link srvPeers}. */
export interface SrvPeersOptions {
  /** The name, such as `_cluster._tcp.example.com`. Search domains apply. */
  readonly name: string;
  /**
   * Return only addresses of this family.
   *
   * @default {undefined} both
   */
  readonly family?: 4 | 6;
  /** The DNS resolver. The default is the system's. */
  readonly resolver?: DnsResolver;
}

/**
 * Discovers a peer for each address of each SRV target of a name (RFC 2782), at the record's port.
 * Targets are sorted by priority, then by descending weight. Search domains do not apply to a
 * target, and one that does not resolve is skipped.
 *
 * @throws {TypeError} When an option is missing, unknown or of the wrong type.
 * @throws {RangeError} When `name` is not a DNS name, or `family` is out of range.
 *
 * @example Usage
 * ```ts
 * import { srvPeers } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 *
 * const resolver = {
 *   resolve4: (name: string) => Promise.resolve([name === "a.test" ? "10.0.0.1" : "10.0.0.2"]),
 *   resolve6: () => Promise.reject(new Error("ENODATA")),
 *   resolveSrv: () =>
 *     Promise.resolve([
 *       { name: "b.test", port: 9090, priority: 2, weight: 0 },
 *       { name: "a.test", port: 8080, priority: 1, weight: 0 },
 *     ]),
 * };
 * const peers = srvPeers({ name: "_cluster._tcp.test", resolver });
 * assertEquals(await peers.discover(), ["10.0.0.1:8080", "10.0.0.2:9090"]);
 * ```
 */
export function srvPeers(options: SrvPeersOptions): Discovery {
  checkOptions(options, ["name", "family", "resolver"]);
  const { name, resolver = systemResolver(), ...rest } = options;
  checkName(name);
  const source = `dns SRV ${name}`;
  return Object.freeze<Discovery>({
    source,
    async discover(given = {}) {
      const { signal } = given;
      signal?.throwIfAborted();
      const records = await reported(
        source,
        given,
        () =>
          untilAborted(resolver.resolveSrv(name, signal === undefined ? {} : { signal }), signal),
      );
      const targets = [...records]
        .sort((left, right) => left.priority - right.priority || right.weight - left.weight)
        // RFC 2782: the target "." means that the service is decidedly not offered.
        .filter((record) => record.name !== "" && record.name !== "." && isPort(record.port))
        .map((record) => hostPort(record.name.replace(/\.$/, ""), record.port));
      return await resolveAll(targets, { ...rest, ...given, resolver, isAbsolute: true });
    },
  });
}
