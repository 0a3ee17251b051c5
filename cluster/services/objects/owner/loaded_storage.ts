import type { Returned } from "../../../coordination/engine.ts";
import type { AppendMarks, EntriesPage, StoredEntries } from "../engine/data.ts";
import { storageGroupOf } from "../stored_format.ts";
import { sizeOf } from "../values.ts";
import { numberOf, type StoredAppends } from "./appended_names.ts";
import type { OwnedData } from "./owned_data.ts";
import type { OwnerServices } from "./services.ts";
import type { ObjectId } from "./slot_id.ts";
import { SortedNames } from "./sorted_names.ts";

/** The stored entries of an object, in the form in which its activation takes them over. */
export class LoadedStorage {
  readonly encoded: Map<string, string> = new Map();
  /** The names of a large object are sorted as they load, since one sort would block the member. */
  readonly sorted: SortedNames | undefined;
  readonly appends: StoredAppends = { count: 0, highest: 0 };
  readonly marks: AppendMarks;
  bytes: number = 0;

  constructor({ marks, cursor }: EntriesPage) {
    this.marks = marks;
    this.sorted = cursor === undefined ? undefined : new SortedNames([]);
  }

  add(entries: StoredEntries): this {
    for (const [name, text] of entries) {
      this.encoded.set(name, text);
      this.sorted?.add(name);
      this.bytes += name.length + sizeOf(text);
      const number = numberOf(name);
      if (number === undefined) continue;
      this.appends.count++;
      this.appends.highest = Math.max(this.appends.highest, number);
    }
    return this;
  }
}

/** Loads a small object at once, and a large one over many turns. `undefined`: the leadership has ended. */
export function loadStorage(
  data: OwnedData,
  { kind, key }: ObjectId,
  loads: OwnerServices["loads"],
): Returned<LoadedStorage | undefined> {
  const load = (first: EntriesPage | undefined): Returned<LoadedStorage | undefined> => {
    if (first === undefined) return undefined;
    const storage = new LoadedStorage(first);
    if (first.cursor === undefined) return storage.add(first.entries);
    return data.readOn(first, loads, (entries) => storage.add(entries))
      .then((isComplete) => isComplete ? storage : undefined);
  };
  const first = data.entries(storageGroupOf(kind, key));
  return first instanceof Promise ? first.then(load) : load(first);
}
