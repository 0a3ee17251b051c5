/**
 * The DNS interface of discovery, and the system's implementation.
 *
 * @module
 */
import type { Resolver } from "node:dns/promises";
import { abortable } from "@std/async";
import { loadModule } from "../kit/load_module.ts";
import { assertOptions, assertRange } from "../kit/pure/arguments.ts";
import { isGranted } from "../kit/environment.ts";
import { isInHostsFile, readResolvConf, searchList } from "./_resolv_conf.ts";
import { firstWithRecords } from "./_search.ts";
import { StubResolver } from "./_stub_resolver.ts";

/** Options of one query. */
export interface ResolveOptions {
  /** Aborts the query. */
  readonly signal?: AbortSignal;
  /**
   * Whether the name is complete although it has no final dot, as the target of an SRV record is.
   * Search domains then do not apply.
   *
   * @default {false}
   */
  readonly isAbsolute?: boolean;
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
  /** Resolves `name` as `getaddrinfo` does, with the hosts file and search domains. */
  lookup?(name: string, options?: ResolveOptions): Promise<readonly string[]>;
  /**
   * Whether `lookup` comes first, and DNS is its fallback. Otherwise it is the other way round.
   *
   * @default {false}
   */
  readonly prefersLookup?: boolean;
}

/** Options of {@link systemResolver}. */
export interface SystemResolverOptions {
  /**
   * DNS servers to ask, `ip` or `ip:port`. They come before `lookup`.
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
   * Whether to provide {@link DnsResolver.lookup}, which uses `/etc/hosts` and search domains. With
   * `false`, only DNS is asked.
   *
   * @default {true}
   */
  readonly lookup?: boolean;
}

/**
 * Creates a resolver on `node:dns/promises`. By default a name means what it means to other programs
 * on this machine. Each query has its own `Resolver`, so nothing is cached, a changed `resolv.conf`
 * applies at once, and an aborted query affects no other.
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
  assertOptions("resolve names", options, ["servers", "timeoutMs", "lookup"]);
  const { servers, timeoutMs = 5000 } = options;
  assertRange("resolve names", "timeoutMs", timeoutMs, { min: 1, max: 60_000 });
  const followsSystem = servers === undefined && options.lookup !== false;
  const isDeno = "Deno" in globalThis;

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

  // The retry waits twice as long. `bounded` enforces the total, since Bun rounds this timeout up
  // to seconds.
  const attemptMs = Math.ceil(timeoutMs / 3);

  async function cancelling<T>(
    resolver: { cancel(): void },
    run: () => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    signal?.throwIfAborted();
    const result = run();
    try {
      return await bounded(result, signal);
    } catch (error) {
      result.catch(() => {});
      resolver.cancel();
      throw error;
    }
  }

  /** The names to query in order, and the system's servers if it tells them. */
  async function searchOf(
    name: string,
    { isAbsolute }: ResolveOptions,
  ): Promise<{ readonly names: readonly string[]; readonly systemServers: readonly string[] }> {
    const given = isAbsolute ? withFinalDot(name) : name;
    const conf = followsSystem ? await readResolvConf() : undefined;
    if (conf === undefined) return { names: [given], systemServers: [] };
    const names = searchList(given, conf);
    // Deno's resolver applies the search domains itself, unless a name has a final dot.
    const isSearched = isDeno && conf.servers.length > 0;
    return { names: isSearched ? names.map(withFinalDot) : names, systemServers: conf.servers };
  }

  async function runtimeResolver(): Promise<Resolver> {
    const { Resolver } = await loadModule("node:dns/promises", () => import("node:dns/promises"));
    const resolver = new Resolver({ timeout: attemptMs, tries: 2 });
    if (servers !== undefined) resolver.setServers([...servers]);
    return resolver;
  }

  async function services(name: string, given: ResolveOptions = {}): Promise<readonly SrvRecord[]> {
    const { names } = await searchOf(name, given);
    const resolver = await runtimeResolver();
    const search = () => firstWithRecords(names, (full) => resolver.resolveSrv(full));
    return await cancelling(resolver, search, given.signal);
  }

  async function addresses(
    name: string,
    family: 4 | 6,
    given: ResolveOptions = {},
  ): Promise<readonly string[]> {
    const { names, systemServers } = await searchOf(name, given);
    const resolver = isDeno && systemServers.length > 0 && isGranted({ name: "net" })
      ? new StubResolver(systemServers, attemptMs)
      : await runtimeResolver();
    const queryOf = (family: 4 | 6) => (full: string) =>
      resolver instanceof StubResolver
        ? resolver.resolve(full, family)
        : resolver[`resolve${family}`](full);
    const search = () => firstWithRecords(names, queryOf(family), queryOf(family === 4 ? 6 : 4));
    return await cancelling(resolver, search, given.signal);
  }

  const dnsOnly: DnsResolver = {
    resolve4: (name, given) => addresses(name, 4, given),
    resolve6: (name, given) => addresses(name, 6, given),
    resolveSrv: services,
  };
  if (options.lookup === false) return dnsOnly;
  return {
    ...dnsOnly,
    prefersLookup: followsSystem,
    async lookup(name, { signal, isAbsolute } = {}) {
      signal?.throwIfAborted();
      // With a final dot, glibc would miss the name in the hosts file.
      const needsDot = isAbsolute && !await isInHostsFile(name);
      return await bounded(sharedLookup(needsDot ? withFinalDot(name) : name), signal);
    },
  };
}

function withFinalDot(name: string): string {
  return name.endsWith(".") ? name : `${name}.`;
}

const runningLookups = /* @__PURE__ */ new Map<string, Promise<readonly string[]>>();

/** A lookup holds a pooled thread and cannot be cancelled, so callers share the one that is running. */
function sharedLookup(name: string): Promise<readonly string[]> {
  const running = runningLookups.get(name) ??
    loadModule("node:dns/promises", () => import("node:dns/promises"))
      .then(({ lookup }) => lookup(name, { all: true }))
      .then((found) => found.map(({ address }) => address))
      .finally(() => runningLookups.delete(name));
  runningLookups.set(name, running);
  return running;
}
