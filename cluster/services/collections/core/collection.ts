/**
 * What lists and sets have in common, in both of their stored forms.
 *
 * @module
 */
import type { Write } from "../../../store/core/change.ts";
import { itemPrefixOf } from "./records.ts";

/** Reads an entry as it is at the end of the log. */
export type Read = (key: string) => string | null;

/** A collection at the end of the log. A change of its items adds to `writes`, unless its header holds them. */
export interface Collection {
  readonly size: number;
  /** The text that its header needs now. */
  readonly header: string;
}

/** A collection whose header holds its items. It lasts for one command. */
export interface Inline extends Collection {
  /** Writes its items as those of a new body. */
  moveTo(place: BodyPlace, writes: Write[]): Body;
}

/** Identifies a body. */
export interface BodyPlace {
  readonly headerKey: string;
  readonly body: number;
  readonly read: Read;
}

/** The leader's index of a collection that has an entry for each item. */
export abstract class Body implements Collection {
  readonly headerKey: string;
  readonly number: number;
  /** Whether its header is gone, so that all its items are garbage. */
  isDeleted: boolean = false;
  /** The deadline of its header. A call on a body thus reads no header. */
  expiresAtMs: number = Infinity;
  /** No later change of the log writes one of its items, except to delete garbage. */
  lastChangeIndex: number = 0;
  protected readonly prefix: string;
  protected readonly read: Read;

  constructor({ headerKey, body, read }: BodyPlace) {
    this.headerKey = headerKey;
    this.number = body;
    this.prefix = itemPrefixOf(headerKey, body);
    this.read = read;
  }

  abstract readonly size: number;
  abstract readonly header: string;
  /** Whether {@link takeGarbage} has keys. */
  abstract readonly hasGarbage: boolean;

  /** Indexes a stored item. A load may meet one twice. */
  abstract load(name: string, text: string): void;
  /** Ends the load, if this header refers to the body. */
  abstract adopt(header: string): void;
  /** Returns a few hundred keys that must be deleted, and forgets them. */
  abstract takeGarbage(): readonly string[];
}
