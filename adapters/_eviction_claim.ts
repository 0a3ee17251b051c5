/**
 * Makes the unnamed adapters of different processes agree on `evict`. A store's policy cannot do
 * that, as the default has no record. So the first adapter records its choice in
 * another store, and one that disagrees declares no policy and stores nothing.
 *
 * @module
 */
import type { HostInternals } from "../cluster/member/internals.ts";
import { STORES } from "../cluster/store/caller/endpoint.ts";
import { EVICTION_CLAIMS_STORE } from "../cluster/store/core/keys.ts";
import { disagreement } from "./_evictions.ts";
import type { ReadyHost } from "./_host.ts";
import type { AdapterOptions } from "./_options.ts";

type Eviction = NonNullable<AdapterOptions["evict"]>;

/** Options of {@link EvictionClaim}. */
export interface EvictionClaimOptions extends Pick<AdapterOptions, "evict" | "timeoutMs"> {
  readonly action: string;
  readonly host: ReadyHost;
  readonly store: string;
  readonly internals: HostInternals;
  /** Called after each attempt, with its error if it has failed. */
  readonly onSettled: (error?: unknown) => void;
}

/** One adapter's claim that its default store evicts, or that it does not. */
export class EvictionClaim {
  isPending: boolean = false;
  /** The failure of the last attempt: a disagreement, or an outage. */
  error: unknown;
  /** Whether the store's entries may be another adapter's. This one then leaves its eviction as it is. */
  isUndecided: boolean = false;
  readonly #options: EvictionClaimOptions;

  constructor(options: EvictionClaimOptions) {
    this.#options = options;
  }

  /** Starts an attempt, unless one is in progress. */
  start(): void {
    if (this.isPending) return;
    this.isPending = true;
    const settle = (error?: unknown): void => {
      this.isPending = false;
      this.#options.onSettled(this.error = error);
    };
    this.#attempt().then(() => settle(), settle);
  }

  async #attempt(): Promise<void> {
    const { action, host, store, evict, timeoutMs } = this.#options;
    const claims = host.store<Eviction>(
      EVICTION_CLAIMS_STORE,
      timeoutMs === undefined ? {} : { timeoutMs },
    );
    const own = evict ?? "none";
    let recorded = await claims.get(store);
    if (recorded === own) return;
    // The error advises `evict: "none"`, which loses nothing and so always prevails.
    if (evict === "none") return await claims.set(store, own);
    if (recorded === undefined) {
      const first = await this.#firstChoice(own);
      this.isUndecided = first === undefined;
      if (first === undefined) return;
      recorded = await claims.update(store, (old) => old ?? first);
    }
    if (recorded !== own) throw disagreement(action, store);
  }

  /** An earlier release recorded no choice, so its policy and entries decide. `undefined`: the policy is unknown. */
  async #firstChoice(own: Eviction): Promise<Eviction | undefined> {
    const { action, host, internals, store } = this.#options;
    const evicts = await internals.waiting(internals.running(action).connect(STORES).evicts(store));
    if (evicts) return "lru";
    if (own === "none") return evicts === false ? own : undefined;
    for await (const _ of host.store(store).list()) return evicts === false ? "none" : undefined;
    return own;
  }
}
