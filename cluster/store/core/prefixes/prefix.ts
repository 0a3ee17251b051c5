import type { KeyHash } from "../../table/hash.ts";
import { isGrouped, namespaceOf } from "../keys.ts";

/** An ASCII character other than a letter or a digit. */
const SEPARATOR = /[^a-zA-Z0-9\u0080-\uffff]/;

/** The prefix of a `list` or `clear`, analysed once for all partitions of a request. */
export class Prefix {
  /** Includes the namespace. */
  readonly text: string;
  readonly namespace: string;
  /** The last character. */
  readonly separator: string;
  /** How often the separator occurs after the namespace; 0 if the prefix does not end in one. */
  readonly depth: number = 0;
  #hash: number | undefined;

  constructor(text: string) {
    this.text = text;
    this.namespace = namespaceOf(text);
    this.separator = text.slice(-1);
    // Only the writes of stores update prefix indexes.
    if (isGrouped(text) || !SEPARATOR.test(this.separator)) return;
    for (let at = this.namespace.length; at < text.length; at++) {
      if (text[at] === this.separator) this.depth++;
    }
  }

  /** Computed once, as all tables of a member share their hash function. */
  hashBy(hash: KeyHash): number {
    return this.#hash ??= hash(this.text, this.namespace.length);
  }
}
