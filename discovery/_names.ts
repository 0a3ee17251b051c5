/**
 * From one host name to all its addresses.
 *
 * @module
 */
import { parseIp } from "../kit/ip.ts";
import { abortable } from "@std/async";
import { timeout } from "../kit/timeout.ts";
import { allFailed, NoRecordsError } from "./_outcome.ts";
import type { DnsResolver } from "./dns_resolver.ts";

/** How to find the addresses of a name. */
export interface AddressesOptions {
  readonly resolver: DnsResolver;
  readonly family: 4 | 6 | undefined;
  readonly signal: AbortSignal | undefined;
}

/** How long the other questions about a name may take once one has brought an address: more than the 50 ms of RFC 8305, as nobody watches. */
const othersMs = 250;

/** After how long a silent DNS server is one that does not answer. */
const silenceMs = 500;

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

/** DNS knows the name, and no record of the type asked for. */
function hasNone(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ENODATA";
}

type Answer = PromiseSettledResult<readonly string[]>;

function isEmpty(answers: readonly Answer[]): boolean {
  return answers.length > 0 &&
    answers.every((answer) => answer.status === "fulfilled" || hasNone(answer.reason));
}

function addressesIn(answers: readonly Answer[]): readonly string[] {
  return [...new Set(answers.flatMap((it) => it.status === "fulfilled" ? it.value : []))];
}

/**
 * All addresses of `host`: A records, then AAAA, each once, in canonical spelling. Either family may fail as long as the other has
 * records, and is not waited for long once it has. `lookup` is asked when neither has any or DNS is silent, and at once for `localhost`.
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
  const ask = async (query: Promise<readonly string[]>) => {
    const addresses = canonical(await abortable(query, until), family);
    if (addresses.length > 0 && !found) {
      found = true;
      timers.push(timeout(othersMs, () => enough.abort()));
    }
    return addresses;
  };
  const local = isLocalhost(host) && resolver.lookup !== undefined;
  const byDns = Promise.allSettled([
    ...(local || family === 6 ? [] : [ask(resolver.resolve4(host, options))]),
    ...(local || family === 4 ? [] : [ask(resolver.resolve6(host, options))]),
  ]);
  const byLookup = async (): Promise<readonly Answer[]> => {
    const silence = new Promise<void>((resolve) => timers.push(timeout(silenceMs, resolve)));
    await Promise.race([byDns, silence]);
    if (found || until.aborted || resolver.lookup === undefined) return [];
    const name = local ? host.replace(/\.$/, "") : host;
    return await Promise.allSettled([ask(resolver.lookup(name, options))]);
  };
  try {
    const [named, looked] = await Promise.all([byDns, byLookup()]);
    signal?.throwIfAborted();
    const answers = [...named, ...looked];
    if (found) return addressesIn(addressesIn(named).length > 0 ? named : looked);
    const errors: unknown[] = answers.flatMap((it) => it.status === "rejected" ? [it.reason] : []);
    if (errors.length < answers.length) {
      errors.push(new Error(`there is no ${family === undefined ? "" : `IPv${family} `}address`));
    }
    const failed = allFailed(errors, `Cannot resolve ${host}`);
    throw isEmpty(named) || isEmpty(looked) ? new NoRecordsError(failed) : failed;
  } finally {
    for (const timer of timers) clearTimeout(timer);
  }
}
