/**
 * DNS queries for addresses, and their responses (RFC 1035 section 4).
 *
 * @module
 */

const HEADER_BYTES = 12;
const TYPES = { 4: 1, 6: 28 } as const;

/** A server's response to a query. */
export interface DnsResponse {
  /** 0 for success, 3 if the name does not exist. */
  readonly rcode: number;
  readonly addresses: readonly string[];
  /** Whether the server left records out, as they did not fit a datagram. */
  readonly isTruncated: boolean;
}

/** Encodes a recursive query for the A or AAAA records of a valid, absolute name. */
export function encodeQuery(id: number, name: string, family: 4 | 6): Uint8Array {
  const labels = name.split(".").filter((label) => label !== "")
    .flatMap((label) => [label.length, ...Array.from(label, (letter) => letter.charCodeAt(0))]);
  const header = [id >> 8, id, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
  return Uint8Array.from([...header, ...labels, 0, 0, TYPES[family], 0, 1]);
}

/**
 * Decodes the response to a query. Of a truncated one, it returns the complete records.
 *
 * @returns `undefined` if the bytes do not respond to this query.
 */
export function decodeResponse(bytes: Uint8Array, query: Uint8Array): DnsResponse | undefined {
  const repeatsQuery = query.every((byte, i) => byte === bytes[i] || (i >= 2 && i < HEADER_BYTES));
  if (!repeatsQuery || bytes[2]! < 0x80) return undefined;
  const u16 = (at: number): number => bytes[at]! << 8 | bytes[at + 1]!;
  const wanted = u16(query.length - 4);
  const addresses: string[] = [];
  for (let at = query.length, left = u16(6); left > 0; left--) {
    // The owner is the name or one of its aliases. It ends with an empty label or a pointer.
    while (bytes[at]! > 0 && bytes[at]! < 0xc0) at += 1 + bytes[at]!;
    at += bytes[at] === 0 ? 1 : 2;
    const [type, length, start] = [u16(at), u16(at + 8), at + 10];
    at = start + length;
    if (at > bytes.length) break;
    if (type !== wanted || length !== (wanted === TYPES[4] ? 4 : 16)) continue;
    addresses.push(
      length === 4
        ? bytes.subarray(start, at).join(".")
        : Array.from({ length: 8 }, (_, i) => u16(start + 2 * i).toString(16)).join(":"),
    );
  }
  return { rcode: bytes[3]! & 0xf, addresses, isTruncated: (bytes[2]! & 2) !== 0 };
}
