/**
 * Resolves a host name to all its addresses.
 *
 * @module
 */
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
}

/**
 * The time that other queries get once one has found an address. It exceeds the 50 ms of RFC 8305,
 * as discovery runs in the background.
 */
const RESOLUTION_DELAY_MS = 250;

/** The time after which `lookup` is tried beside an unresponsive DNS server. */
const LOOKUP_FALLBACK_MS = 500;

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

/**
 * Returns the distinct addresses of `host` in canonical form: A records, then AAAA. One family may
 * fail or be slow if the other has records. It falls back to `lookup` if neither has any or DNS
 * does not respond, and uses `lookup` directly for `localhost`.
 */
export async function addressesOf(
  host: string,
  { resolver, family, signal }: AddressesOptions,
): Promise<readonly string[]> {
  const ip = parseIp(host);
  if (ip !== undefined) return family === undefined || ip.family === family ? [ip.text] : [];
  const enough = new AbortController();
  const until = AbortSignal.any([enough.signal, ...(signal === undefined ? [] : [signal])]);
  const options = { signal: until };
  const timers: ReturnType<typeof timeout>[] = [];
  let found = false;
  const runQuery = async (query: Promise<readonly string[]>) => {
    const addresses = canonical(await abortable(query, until), family);
    if (addresses.length > 0 && !found) {
      found = true;
      timers.push(timeout(RESOLUTION_DELAY_MS, () => enough.abort()));
    }
    return addresses;
  };
  const local = isLocalhost(host) && resolver.lookup !== undefined;
  const byDns = Promise.allSettled([
    ...(local || family === 6 ? [] : [runQuery(resolver.resolve4(host, options))]),
    ...(local || family === 4 ? [] : [runQuery(resolver.resolve6(host, options))]),
  ]);
  const byLookup = async (): Promise<readonly QueryResult[]> => {
    const fallbackDelay = new Promise<void>((resolve) =>
      timers.push(timeout(LOOKUP_FALLBACK_MS, resolve))
    );
    await Promise.race([byDns, fallbackDelay]);
    if (found || until.aborted || resolver.lookup === undefined) return [];
    const name = local ? host.replace(/\.$/, "") : host;
    return await Promise.allSettled([runQuery(resolver.lookup(name, options))]);
  };
  try {
    const [named, looked] = await Promise.all([byDns, byLookup()]);
    signal?.throwIfAborted();
    const results = [...named, ...looked];
    if (found) return addressesIn(addressesIn(named).length > 0 ? named : looked);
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
