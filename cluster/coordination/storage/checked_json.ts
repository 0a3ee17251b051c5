/**
 * JSON files with a checksum, since a flipped bit often leaves valid JSON.
 *
 * @module
 */
import { crc32 } from "../../../kit/machine_crc32.ts";

const encoder = new TextEncoder();

/** Serializes an object, and adds the field `checksum`. */
export function encodeChecked(value: object): Uint8Array {
  const json = JSON.stringify({ ...value, checksum: checksumOf(value) }, null, 2);
  return encoder.encode(`${json}\n`);
}

/** Returns `undefined` if the file is damaged. Releases up to 0.7.0 wrote no checksum. */
export function decodeChecked(bytes: Uint8Array): Record<string, unknown> | undefined {
  try {
    const { checksum, ...value } = JSON.parse(new TextDecoder().decode(bytes));
    return checksum === undefined || checksum === checksumOf(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** It leaves out `format`, which earlier releases raise without a new checksum. */
function checksumOf({ format: _, ...value }: { readonly format?: unknown }): number {
  return crc32(encoder.encode(JSON.stringify(value)));
}
