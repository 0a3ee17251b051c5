/**
 * Resolves a host name to all its addresses.
 *
 * @module
 */
import { isGranted } from "../kit/environment.ts";
import { parseIp } from "../kit/pure/ip.ts";
import { abortable } from "@std/async";
import { timeout } from "../kit/scheduling/system_timeouts.ts";
import { allFailed, NoRecordsError } from "./_outcome.ts";
import type { DnsResolver } from "./dns_resolver.ts";

/** Options of {@link addressesOf}. */
export interface AddressesOptions {
  readonly resolver: DnsResolver;
  readonly family: 4 | 6 | undefined;
  readonly signal: AbortSignal | undefined;
  /** Whether search domains must not apply. */
  readonly isAbsolute: boolean;
}

/**
 * The time that other queries get once one has found an address. It exceeds the 50 ms of RFC 8305,
 * as discovery runs in the background.
 */
const RESOLUTION_DELAY_MS = 250;

/** The time after which the resolver's second source is tried beside an unresponsive first. */
const FALLBACK_MS = 500;

/** Debian's hosts file gives the last one to the machine's own name. */
const LOOPBACK_ADDRESSES = ["127.0.0.1", "::1", "127.0.1.1"];

/** RFC 6761 section 6.3: these never go to a DNS server. */
function isLocalhost(name: string): boolean {
  return /(^|\.)localhost\.?$/i.test(name);
}

function canonical(texts: readonly string[], family: 4 | 6 | undefined): readonly string[] {
  const addresses = new Set<string>();
  for (const text of texts) {
    const ip = parseIp(text);
    if (ip !== undefined && (family === undefined || ip.family === family)) addresses.add(ip.text);
  }
  return [...addresses];
}

/** Whether the name exists without a record of the queried type. */
function isNoData(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ENODATA";
}

type QueryResult = PromiseSettledResult<readonly string[]>;

function isEmpty(results: readonly QueryResult[]): boolean {
  return results.length > 0 &&
    results.every((result) => result.status === "fulfilled" || isNoData(result.reason));
}

function addressesIn(results: readonly QueryResult[]): readonly string[] {
  return [...new Set(results.flatMap((it) => it.status === "fulfilled" ? it.value : []))];
}

/** Whether all addresses are this machine's; `undefined` if Deno may not tell. */
function areOwn(addresses: readonly string[]): boolean | undefined {
  const others = addresses.filter((address) => !LOOPBACK_ADDRESSES.includes(address));
  if (others.length === 0) return true;
  if (!isGranted({ name: "sys", kind: "networkInterfaces" })) return undefined;
  try {
    const { networkInterfaces } = globalThis.process.getBuiltinModule("node:os");
    const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
    const own = canonical(all.map(({ address }) => address), undefined);
    return others.every((address) => own.includes(address));
  } catch {
    return undefined; // some sandboxes list no interfaces
  }
}

/**
 * Returns the distinct addresses of `host` in canonical form. It asks DNS and `lookup` in the
 * resolver's order, the second if the first has no address or does not respond. Of DNS, one family
 * may fail or be slow if the other has records. Only `lookup` is asked for `localhost`.
 *
 * A container's hosts file has its own name, which may also be that of its service. DNS therefore
 * wins over a `lookup` that finds only this machine.
 */
export async function addressesOf(
  host: string,
  { resolver, family, signal, isAbsolute }: AddressesOptions,
): Promise<readonly string[]> {
  const ip = parseIp(host);
  if (ip !== undefined) return family === undefined || ip.family === family ? [ip.text] : [];
  const enough = new AbortController();
  const until = AbortSignal.any([enough.signal, ...(signal === undefined ? [] : [signal])]);
  const timers: ReturnType<typeof timeout>[] = [];
  const local = isLocalhost(host) && resolver.lookup !== undefined;
  const options = { signal: until, ...isAbsolute && !local && { isAbsolute } };
  const prefersLookup = resolver.prefersLookup === true && !local;
  let needsSecond = true;
  const runQuery = async (query: () => Promise<readonly string[]>, mayHidePeers = false) => {
    until.throwIfAborted();
    // A user's resolver may throw, or return its addresses without a promise.
    const addresses = canonical(await abortable(Promise.resolve(query()), until), family);
    if (addresses.length === 0) return addresses;
    const isFinal = !mayHidePeers || areOwn(addresses) === false;
    if (isFinal) needsSecond = false;
    timers.push(timeout(RESOLUTION_DELAY_MS + (isFinal ? 0 : FALLBACK_MS), () => enough.abort()));
    return addresses;
  };
  const byDns = (): Promise<readonly QueryResult[]> =>
    Promise.allSettled([
      ...(local || family === 6 ? [] : [runQuery(() => resolver.resolve4(host, options))]),
      ...(local || family === 4 ? [] : [runQuery(() => resolver.resolve6(host, options))]),
    ]);
  const byLookup = (): Promise<readonly QueryResult[]> => {
    const query = () => resolver.lookup!(local ? host.replace(/\.$/, "") : host, options);
    return Promise.allSettled(
      resolver.lookup === undefined ? [] : [runQuery(query, prefersLookup)],
    );
  };
  const first = prefersLookup ? byLookup() : byDns();
  const second = async (): Promise<readonly QueryResult[]> => {
    const fallbackDelay = new Promise<void>((resolve) =>
      timers.push(timeout(FALLBACK_MS, resolve))
    );
    await Promise.race([first, fallbackDelay]);
    if (!needsSecond || until.aborted) return [];
    return await (prefersLookup ? byDns() : byLookup());
  };
  try {
    const [named, looked] = await Promise.all(
      prefersLookup ? [second(), first] : [first, second()],
    );
    signal?.throwIfAborted();
    const results = [...named, ...looked];
    const [fromDns, fromLookup] = [addressesIn(named), addressesIn(looked)];
    const dnsWins = fromDns.length > 0 &&
      (!prefersLookup ||
        (areOwn(fromLookup) ?? fromLookup.every((address) => fromDns.includes(address))));
    if (dnsWins) return fromDns;
    if (fromLookup.length > 0) return fromLookup;
    const errors: unknown[] = results.flatMap((it) => it.status === "rejected" ? [it.reason] : []);
    if (errors.length < results.length) {
      errors.push(new Error(`there is no ${family === undefined ? "" : `IPv${family} `}address`));
    }
    const failed = allFailed(errors, `Cannot resolve ${host}`);
    throw isEmpty(named) || isEmpty(looked) ? new NoRecordsError(failed) : failed;
  } finally {
    for (const timer of timers) clearTimeout(timer);
  }
}
