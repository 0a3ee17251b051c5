import { assert } from "../../../../kit/pure/assert.ts";
import { OrderedSet, type Place } from "./ordered_set.ts";
import { type ChildState, KIND, type Kind } from "./records.ts";

const EMPTY = new OrderedSet();

/** The lists of an index, which only it changes. */
export type List = Omit<OrderedSet, "add" | "delete">;

/** What a leader knows of one queue beside its entries. None of it is replicated. */
export class QueueIndex {
  /** When the locks expire that this leader has granted or renewed, by job. */
  readonly lockedUntilMs: Map<string, number> = new Map();
  /** No check for stalled jobs runs before this time. */
  stallCheckDueMs: number = -Infinity;
  /** The jobs up to this order were active at the last check. */
  stallCheckOrder: number = -Infinity;
  /** The memory of each entry of events, by name, and their sum. */
  readonly eventSizes: Map<string, number> = new Map();
  eventBytes: number = 0;
  /** On a full member, no claim applies the retention before this time. */
  retentionDueMs: number = -Infinity;
  /** Set while attempts fail on a member near the end of its reserve: when the first failed, or the last began. */
  pacedSinceMs: number | undefined;
  /** Whether the last claim has put a scheduler's job first. The next does not, or a frequent one would starve all others. */
  hasPreferred: boolean = false;
  /** For each list, and each kind of worker: no job up to this place can free memory. */
  readonly passedOver: Map<string, Map<boolean, Place>> = new Map();
  readonly #lists = new Map<string, OrderedSet>();
  /** By state and parent. Each finish looks here, and a joined name would have to be hashed each time. */
  readonly #children = new Map<string, Map<string, OrderedSet>>();

  get isEmpty(): boolean {
    return this.#lists.size + this.#children.size === 0;
  }

  /** Read it at once: an empty list is not kept. */
  list(name: string): List {
    return this.#lists.get(name) ?? EMPTY;
  }

  /** As {@link list}. */
  children(parentId: string, state: ChildState): List {
    return this.#children.get(state)?.get(parentId) ?? EMPTY;
  }

  add(kind: Kind, name: string, entry: Place & { readonly list: string }): void {
    assert(this.load(kind, name, entry), "no two entries of a list share a place");
    const places = this.passedOver.size === 0 ? undefined : this.passedOver.get(entry.list);
    for (const [worker, { score, order }] of places ?? []) {
      if ((entry.score - score || entry.order - order) > 0) continue;
      places!.set(worker, { score: entry.score, order: entry.order - 1 });
    }
  }

  /** Adds an entry that may be there already. @returns Whether it is new. */
  load(kind: Kind, name: string, entry: Place & { readonly list: string }): boolean {
    if (kind !== KIND.child) return addTo(this.#lists, entry.list, entry, name);
    let byParent = this.#children.get(entry.list);
    if (byParent === undefined) this.#children.set(entry.list, byParent = new Map());
    return addTo(byParent, parentIdOf(name), entry, name);
  }

  delete(kind: Kind, name: string, entry: Place & { readonly list: string }): void {
    if (kind !== KIND.child) return deleteFrom(this.#lists, entry.list, entry);
    const byParent = this.#children.get(entry.list)!;
    deleteFrom(byParent, parentIdOf(name), entry);
    if (byParent.size === 0) this.#children.delete(entry.list);
  }
}

function addTo(lists: Map<string, OrderedSet>, key: string, place: Place, id: string): boolean {
  let list = lists.get(key);
  if (list === undefined) lists.set(key, list = new OrderedSet());
  return list.add(place, id);
}

function deleteFrom(lists: Map<string, OrderedSet>, key: string, place: Place): void {
  const list = lists.get(key) ?? EMPTY;
  list.delete(place);
  if (list.size === 0) lists.delete(key);
}

function parentIdOf(childName: string): string {
  return childName.slice(0, childName.indexOf("\0"));
}
