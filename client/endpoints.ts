import type { Member } from "../coordination/view.ts";
import type { Settings } from "./options.ts";

/** Whom a client asks, and in which order. */
export class Endpoints {
  readonly #settings: Settings;
  /** Clients with one list begin at different places of it. */
  readonly #start: number = Math.random();
  /** Why each failed last, the latest last. */
  readonly #failures = new Map<string, string>();
  #good: string | undefined;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** What went wrong where; nothing while one answers well. */
  get problems(): readonly string[] {
    return this.#good !== undefined
      ? []
      : [...this.#failures].map(([url, why]) => `${url}: ${why}`);
  }

  /** The one that answered last, those that were given, members that live; those that failed come after all others. */
  inOrder(members: readonly Member[]): readonly string[] {
    const { endpoints, discover } = this.#settings;
    const { protocol, origin } = new URL(endpoints[0]!);
    const path = endpoints[0]!.slice(origin.length);
    const learnt = members.filter(({ live }) => discover && live)
      .map(({ services, addr }) => `${protocol}//${services.api ?? addr}${path}`);
    const all = new Set([this.#good ?? [], this.#turned(endpoints), this.#turned(learnt)].flat());
    for (const url of this.#failures.keys()) if (!all.delete(url)) this.#failures.delete(url);
    return [...all, ...this.#failures.keys()];
  }

  /** It gave the present view. */
  answered(url: string): void {
    this.#good = url;
    this.#failures.delete(url);
  }

  /** It did not. */
  failed(url: string, why: string): void {
    if (this.#good === url) this.#good = undefined;
    this.#failures.delete(url);
    this.#failures.set(url, why);
  }

  #turned(urls: readonly string[]): readonly string[] {
    const first = Math.floor(this.#start * urls.length);
    return [...urls.slice(first), ...urls.slice(0, first)];
  }
}
