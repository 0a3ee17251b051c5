/** The name that stands for all names beyond the limit. */
export const OTHER_NAMES = "(other)";
/** The maximum number of names with counters of their own. */
export const MAX_NAMES = 100;

/** Counters for names that users choose, in bounded memory and so with bounded metric labels. */
export class NamedCounters<T> {
  readonly #all = new Map<string, T>();
  readonly #create: () => T;

  constructor(create: () => T) {
    this.#create = create;
  }

  /** The first {@link MAX_NAMES} names, and {@link OTHER_NAMES} if there were more. */
  get all(): ReadonlyMap<string, T> {
    return this.#all;
  }

  /** The counters of a name, created at the first call. */
  of(name: string): T {
    const label = this.#all.size < MAX_NAMES || this.#all.has(name) ? name : OTHER_NAMES;
    let counters = this.#all.get(label);
    if (counters === undefined) this.#all.set(label, counters = this.#create());
    return counters;
  }
}
