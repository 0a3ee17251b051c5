/** Up to this many keys of a partition are found by comparison. */
const MAX_LISTED = 8;

/**
 * The entries of the keys with unfinished calls. Most keys stay for one call, and a `Map` with such
 * a turnover rehashes all the time, so it only takes what a short list for each partition cannot.
 */
export class KeyIndex<Entry extends { readonly key: string }> {
  readonly #lists: (Entry[] | undefined)[] = [];
  readonly #overflow = new Map<string, Entry>();
  #size = 0;

  get(partition: number, key: string): Entry | undefined {
    const list = this.#lists[partition];
    if (list === undefined) return undefined;
    for (let i = 0; i < list.length; i++) if (list[i]!.key === key) return list[i];
    return this.#overflow.size > 0 ? this.#overflow.get(key) : undefined;
  }

  /** The key must be absent, and must belong to this partition alone. */
  add(partition: number, entry: Entry): void {
    this.#size++;
    while (this.#lists.length <= partition) this.#lists.push(undefined);
    const list = this.#lists[partition] ??= [];
    if (list.length < MAX_LISTED) list.push(entry);
    else this.#overflow.set(entry.key, entry);
  }

  delete(partition: number, entry: Entry): void {
    this.#size--;
    const list = this.#lists[partition]!;
    const index = list.indexOf(entry);
    if (index < 0) return void this.#overflow.delete(entry.key);
    list[index] = list[list.length - 1]!;
    list.pop();
  }

  values(): Entry[] {
    if (this.#size === 0) return [];
    const entries = [];
    for (const list of this.#lists) {
      if (list !== undefined && list.length > 0) entries.push(...list);
    }
    for (const entry of this.#overflow.values()) entries.push(entry);
    return entries;
  }
}
