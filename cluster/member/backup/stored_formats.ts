/**
 * Decides which entries of a partition belong in a backup, and where a restore places them.
 *
 * @module
 */
import type { Change } from "../../store/core/change.ts";
import { describeConsumer } from "../../store/core/memory/consumers.ts";
import {
  COLLECTIONS,
  isCollectionKey,
  isGrouped,
  serviceNamespaceOf,
} from "../../store/core/keys.ts";
import type { TailContent } from "../../store/core/replica/tail_content.ts";
import type { BackupEntry } from "./format.ts";

/** The stored format of some of a service's entries. Its functions may throw for a malformed entry. */
export interface StoredFormat {
  readonly namespaces: readonly string[];
  /** Names the entries in a message, if they are the application's data. A restore must not mix that with its own. */
  readonly userData?: string;
  /** Returns the user's key that decides an entry's partition. An entry without one ends with its cluster. */
  readonly placementKeyOf?: (key: string) => string | undefined;
  /** Returns an entry's value without references to this cluster's sessions. */
  readonly portable?: (key: string, text: string) => string;
  /** Returns the largest fencing token that an entry has issued, or 0. */
  readonly tokenOf?: (key: string, text: string) => number;
  /** Combines a restored value with the cluster's own. That cannot be undone, so these entries are loaded last. */
  readonly merge?: (restored: string, own: string) => string;
  /** Each partition has its own value of these keys. A restore merges all of them into every partition. */
  readonly isInEveryPartition?: true;
  /** For entries that depend on each other. It gets all changes of a partition's saved tails, oldest first. */
  readonly fromTails?: (changes: readonly Change[]) => TailContent;
}

/** The formats of stores and of all services. */
export class StoredFormats {
  readonly #byNamespace = new Map<string, StoredFormat>();

  constructor(services: readonly { readonly storedFormats?: readonly StoredFormat[] }[]) {
    for (const format of services.flatMap(({ storedFormats = [] }) => storedFormats)) {
      for (const namespace of format.namespaces) this.#byNamespace.set(namespace, format);
    }
  }

  placementKeyOf(key: string): string | undefined {
    const end = key.indexOf("\0", 1);
    if (end < 0) return undefined;
    return isOfService(key) ? this.#of(key)?.placementKeyOf?.(key) : key.slice(end + 1);
  }

  /** Returns `undefined` for a namespace that holds no data of the application. */
  userDataIn(namespace: string): string | undefined {
    if (isGrouped(namespace)) return this.#byNamespace.get(namespace)?.userData;
    return describeConsumer(namespace);
  }

  portable(entry: BackupEntry): BackupEntry {
    const [key, text, ...deadline] = entry;
    const portable = this.#of(key)?.portable?.(key, text) ?? text;
    // An earlier release would restore it as an entry of a store, but refuses an unknown group.
    if (isCollectionKey(key)) return [COLLECTIONS + key, portable, ...deadline];
    return portable === text ? entry : [key, portable];
  }

  tokenOf([key, text]: BackupEntry): number {
    return this.#of(key)?.tokenOf?.(key, text) ?? 0;
  }

  /** Returns `undefined` for an entry that a restore simply writes. */
  mergeOf(key: string): StoredFormat["merge"] | undefined {
    const merge = this.#of(key)?.merge;
    return merge && this.placementKeyOf(key) !== undefined ? merge : undefined;
  }

  isInEveryPartition(key: string): boolean {
    return this.#of(key)?.isInEveryPartition === true;
  }

  fromTailsOf(key: string): StoredFormat["fromTails"] | undefined {
    return this.#of(key)?.fromTails;
  }

  #of(key: string): StoredFormat | undefined {
    return isOfService(key) ? this.#byNamespace.get(serviceNamespaceOf(key)) : undefined;
  }
}

/** The entry that a restore writes for one of a backup. */
export function restoredEntry(entry: BackupEntry): BackupEntry {
  const key = entry[0].startsWith(COLLECTIONS) ? entry[0].slice(COLLECTIONS.length) : "";
  const [, ...rest] = entry;
  return isCollectionKey(key) ? [key, ...rest] : entry;
}

function isOfService(key: string): boolean {
  return isGrouped(key) || isCollectionKey(key);
}
