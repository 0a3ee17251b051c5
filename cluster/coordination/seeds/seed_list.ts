/**
 * Candidate peer addresses: periodically resolved seeds and discovery results.
 *
 * @module
 */
import { discovered } from "../../../discovery/_outcome.ts";
import { DISCOVERY_TIMEOUT_MS, withDeadline } from "../../../discovery/deadline.ts";
import type { Faults } from "../../../kit/faults.ts";
import { hostname } from "node:os";
import type { DiscoverOptions, Discovery, DiscoveryFailure } from "../../../discovery/discovery.ts";
import type { Clock } from "../../../kit/clock.ts";
import { hostPort, isLoopbackAddr, parseIp, splitHostPort } from "../../../kit/pure/ip.ts";
import type { Logger } from "../../../kit/logger.ts";
import type { Seeds } from "../core/bootstrap/contract.ts";
import { loadModule } from "../../../kit/load_module.ts";

/** A source that lists only some members, so that absence from it never proves that one is gone. */
export interface SupplementaryDiscovery extends Discovery {
  readonly isSupplementary: true;
}

/** Options of {@link SeedList}. */
export interface SeedListOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly fail: Faults["fail"];
  /** The local member's address. */
  readonly addr: string;
  readonly seeds: readonly string[];
  readonly discovery?: Discovery | undefined;
  readonly minClusterSize?: number | undefined;
  readonly isPod?: boolean | undefined;
  /** Finds all `ip:port` of a `name:port`. @default {the system's resolver} */
  readonly resolve?: (seed: string, options: DiscoverOptions) => Promise<readonly string[]>;
  /** Whether this member has a quorum, in which case it refreshes less often. */
  readonly hasQuorum: () => boolean;
  readonly listed: (seeds: Seeds) => void;
}

/** Refresh intervals without and with a quorum. */
const SEARCHING_MS = 500;
const WORKING_MS = 2_000;

/** Refreshes the seed list, if it can change. */
export class SeedList {
  readonly #options: SeedListOptions;
  /** Each source's last result, which is kept when the source fails. */
  readonly #resolved = new Map<string, readonly string[]>();
  #discovered: readonly string[] | undefined;
  /** Names that have resolved to several members. */
  readonly #many = new Set<string>();
  #failing = new Set<string>();
  #mistake: string | undefined;
  #hasListed = false;
  #stopped = false;
  #listing: Promise<void> | undefined;
  #cancel: () => void = () => {};

  constructor(options: SeedListOptions) {
    this.#options = options;
  }

  /** Why the last list was invalid. What it has left out may be a running cluster. */
  get mistake(): string | undefined {
    return this.#mistake;
  }

  /** Publishes the first list synchronously. */
  start(): void {
    this.#options.listed(this.#seeds());
    void this.refresh();
  }

  /** Queries the sources now, unless a query is in progress. */
  async refresh(): Promise<void> {
    const { seeds, discovery } = this.#options;
    const canChange = discovery !== undefined || seeds.some((seed) => this.#isName(seed));
    if (this.#stopped || !canChange) return;
    if (this.#listing === undefined) this.#cancel();
    await (this.#listing ??= this.#list()).catch(this.#options.fail);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  async #list(): Promise<void> {
    const { clock, logger, seeds, discovery, addr, hasQuorum, listed, resolve = bySystem } =
      this.#options;
    const abort = new AbortController();
    const deadline = {
      clock,
      timeoutMs: DISCOVERY_TIMEOUT_MS,
      signal: abort.signal,
      onListenerError: (error: unknown) => logger.error("an abort listener failed", { error }),
    };
    this.#cancel = () => abort.abort();
    const failing = new Set<string>();
    let mistake: string | undefined;
    const onFailure = ({ source, error, isInvalid }: DiscoveryFailure) => {
      if (isInvalid) mistake ??= `its list of peers is invalid: ${(error as Error)?.message}`;
      const isChange = !this.#failing.has(source) && !failing.has(source) && !this.#stopped;
      if (isChange) logger.warn("could not look for members; trying again", { source, error });
      failing.add(source);
    };
    const ask = (source: string, act: (signal: AbortSignal) => Promise<unknown>) =>
      withDeadline(act, deadline).catch((error) => onFailure({ source, error }));
    await Promise.all([
      ...seeds.filter((seed) => this.#isName(seed)).map((seed) =>
        ask(seed, async (signal) => this.#note(seed, await resolve(seed, { signal })))
      ),
      discovery && ask(discovery.source, async (signal) => {
        const found = await withPort(discovery, addr).discover({ signal, onFailure });
        this.#discovered = found;
      }),
    ]);
    this.#listing = undefined;
    if (this.#stopped) return;
    for (const source of this.#failing) {
      if (!failing.has(source)) logger.warn("can look for members again", { source });
    }
    this.#failing = failing;
    this.#mistake = mistake;
    this.#hasListed = true;
    this.#cancel = clock.setTimer(
      hasQuorum() ? WORKING_MS : SEARCHING_MS,
      () => void this.refresh(),
    );
    listed(this.#seeds());
  }

  #note(seed: string, all: readonly string[]): void {
    const { addr, seeds } = this.#options;
    // One machine may have an address of each family.
    const alike = all.filter((one) => one.startsWith("[") === addr.startsWith("["));
    const addrs = alike.length > 0 ? alike : all;
    if (addrs.length > 0) this.#resolved.set(seed, addrs);
    const isFirstOfMany = seeds.length === 1 && addrs[0] === addr && !isOwnName(seed);
    if (addrs.length > 1 || isFirstOfMany) this.#many.add(seed);
  }

  #seeds(): Seeds {
    const { seeds, discovery } = this.#options;
    // A single member's name stays unresolved, to match its certificate.
    const addrs = seeds.flatMap((seed) => this.#many.has(seed) ? this.#resolved.get(seed)! : seed);
    return {
      addrs: [...new Set([...addrs, ...this.#discovered ?? []])],
      partial: discovery !== undefined || this.#many.size > 0,
      incomplete: this.#failing.size > 0 ||
        (discovery !== undefined && "isSupplementary" in discovery),
      obstacle: this.#obstacle(),
    };
  }

  #obstacle(): string | undefined {
    const { seeds, discovery, minClusterSize, isPod } = this.#options;
    if (this.#mistake !== undefined) return this.#mistake;
    const unknown = seeds.find((seed) => this.#isName(seed) && !this.#resolved.has(seed));
    if (unknown !== undefined) {
      if (!this.#hasListed) return "waits for the first answer of DNS for its seeds";
      return isPod
        ? `cannot resolve ${unknown}. In Kubernetes: a headless Service with publishNotReadyAddresses, or discovery`
        : `cannot resolve ${unknown}: start that member, or correct the seeds`;
    }
    if (discovery !== undefined && this.#discovered === undefined) {
      return `waits for the first answer of ${discovery.source}`;
    }
    const [many] = this.#many;
    return many === undefined || minClusterSize !== undefined
      ? undefined
      : `${many} may stand for several members: set minClusterSize or CK_MIN_CLUSTER_SIZE to how many start together, 1 for one`;
  }

  #isName(seed: string): boolean {
    const host = splitHostPort(seed)?.host ?? "";
    return seed !== this.#options.addr && !isLoopbackAddr(host) && parseIp(host) === undefined;
  }
}

async function bySystem(seed: string, options: DiscoverOptions): Promise<readonly string[]> {
  const { resolveAll } = await loadModule(
    "discovery/resolve_all",
    () => import("../../../discovery/resolve_all.ts"),
  );
  return await resolveAll([seed], options);
}

function isOwnName(seed: string): boolean {
  const label = (name: string) => name.toLowerCase().split(/[.:]/, 1)[0];
  try {
    return label(seed) === label(hostname());
  } catch {
    return false; // Deno without the permission
  }
}

/** Gives discovered addresses without a port this member's port. */
export function withPort(discovery: Discovery, own: string): Discovery {
  return {
    source: discovery.source,
    discover: async (options) =>
      (await discovered(discovery, options)).map((addr) => {
        const split = splitHostPort(addr);
        return split === undefined || split.port !== undefined
          ? addr
          : hostPort(split.host, splitHostPort(own)!.port!);
      }),
  };
}
