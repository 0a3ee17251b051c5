/**
 * The address that a node advertises. Gossip carries only IP addresses, so a host name is resolved
 * once, before the node first gossips.
 *
 * @module
 */
import { DISCOVERY_TIMEOUT_MS, withDeadline } from "../../discovery/deadline.ts";
import { resolveAll } from "../../discovery/resolve_all.ts";
import type { Address } from "../../gossip/strategy.ts";
import { logCallbackError } from "../../kit/logger.ts";
import { hostPort, isUnspecified, parseIp, splitHostPort } from "../../kit/pure/ip.ts";
import { listed, wordOf } from "../../kit/pure/words.ts";
import type { ResolvedNodeOptions } from "../options.ts";
import type { Reports } from "../status/reports.ts";

/** Longer than for a seed, as the start fails and nothing tries again. */
const RESOLVE_TIMEOUT_MS = 3 * DISCOVERY_TIMEOUT_MS;

/** Dependencies of {@link LocalAddress}. */
export interface LocalAddressHost {
  readonly reports: Reports;
  /** Called once, with the address of a host name. */
  readonly resolved: (address: Address) => void;
}

/** The advertised address of one node. */
export class LocalAddress {
  readonly #options: ResolvedNodeOptions;
  readonly #host: LocalAddressHost;
  /** The advertised address, then the host name's address of the other family. Empty until resolved. */
  #own: readonly Address[];

  constructor(options: ResolvedNodeOptions, host: LocalAddressHost) {
    this.#options = options;
    this.#host = host;
    this.#own = ipOf(options.advertiseAddr) === undefined ? [] : [options.advertiseAddr];
  }

  get isResolved(): boolean {
    return this.#own.length > 0;
  }

  /** The address, or the host name until it is resolved. */
  get value(): string {
    return this.#own[0] ?? this.#options.advertiseAddr;
  }

  /** The address for a core: the unspecified one until the host name is resolved. */
  get ofCore(): Address {
    return this.#own[0] ?? hostPort("0.0.0.0", splitHostPort(this.value)!.port!);
  }

  /** Whether a seed's address is this node's. */
  isOwn(address: Address): boolean {
    return this.#own.includes(address);
  }

  /**
   * Resolves the host name, preferring IPv4. Of concurrent calls, the first to finish decides.
   *
   * @throws {Error} When the name has no address that peers can dial; or the signal's reason.
   */
  async resolve(action: string, signal: AbortSignal): Promise<void> {
    const { advertiseAddr, resolver, clock } = this.#options;
    const fail = (reason: string, options?: ErrorOptions) =>
      new Error(
        `Cannot ${action} as 'advertiseAddr' must resolve to an address that peers can dial: current value is ${advertiseAddr} (${reason})`,
        options,
      );
    let failure: unknown;
    const lookUp = (signal: AbortSignal) =>
      resolveAll([advertiseAddr], {
        signal,
        onFailure: ({ error }) => void (failure = error),
        ...(resolver === undefined ? {} : { resolver }),
      });
    const found = await withDeadline(lookUp, {
      clock,
      timeoutMs: RESOLVE_TIMEOUT_MS,
      signal,
      onListenerError: (error) => logCallbackError("an abort listener", error),
    }).catch((error: unknown) => {
      signal.throwIfAborted();
      throw fail(wordOf(failure ?? error), { cause: error });
    });
    if (this.isResolved) return;
    // Sorted, so that a restart picks the same address whatever the order of the records.
    const usable = found.filter((one) => !one.includes("%") && !isUnspecified(ipOf(one)!)).sort();
    const families = [4, 6].map((family) => usable.filter((one) => ipOf(one)!.family === family))
      .filter(({ length }) => length > 0);
    if (families.length === 0) throw fail(`it resolves to ${listed(found, ", ")}`);
    const own = families.map(([first]) => first!);
    this.#host.resolved(own[0]!);
    this.#own = own;
    if (families[0]!.length === 1) return;
    this.#host.reports.error(
      "warn",
      "the host name in 'advertiseAddr' has several addresses",
      `this node advertises ${own[0]} of ${listed(usable, ", ")}: give a name that only it has`,
    );
  }
}

function ipOf(address: string): ReturnType<typeof parseIp> {
  return parseIp(splitHostPort(address)!.host);
}
