/**
 * Resolves seeds, runs discovery and joins the resulting addresses.
 *
 * @module
 */
import { DISCOVERY_TIMEOUT_MS, withDeadline } from "../../discovery/deadline.ts";
import { logCallbackError } from "../../kit/logger.ts";
import { discovered, NoRecordsError } from "../../discovery/_outcome.ts";
import type { DiscoverOptions, Discovery } from "../../discovery/discovery.ts";
import { resolveAll } from "../../discovery/resolve_all.ts";
import type { Address } from "../../gossip/strategy.ts";
import { OperationError } from "../driver/driver.ts";
import type { Outcome } from "../driver/driver.ts";
import { JoinError } from "../errors.ts";
import type { JoinFailure } from "../errors.ts";
import type { DiscoveryHealth } from "../status/health.ts";
import type { ResolvedNodeOptions } from "../options.ts";
import type { LogFields } from "../../kit/logger.ts";
import { Rejoin, shuffled } from "./rejoin.ts";
import type { Reports } from "../status/reports.ts";
import { listed, messageOf } from "../../kit/pure/words.ts";

/** The result of one peer search. */
export interface Search {
  /** Distinct peer addresses, as `ip:port`. */
  readonly addresses: readonly Address[];
  /** Whether the local address was among them. */
  readonly self: boolean;
  /** One line for each failure. */
  readonly failures: readonly string[];
  /** Failed lookups, excluding responses with no records. */
  readonly unresolved: readonly JoinFailure[];
}

/** Maximum seeds retained from earlier calls, in addition to the latest call's. */
const maxEarlierSeeds = 16;

/** Dependencies of {@link Joining}. */
export interface JoiningHost {
  readonly reports: Reports;
  /** Joins through the addresses; rejects if none responds. */
  readonly join: (addresses: readonly Address[]) => Promise<Outcome>;
  /** Addresses of the members that are alive, including this node. */
  readonly known: () => ReadonlySet<Address>;
  /** Whether an address is this node's. */
  readonly isOwn: (address: Address) => boolean;
}

const emptySearch: Search = Object.freeze({
  addresses: [],
  self: false,
  failures: [],
  unresolved: [],
});

/** Finds peers and joins them, for one node. */
export class Joining {
  readonly #options: ResolvedNodeOptions;
  readonly #host: JoiningHost;
  readonly #rejoin: Rejoin | undefined;
  /** Whether this node started before the other seeds, and has met no peer since. */
  #isFirst = false;
  #seeds: readonly string[] = [];
  /** The peer addresses of the last search that found any. A stopped seed's name may have none. */
  #found: readonly Address[] = [];
  #last:
    | (Omit<DiscoveryHealth, "ageMs"> & Pick<Search, "self"> & { readonly at: number })
    | undefined;

  constructor(options: ResolvedNodeOptions, host: JoiningHost) {
    this.#options = options;
    this.#host = host;
    const { clock, random, rejoinIntervalMs: intervalMs, maxJoinPeers } = options;
    const { known, join, reports } = host;
    this.#rejoin = intervalMs === Infinity ? undefined : new Rejoin({
      clock,
      random,
      intervalMs,
      maxJoinPeers,
      known,
      join: async (addresses) => (await join(addresses)).count,
      discover: async (signal) => {
        this.#isFirst &&= known().size === 1;
        const { addresses, failures } = await this.search(this.#seeds, signal);
        if (addresses.length === 0 && failures.length > 0) throw new Error(listed(failures, "; "));
        return addresses;
      },
      joined: (count) => this.#joined("missing peers were joined", { count }),
      failed: (error) => {
        // A stale DNS record does not merit a warning every round, but isolation does.
        const level = known().size > 1 || (this.#isFirst && isNotUpYet(error)) ? "debug" : "warn";
        reports.error(level, "missing peers could not be joined", error);
      },
    });
  }

  /** The last search. */
  get health(): DiscoveryHealth | undefined {
    if (this.#last === undefined) return undefined;
    const { at, source, addresses, failures } = this.#last;
    return Object.freeze({ source, ageMs: this.#options.clock.now() - at, addresses, failures });
  }

  /**
   * Resolves `given` and queries discovery, without caching. Each can fail independently. Discovery
   * results are resolved too, since a custom provider may return host names or invalid values.
   *
   * @throws Only the signal's reason, when it aborts.
   */
  async search(
    given: readonly string[],
    signal: AbortSignal,
    { discovery }: { readonly discovery: Discovery | undefined } = this.#options,
  ): Promise<Search> {
    const { resolver, clock } = this.#options;
    if (given.length === 0 && discovery === undefined) return emptySearch;
    const failures: string[] = [];
    const unresolved: JoinFailure[] = [];
    const onFailure = ({ source, error }: { source: string; error: unknown }) => {
      const reason = messageOf(error);
      failures.push(`${source}: ${reason}`);
      if (error instanceof NoRecordsError) return;
      unresolved.push(Object.freeze({ address: source, cause: "lookup", reason }));
    };
    const lookUp = async (
      source: string,
      query: (options: DiscoverOptions) => Promise<readonly string[]>,
    ) => {
      let hasReported = false;
      const report: typeof onFailure = (failure) => {
        hasReported = true;
        onFailure(failure);
      };
      try {
        return await withDeadline((signal) => query({ signal, onFailure: report }), {
          clock,
          timeoutMs: DISCOVERY_TIMEOUT_MS,
          signal,
          onListenerError: (error) => logCallbackError("an abort listener", error),
        });
      } catch (error) {
        signal.throwIfAborted();
        // Partial failures are reported individually; an overall failure would only repeat them.
        if (!hasReported) onFailure({ source, error });
        return [];
      }
    };
    const resolve = (source: string, texts: readonly string[]) =>
      lookUp(source, (options) => resolveAll(texts, { ...options, ...(resolver && { resolver }) }));
    const responses = await Promise.all([
      // Each by itself, so that a lookup that hangs costs no other seed.
      ...given.map((seed) => resolve(seed, [seed])),
      discovery === undefined
        ? []
        : lookUp(discovery.source, (options) => discovered(discovery, options))
          .then((found) => resolve(discovery.source, found)),
    ]);
    const found = [...new Set(responses.flat())];
    const addresses = found.filter((address) => !this.#host.isOwn(address));
    if (found.length > 0) this.#found = addresses;
    this.update();
    const reasons = listed(failures, "; ");
    // Warn even if other seeds work, to expose typos, but only when the failures change.
    if (
      found.length > 0 && reasons !== "" && reasons !== listed(this.#last?.failures ?? [], "; ")
    ) {
      this.#host.reports.error("warn", "some addresses could not be found", new Error(reasons));
    }
    const sources = [...(given.length === 0 ? [] : ["start"]), discovery?.source ?? []].flat();
    this.#last = Object.freeze({
      source: sources.join(" and "),
      at: clock.now(),
      self: addresses.length < found.length,
      addresses: Object.freeze(addresses),
      failures: Object.freeze([...failures]), // copied, as a failure may be reported late
    });
    const { self } = this.#last;
    return Object.freeze({ addresses, self, failures: this.#last.failures, unresolved });
  }

  /**
   * Searches for peers and joins them, `maxJoinPeers` at a time in random order, until one
   * responds.
   *
   * @throws {JoinError} When addresses were given, none of them the local one, and nothing at all could be joined.
   * @throws The signal's reason, when it aborts.
   */
  async start(given: readonly string[], signal: AbortSignal): Promise<void> {
    const { maxJoinPeers, random, discovery } = this.#options;
    const { reports } = this.#host;
    this.#remember(given);
    const { addresses, self, failures, unresolved } = await this.search(given, signal);
    const order = shuffled(addresses, random);
    let failure: unknown;
    for (let at = 0; at < order.length; at += maxJoinPeers) {
      try {
        const { count } = await this.#host.join(order.slice(at, at + maxJoinPeers));
        this.#joined("the node joined the cluster", { found: addresses.length, count });
        return;
      } catch (error) {
        failure = error;
      }
      signal.throwIfAborted();
    }
    const reasons = failure instanceof Error ? [...failures, failure.message] : failures;
    // A node on a shared seed list may be the first to start. memberlist joins itself in this case.
    if (given.length > 0 && reasons.length > 0 && !self) {
      const failed = [...unresolved, ...failuresOf(failure)];
      throw new JoinError(given, listed(reasons, "; "), { cause: failure, failures: failed });
    }
    if (self && failures.length === 0 && isNotUpYet(failure)) {
      this.#isFirst = true;
      reports.notice(
        `no other seed is up yet; this node will join ${listed(addresses, ", ")} later`,
        failure,
      );
    } else if (reasons.length > 0) {
      reports.error("warn", "the node starts alone", new Error(listed(reasons, "; ")));
    } else if (discovery !== undefined) {
      reports.log("warn", "the node starts alone", { error: "discovery found no peers" });
    }
  }

  /**
   * Joins through every address that `given` resolves to, and keeps the names for rejoin rounds.
   *
   * @returns The names of the peers that responded, in the order of `given`.
   * @throws {JoinError} When every attempt failed. Names stay registered.
   * @throws The signal's reason, when it aborts.
   */
  async join(given: readonly string[], signal: AbortSignal): Promise<readonly string[]> {
    const { reports } = this.#host;
    this.#remember(given);
    // Only `start` and the rejoin loop use discovery.
    const { addresses, failures, unresolved } = await this.search(given, signal, {
      discovery: undefined,
    });
    let outcome: Outcome = { count: 0 };
    let failure: unknown;
    if (addresses.length > 0) {
      try {
        outcome = await this.#host.join(addresses);
      } catch (error) {
        if (!(error instanceof OperationError)) throw error;
        failure = error;
      }
    }
    if (outcome.count > 0) {
      this.#joined("the node joined peers", { count: outcome.count });
    } else if (failure !== undefined || unresolved.length > 0) {
      const reasons = failure instanceof Error ? [...failures, failure.message] : failures;
      const failed = [...unresolved, ...failuresOf(failure)];
      throw new JoinError(given, listed(reasons, "; "), { cause: failure, failures: failed });
    }
    if (failures.length > 0) {
      const error = new Error(listed(failures, "; "));
      reports.error("warn", "some addresses could not be found", error);
    }
    return Object.freeze([...outcome.names ?? []]);
  }

  /** Reports to the rejoin loop whether any seed is a member. Call it when the view changes. */
  update(): void {
    if (this.#found.length === 0) return this.#rejoin?.updateSeeds("none");
    const known = this.#host.known();
    this.#rejoin?.updateSeeds(this.#found.some((seed) => known.has(seed)) ? "present" : "missing");
  }

  /** Starts the rejoin loop, using the seeds and discovery. Idempotent. */
  startRejoin(): void {
    this.#rejoin?.start();
  }

  /** The seeds and discovery source. Seeds are omitted if they resolve only to this node. */
  get sought(): readonly string[] {
    const { discovery } = this.#options;
    const last = this.#last;
    const isItself = last?.self && last.addresses.length === 0 && last.failures.length === 0;
    return [isItself ? [] : this.#seeds, discovery?.source ?? []].flat();
  }

  // A responding peer is always added to the view, unless it has this node's name or address.
  #joined(message: string, fields: LogFields): void {
    const { reports, known } = this.#host;
    if (known().size > 1) reports.log("info", message, fields);
    else reports.stillAlone(fields);
  }

  #remember(given: readonly string[]): void {
    if (given.length === 0) return;
    const seeds = new Set([...given, ...this.#seeds]);
    this.#seeds = [...seeds].slice(0, given.length + maxEarlierSeeds);
  }

  /** Stops the rejoin loop. Idempotent. */
  async close(): Promise<void> {
    await this.#rejoin?.close();
  }
}

function failuresOf(error: unknown): readonly JoinFailure[] {
  return error instanceof OperationError ? error.failures ?? [] : [];
}

/** Whether all addresses refused the connection, or have a node that has not started. */
function isNotUpYet(error: unknown): boolean {
  // SWIM lists its failures only in the message.
  return error instanceof OperationError &&
    error.message.split("; ").every((one) =>
      /connection refused|answered 503|^and \d+ more$/.test(one)
    );
}
