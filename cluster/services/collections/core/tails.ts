/**
 * Recovers collections from the saved ends of a partition's logs. Those have only the items that
 * their calls wrote, and mostly not the header without which these items are garbage.
 *
 * @module
 */
import {
  type Change,
  expiresAtMsOf,
  KEEP_VALUE,
  type Write,
  writeOf,
} from "../../../store/core/change.ts";
import { isCollectionKey, namespaceOf, parseStoreName } from "../../../store/core/keys.ts";
import type { Deletion, TailContent } from "../../../store/core/replica/tail_content.ts";
import { ListBody } from "./list.ts";
import {
  type BodyRef,
  hasBody,
  isOfSet,
  itemPrefixOf,
  keyOfHeader,
  parseItemKey,
} from "./records.ts";

/** What the changes so far reveal of one collection. */
class Fragment {
  isDeleted = false;
  isTrimmed = false;
  expiresAtMs = Infinity;
  inline: string | undefined;
  body: number | undefined;
  /** By their names, in the order of their writes. A removed item of a set is `null`. */
  readonly items = new Map<string, string | null>();

  /** Another body belongs to a later collection of the same key. */
  use(body: number | undefined): void {
    if (body !== this.body) this.items.clear();
    this.body = body;
    this.inline = undefined;
  }

  writeHeader(write: Write): void {
    const text = write[1];
    this.expiresAtMs = expiresAtMsOf(write);
    if (text === KEEP_VALUE) return;
    if (text !== null && hasBody(text)) {
      const { body, head } = JSON.parse(text) as BodyRef;
      this.use(body);
      if (head === undefined) return;
      this.isTrimmed = true;
      for (const name of this.items.keys()) if (parseInt(name, 10) < head) this.items.delete(name);
    } else {
      this.use(undefined);
      this.inline = text ?? undefined;
      this.isDeleted ||= text === null;
    }
  }
}

/**
 * Returns valid entries for all that the changes wrote and did not remove, and what they removed.
 * A collection that was deleted and written again is in both.
 *
 * @param changes Oldest first. There may be gaps and repetitions.
 */
export function collectionsInTails(
  changes: readonly Pick<Change, "writes" | "request">[],
): TailContent {
  const fragments = new Map<string, Fragment>();
  for (const { writes, request } of changes) {
    // A call removes items before it writes anything. What it deletes after that is garbage.
    let isSweep = request === undefined;
    for (const write of writes) {
      const [key, text] = write;
      if (!isCollectionKey(key)) continue;
      const item = parseItemKey(key), headerKey = item?.headerKey ?? key;
      if (text !== null) isSweep = true;
      else if (item !== undefined && isSweep) continue;
      if (!fragments.has(headerKey)) fragments.set(headerKey, new Fragment());
      const fragment = fragments.get(headerKey)!;
      if (item === undefined) fragment.writeHeader(write);
      else {
        fragment.use(item.body);
        fragment.items.set(item.name, text || null);
        fragment.isTrimmed ||= text === null && !isOfSet(key);
      }
    }
  }
  return {
    writes: [...fragments].flatMap(([headerKey, fragment]) => writesOf(headerKey, fragment)),
    deleted: [...fragments].flatMap(([headerKey, fragment]) => deletionsOf(headerKey, fragment)),
  };
}

function writesOf(headerKey: string, { inline, items, expiresAtMs }: Fragment): readonly Write[] {
  if (inline !== undefined) return [writeOf(headerKey, inline, expiresAtMs)];
  const kept = [...items].filter((item): item is [string, string] => item[1] !== null);
  if (kept.length === 0) return [];
  const body = 1;
  const writes = [writeOf(headerKey, JSON.stringify({ body } satisfies BodyRef), expiresAtMs)];
  if (isOfSet(headerKey)) {
    for (const [item, score] of kept) writes.push([itemPrefixOf(headerKey, body) + item, score]);
  } else {
    // New sequence numbers close the gaps between tails.
    new ListBody({ headerKey, body, read: () => null }).append(kept.map((one) => one[1]), writes);
  }
  return writes;
}

function deletionsOf(headerKey: string, fragment: Fragment): readonly Deletion[] {
  const { name } = parseStoreName(namespaceOf(headerKey).slice(0, -1));
  const collection = isOfSet(headerKey) ? "sets" : "lists";
  const whole = { store: name, collection, key: keyOfHeader(headerKey) ?? "" } as const;
  if (fragment.isDeleted) return [whole];
  if (collection === "lists") return fragment.isTrimmed ? [{ ...whole, isTrimmed: true }] : [];
  return [...fragment.items].flatMap(([item, text]) => text === null ? [{ ...whole, item }] : []);
}
