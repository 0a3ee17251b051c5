import { assert } from "../../../kit/pure/assert.ts";
import { OrderedSet, type Place } from "./ordered_set.ts";
import { type ChildState, KIND, type Kind } from "./records.ts";

const EMPTY = new OrderedSet();

/** The name of the list of one parent's children. */
export function childListOf(parentId: string, state: ChildState): string {
  return `${parentId}\0${state}`;
}

/** What a leader knows of one queue beside its entries. None of it is replicated. */
export class QueueIndex {
  /** When the locks expire that this leader has granted or renewed, by job. */
  readonly lockedUntilMs: Map<string, number> = new Map();
  /** No check for stalled jobs runs before this time. */
  stallCheckDueMs: number = -Infinity;
  /** The jobs up to this order were active at the last check. */
  stallCheckOrder: number = -Infinity;
  readonly #lists = new Map<string, OrderedSet>();

  get isEmpty(): boolean {
    return this.#lists.size === 0;
  }

  /** Read it at once: an empty list is not kept. */
  list(name: string): Omit<OrderedSet, "add" | "delete"> {
    return this.#lists.get(name) ?? EMPTY;
  }

  add(kind: Kind, name: string, entry: Place & { readonly list: string }): void {
    assert(this.load(kind, name, entry), "no two entries of a list share a place");
  }

  /** Adds an entry that may be there already. @returns Whether it is new. */
  load(kind: Kind, name: string, entry: Place & { readonly list: string }): boolean {
    const listName = listNameOf(kind, name, entry.list);
    let list = this.#lists.get(listName);
    if (list === undefined) this.#lists.set(listName, list = new OrderedSet());
    return list.add(entry, name);
  }

  delete(kind: Kind, name: string, entry: Place & { readonly list: string }): void {
    const listName = listNameOf(kind, name, entry.list);
    const list = this.#lists.get(listName) ?? EMPTY;
    list.delete(entry);
    if (list.size === 0) this.#lists.delete(listName);
  }
}

function listNameOf(kind: Kind, name: string, list: string): string {
  if (kind !== KIND.child) return list;
  return childListOf(name.slice(0, name.indexOf("\0")), list as ChildState);
}
