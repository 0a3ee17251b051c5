/**
 * The stored form of collections. All keys of one name share a namespace, as those of a store do.
 *
 * | key after the namespace           | value                                                         |
 * | --------------------------------- | ------------------------------------------------------------- |
 * | `k` and the key: its header       | a small collection's items as an array, or a {@link BodyRef}  |
 * | `i`, `BODY LENGTH `, key and item | a set's score, or the item of a list at that sequence number |
 *
 * Only the header expires. Items that no header refers to are garbage.
 *
 * A small list that has an id begins with a line break and the string `ID NUMBER`, where the number
 * is that of its oldest item. In a body, an item's number is its sequence number.
 *
 * @module
 */
import { COLLECTION_ITEM, SET_PREFIX } from "../../../store/core/keys.ts";

const HEADER = "k";

/** A collection with more items than these gets a body. */
export const MAX_INLINE_ITEMS = 32;
/** So does one whose header would be longer, as each change writes all of it. */
export const MAX_INLINE_LENGTH = 1_024;

/** The header of a large collection. */
export interface BodyRef {
  /** Tells its items from those of earlier collections of the same key. */
  readonly body: number;
  /** A list's items before this sequence number are garbage. */
  readonly head?: number;
  /** Tells a list from all others that its key has had. */
  readonly id?: string;
}

/** The parts of an item's key. */
export interface ItemKey {
  readonly headerKey: string;
  readonly body: number;
  /** A set's item, or a list's sequence number. */
  readonly name: string;
}

/** The key of a collection's header, or the prefix of such keys. */
export function headerKeyOf(namespace: string, key: string): string {
  return namespace + HEADER + key;
}

/** Whether an entry of a collection belongs to a set. */
export function isOfSet(entryKey: string): boolean {
  return entryKey[1] === SET_PREFIX[1];
}

/** The user's key of a header, or `undefined` for another entry. */
export function keyOfHeader(entryKey: string): string | undefined {
  const at = entryKey.indexOf("\0") + 1;
  return at > 0 && entryKey[at] === HEADER ? entryKey.slice(at + 1) : undefined;
}

/** The user's key of any entry of a collection. */
export function placementKeyOf(entryKey: string): string | undefined {
  return keyOfHeader(parseItemKey(entryKey)?.headerKey ?? entryKey);
}

/** What the keys of a body's items begin with. */
export function itemPrefixOf(headerKey: string, body: number): string {
  const at = headerKey.indexOf("\0") + 1;
  const key = headerKey.slice(at + 1);
  return `${headerKey.slice(0, at)}${COLLECTION_ITEM}${body} ${key.length} ${key}`;
}

/** Returns `undefined` for an entry that is no item. */
export function parseItemKey(entryKey: string): ItemKey | undefined {
  const at = entryKey.indexOf("\0") + 1;
  if (entryKey[at] !== COLLECTION_ITEM) return undefined;
  const bodyEnd = entryKey.indexOf(" ", at), start = entryKey.indexOf(" ", bodyEnd + 1) + 1;
  const body = Number(entryKey.slice(at + 1, bodyEnd));
  const end = start + Number(entryKey.slice(bodyEnd + 1, start - 1));
  if (!Number.isSafeInteger(body) || !(start > 0 && end >= start && end <= entryKey.length)) return;
  const headerKey = headerKeyOf(entryKey.slice(0, at), entryKey.slice(start, end));
  return { headerKey, body, name: entryKey.slice(end) };
}

/** Whether a header refers to a body, and so has no items itself. */
export function hasBody(header: string): boolean {
  return header[0] === "{";
}
