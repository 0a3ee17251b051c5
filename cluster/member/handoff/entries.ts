/**
 * The messages of a provider transfer.
 *
 * @module
 */
import { jsonMethod, type Method } from "../../../transport/rpc/method.ts";
import { encodeBase64 } from "@std/encoding";
import { bytesFromBase64 } from "../../../kit/base64.ts";
import { crc32 } from "../../../kit/pure/crc32.ts";
import { shown } from "../../../kit/pure/words.ts";
import type { DataEntry } from "./provider.ts";

/** Requests the next entries of a partition. */
export interface PageRequest {
  readonly type: "provide";
  readonly partition: number;
  /** The receiver's name. */
  readonly to: string;
  /** The version of a state that assigns the partition to the receiver. */
  readonly version: number;
  /** A unique ID. A new one restarts the transfer. */
  readonly attempt: string;
  /** The page number, from 0; repeated if a response was lost. `keep` is a keepalive, and `end` closes the transfer. */
  readonly page: number | "keep" | "end";
}

/** A batch of entries. May be empty if the export is slow or rate-limited. */
export interface Page {
  readonly type: "page";
  readonly entries: readonly WireEntry[];
  readonly isLast: boolean;
  /** The running checksum of the attempt. */
  readonly checksum: number;
}

/** The sender's response. */
export type PageResponse =
  | Page
  /** The sender has no in-sync replica, or no longer knows the attempt. */
  | { readonly type: "gone" }
  | { readonly type: "failed"; readonly why: string };

/** An entry as JSON; the third part marks bytes, in Base64. */
export type WireEntry =
  | readonly [key: string, text: string]
  | readonly [key: string, base64: string, isBytes: 1];

/** The longest entry: key and value together. */
const MAX_BYTES = 1024 * 1024;

const encoder = new TextEncoder();

/** Encodes an exported entry. @throws {TypeError | RangeError} When that is no entry, or too long. */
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
  if (bytes > MAX_BYTES) {
    throw new RangeError(
      `Cannot send the entry ${
        shown(key)
      } as it must have at most 1 MiB: current value is ${bytes}`,
    );
  }
  if (!isBytes) return { wire: [key, value as string], bytes };
  // The encoder detaches `value.slice()`, which for a `Buffer` is the provider's own memory.
  const view = new Uint8Array(value.buffer, value.byteOffset, value.length);
  return { wire: [key, encodeBase64(view), 1], bytes };
}

/** CRC-32 of entries, continuing from the previous checksum. */
export function checksumOf(entries: readonly WireEntry[], before: number): number {
  return crc32(encoder.encode(JSON.stringify(entries)), { before });
}

/** Decodes an entry. */
export function entryOf([key, text, isBytes]: WireEntry): DataEntry {
  return [key, isBytes === 1 ? bytesFromBase64(text) : text];
}

/** Fetches a page of a provider's partition. */
export const PAGE: Method<PageRequest, PageResponse> = jsonMethod("provide.page", "bulk");
