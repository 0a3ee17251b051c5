import type { Member } from "../coordination/view.ts";
import type { Settings } from "./options.ts";

/** The head start of an address over the next one, given the timeout of calls. */
export function staggerMs(timeoutMs: number): number {
  return Math.min(250, timeoutMs / 4);
}

/** Orders the endpoints that a client tries. */
export class Endpoints {
  readonly #settings: Settings;
  /** A random offset spreads clients across a shared endpoint list. */
  readonly #start: number = Math.random();
  /** The last error of each endpoint, most recent last. */
  readonly #failures = new Map<string, string>();
  #healthy: string | undefined;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** The error of each endpoint; empty while one is healthy. */
  get problems(): readonly string[] {
    return this.#healthy !== undefined
      ? []
      : [...this.#failures].map(([url, why]) => `${url}: ${why}`);
  }

  /** Returns the last healthy endpoint, then configured ones, then live members, and failed endpoints last. */
  inOrder(members: readonly Member[]): readonly string[] {
    const { endpoints, discover } = this.#settings;
    const { protocol, origin } = new URL(endpoints[0]!);
    const path = endpoints[0]!.slice(origin.length);
    const discovered = members.filter(({ live }) => discover && live)
      .map(({ services, addr }) => `${protocol}//${services.api ?? addr}${path}`);
    const all = new Set(
      [this.#healthy ?? [], this.#rotated(endpoints), this.#rotated(discovered)].flat(),
    );
    for (const url of this.#failures.keys()) if (!all.delete(url)) this.#failures.delete(url);
    return [...all, ...this.#failures.keys()];
  }

  /** Records that an endpoint returned a current view. */
  answered(url: string): void {
    this.#healthy = url;
    this.#failures.delete(url);
  }

  /** Records an endpoint's failure. */
  failed(url: string, why: string): void {
    if (this.#healthy === url) this.#healthy = undefined;
    this.#failures.delete(url);
    this.#failures.set(url, why);
  }

  #rotated(urls: readonly string[]): readonly string[] {
    const first = Math.floor(this.#start * urls.length);
    return [...urls.slice(first), ...urls.slice(0, first)];
  }
}
