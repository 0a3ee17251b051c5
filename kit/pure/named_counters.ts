/** The name that stands for all names beyond the limit. */
export const OTHER_NAMES = "(other)";
/** The maximum number of names with counters of their own. */
export const MAX_NAMES = 100;
/** An unused name expires after one to two of these intervals, so that scrapes see its last counts. */
export const EXPIRY_INTERVAL_MS = 300_000;

/** Counters for names that users choose, in bounded memory and so with bounded metric labels. */
export class NamedCounters<T> {
  readonly #all = new Map<string, T>();
  readonly #create: () => T;
  /** The names that have not been used since the last expiry. */
  #unused = new Set<string>();
  /** It is unset until the limit has been exceeded. */
  #nextExpiryMs: number | undefined;

  constructor(create: () => T) {
    this.#create = create;
  }

  /** Up to {@link MAX_NAMES} names, and {@link OTHER_NAMES} if there were more. */
  get all(): ReadonlyMap<string, T> {
    return this.#all;
  }

  /** The counters of a name, created at the first call. */
  of(name: string): T {
    const label = this.#all.size < MAX_NAMES || this.#all.has(name) ? name : OTHER_NAMES;
    let counters = this.#all.get(label);
    if (counters === undefined) this.#all.set(label, counters = this.#create());
    if (this.#unused.size > 0) this.#unused.delete(label);
    return counters;
  }

  /**
   * Drops unused names, so that those in use get labels of their own. A program that has never exceeded
   * the limit keeps all its counters, however rarely it uses a name.
   *
   * @param isHeld Whether a name is in use without calls of {@link of}.
   */
  expire(nowMs: number, isHeld?: (counters: T, name: string) => boolean): void {
    if (this.#all.has(OTHER_NAMES)) this.#nextExpiryMs ??= nowMs;
    if (nowMs < (this.#nextExpiryMs ?? Infinity)) return;
    this.#nextExpiryMs = nowMs + EXPIRY_INTERVAL_MS;
    const unused = new Set<string>();
    for (const [name, counters] of this.#all) {
      if (isHeld?.(counters, name)) continue;
      if (this.#unused.has(name)) this.#all.delete(name);
      else unused.add(name);
    }
    this.#unused = unused;
  }
}
