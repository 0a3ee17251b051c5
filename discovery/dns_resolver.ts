/**
 * The DNS interface of discovery, and the system's implementation.
 *
 * @module
 */
import type { Resolver } from "node:dns/promises";
import { abortable } from "@std/async";
import { assertRange } from "../kit/pure/arguments.ts";
import { loadModule } from "../kit/load_module.ts";
import { warnIgnored } from "../kit/ignored_options.ts";

/** Options of one query. */
export interface ResolveOptions {
  /** Aborts the query. */
  readonly signal?: AbortSignal;
}

/** One SRV record (RFC 2782). */
export interface SrvRecord {
  /** The host that offers the service. */
  readonly name: string;
  /** The port of the service. */
  readonly port: number;
  /** Targets with lower values come first. */
  readonly priority: number;
  /** Share among those of equal priority. */
  readonly weight: number;
}

/** Resolves names. Each call sends a new query, and rejects if there is no such record. */
export interface DnsResolver {
  /** All A records of `name`. */
  resolve4(name: string, options?: ResolveOptions): Promise<readonly string[]>;
  /** All AAAA records of `name`. */
  resolve6(name: string, options?: ResolveOptions): Promise<readonly string[]>;
  /** All SRV records of `name`. */
  resolveSrv(name: string, options?: ResolveOptions): Promise<readonly SrvRecord[]>;
  /**
   * An optional fallback that resolves `name` as `getaddrinfo` does, with the hosts file and search
   * domains.
   */
  lookup?(name: string, options?: ResolveOptions): Promise<readonly string[]>;
}

/** Options of {@link systemResolver}. */
export interface SystemResolverOptions {
  /**
   * DNS servers to ask, `ip` or `ip:port`.
   *
   * @default {undefined} those of the system, read again for every query
   */
  readonly servers?: readonly string[];
  /**
   * The timeout of one query including its retries, from 1 to 60000 ms.
   *
   * @default {5000}
   */
  readonly timeoutMs?: number;
  /**
   * Whether to provide {@link DnsResolver.lookup}, which uses `/etc/hosts` and search domains. Node
   * runs all lookups on a pool of four threads, so it is used only when DNS has no answer.
   *
   * @default {true}
   */
  readonly lookup?: boolean;
}

/**
 * Creates a resolver on `node:dns/promises`. Each query has its own `Resolver`, so nothing is
 * cached, a changed `resolv.conf` applies at once, and an aborted query affects no other.
 *
 * @throws {RangeError} When `timeoutMs` is outside its range.
 *
 * @example Usage
 * ```ts
 * import { dnsPeers, systemResolver } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 *
 * const resolver = systemResolver({ servers: ["10.96.0.10"], timeoutMs: 2000 });
 * assertEquals(dnsPeers({ name: "peers.test", port: 8080, resolver }).source, "dns A/AAAA peers.test:8080");
 * ```
 */
export function systemResolver(options: SystemResolverOptions = {}): DnsResolver {
  warnIgnored("systemResolver", options, ["servers", "timeoutMs", "lookup"]);
  const { servers, timeoutMs = 5000 } = options;
  assertRange("resolve names", "timeoutMs", timeoutMs, { min: 1, max: 60_000 });
  async function bounded<T>(result: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const limit = new AbortController();
    const late = () => limit.abort(new DOMException("Signal timed out.", "TimeoutError"));
    const timer = setTimeout(late, timeoutMs);
    const signals = signal === undefined ? [limit.signal] : [signal, limit.signal];
    try {
      return await abortable(result, AbortSignal.any(signals));
    } finally {
      clearTimeout(timer);
    }
  }

  async function query<T>(
    runQuery: (resolver: Resolver) => Promise<T>,
    { signal }: ResolveOptions = {},
  ): Promise<T> {
    signal?.throwIfAborted();
    const { Resolver } = await loadModule("node:dns/promises", () => import("node:dns/promises"));
    signal?.throwIfAborted();
    // The retry waits twice as long. `bounded` enforces the total, since Bun rounds this timeout up
    // to seconds.
    const resolver = new Resolver({ timeout: Math.ceil(timeoutMs / 3), tries: 2 });
    if (servers !== undefined) resolver.setServers([...servers]);
    const result = runQuery(resolver);
    try {
      return await bounded(result, signal);
    } catch (error) {
      result.catch(() => {});
      resolver.cancel();
      throw error;
    }
  }

  const dnsOnly: DnsResolver = {
    resolve4: (name, given) => query((resolver) => resolver.resolve4(name), given),
    resolve6: (name, given) => query((resolver) => resolver.resolve6(name), given),
    resolveSrv: (name, given) => query((resolver) => resolver.resolveSrv(name), given),
  };
  if (options.lookup === false) return dnsOnly;
  return {
    ...dnsOnly,
    async lookup(name, { signal } = {}) {
      signal?.throwIfAborted();
      const { lookup } = await loadModule("node:dns/promises", () => import("node:dns/promises"));
      const found = await bounded(lookup(name, { all: true }), signal);
      return found.map(({ address }) => address);
    },
  };
}
