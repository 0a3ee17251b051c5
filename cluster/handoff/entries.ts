/**
 * Entries and questions between the member that gives a partition and the one that takes it.
 *
 * @module
 */
import { decodeBase64, encodeBase64 } from "../../kit/pure/base64.ts";
import { crc32 } from "../../kit/pure/crc32.ts";
import { shown } from "../../kit/pure/words.ts";
import type { DataEntry } from "./provider.ts";

/** Asks for the next entries of a partition. */
export interface PageQuestion {
  readonly type: "provide";
  readonly partition: number;
  /** The name of who takes. */
  readonly to: string;
  /** Of a state in which it is to get the partition. */
  readonly version: number;
  /** Unique: another one begins anew. */
  readonly attempt: string;
  /** Counts from 0. The same again: the answer was lost. `keep`: the next one is asked for later; `end`: never. */
  readonly page: number | "keep" | "end";
}

/** The next entries; none: they take their time. */
export interface Page {
  readonly type: "page";
  readonly entries: readonly WireEntry[];
  readonly isLast: boolean;
  /** Of all entries of the attempt so far. */
  readonly checksum: number;
}

/** What the giving member says. */
export type PageAnswer =
  | Page
  /** It does not have all of the partition, or not this attempt any more. */
  | { readonly type: "gone" }
  | { readonly type: "failed"; readonly why: string };

/** An entry as JSON; the third part marks bytes, in Base64. */
export type WireEntry =
  | readonly [key: string, text: string]
  | readonly [key: string, base64: string, isBytes: 1];

/** The longest entry: key and value together. */
const MOST_BYTES = 1024 * 1024;

const encoder = new TextEncoder();

/** Whether a question between members is one of these. */
export function isPageQuestion(question: unknown): question is PageQuestion {
  return (question as { readonly type?: unknown } | null)?.type === "provide";
}

/** Writes what an export yielded. @throws {TypeError | RangeError} When that is no entry, or too long. */
export function wireOf(entry: unknown): { readonly wire: WireEntry; readonly bytes: number } {
  const [key, value] = Array.isArray(entry) && entry.length === 2 ? entry : [];
  const isBytes = value instanceof Uint8Array;
  if (typeof key !== "string" || (typeof value !== "string" && !isBytes)) {
    throw new TypeError(
      `Cannot send an entry as it must be [key, string or Uint8Array]: current value is ${
        shown(entry)
      }`,
    );
  }
  const bytes = encoder.encode(key).length +
    (isBytes ? value.length : encoder.encode(value as string).length);
  if (bytes > MOST_BYTES) {
    throw new RangeError(
      `Cannot send the entry ${
        shown(key)
      } as it must have at most 1 MiB: current value is ${bytes}`,
    );
  }
  return { wire: isBytes ? [key, encodeBase64(value), 1] : [key, value as string], bytes };
}

/** CRC-32 of entries, going on from that of those before. */
export function checksumOf(entries: readonly WireEntry[], before: number): number {
  return crc32(encoder.encode(JSON.stringify(entries)), { before });
}

/** Reads an entry. */
export function entryOf([key, text, isBytes]: WireEntry): DataEntry {
  return [key, isBytes === 1 ? decodeBase64(text) : text];
}
