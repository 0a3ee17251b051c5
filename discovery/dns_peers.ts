/**
 * Peers behind one DNS name.
 *
 * @module
 */
import { checkName, checkOptions, misuse } from "./_options.ts";
import type { Discovery } from "./discovery.ts";
import type { DnsResolver } from "./dns_resolver.ts";
import { resolveAll } from "./resolve_all.ts";

/** Options of {@link dnsPeers}. */
export interface DnsPeersOptions {
  /** The name. The hosts file and search domains apply, as for other programs. */
  readonly name: string;
  /** The port of every peer, 1 to 65535. */
  readonly port: number;
  /**
   * Return only addresses of this family: 4 asks for A, 6 for AAAA records.
   *
   * @default {undefined} both
   */
  readonly family?: 4 | 6;
  /** The DNS resolver. The default is the system's. */
  readonly resolver?: DnsResolver;
}

/**
 * Discovers a peer for each A and AAAA record of a name. In Kubernetes, use a headless service and
 * set `publishNotReadyAddresses: true` on that service alone. Otherwise pods wait for each other to
 * become ready.
 *
 * A name without any record is a failure, not an empty result: a misspelt name should be reported,
 * and not every runtime distinguishes it from a server failure.
 *
 * @throws {TypeError} When an option is missing, unknown or of the wrong type.
 * @throws {RangeError} When `name` is not a DNS name, or `port` or `family` is out of range.
 *
 * @example Usage
 * ```ts
 * import { dnsPeers } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 *
 * const resolver = {
 *   resolve4: () => Promise.resolve(["10.0.0.1", "10.0.0.2"]),
 *   resolve6: () => Promise.reject(new Error("ENODATA")),
 *   resolveSrv: () => Promise.reject(new Error("ENODATA")),
 * };
 * const peers = dnsPeers({ name: "peers.prod.svc.cluster.local", port: 8080, resolver });
 * assertEquals(await peers.discover(), ["10.0.0.1:8080", "10.0.0.2:8080"]);
 * ```
 */
export function dnsPeers(options: DnsPeersOptions): Discovery {
  checkOptions(options, ["name", "port", "family", "resolver"]);
  const { name, port, family, ...rest } = options;
  checkName(name);
  if (port === undefined) throw misuse(TypeError, "'port' must be given", port);
  const records = family === undefined ? "A/AAAA" : family === 4 ? "A" : "AAAA";
  return Object.freeze<Discovery>({
    source: `dns ${records} ${name}:${port}`,
    discover: (given = {}) =>
      resolveAll([name], {
        ...rest,
        ...given,
        defaultPort: port,
        ...(family === undefined ? {} : { family }),
      }),
  });
}
