/**
 * The part of HPACK (RFC 7541) that ckit's protocol needs: a few fixed requests, and the status of
 * any response.
 *
 * @module
 */
import { CONTENT_TYPE } from "../http2/protocol.ts";
import { ProtocolError, uintAt } from "./frames.ts";

// Indexes of the static table (Appendix A).
const AUTHORITY = 1;
const METHOD_POST = 3;
const PATH = 4;
const SCHEME_HTTP = 6;
const FIRST_STATUS = 8;
const CONTENT_LENGTH_NAME = 28;
const CONTENT_TYPE_NAME = 31;
const FIRST_DYNAMIC = 62;
const STATIC_STATUSES = [200, 204, 206, 304, 400, 404, 500];

// The first bits of each representation (§6).
const INDEXED = 0x80;
const INCREMENTAL = 0x40;
const SIZE_UPDATE = 0x20;
const NOT_INDEXED = 0;
const HUFFMAN = 0x80;

const TABLE_BYTES = 4_096;
/** An entry counts at least 32 bytes (§4.1). */
const MAX_ENTRIES = TABLE_BYTES / 32;
const HUFFMAN_STATUS_NAME = "\xb8\x84\x8d\x36\xa3";
/** The value of every field but `:status`. */
const OTHER = 0;

/** Encodes the requests of one connection. Its few distinct fields never fill the peer's table. */
export class RequestEncoder {
  readonly #authority: string;
  /** The indexed values, newest first; `undefined` once the peer has shrunk its table. */
  #table: string[] | undefined = [];
  #mustClear = false;

  /** @param authority In ASCII. */
  constructor(authority: string) {
    this.#authority = authority;
  }

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. */
  limitTable(maxBytes: number): void {
    if (maxBytes >= TABLE_BYTES) return;
    this.#table = undefined;
    this.#mustClear = true;
  }

  /** Blocks must be sent in the order in which they are encoded. */
  encode(path: string, contentLength: number | undefined): number[] {
    const block = this.#mustClear ? [SIZE_UPDATE] : [];
    this.#mustClear = false;
    block.push(INDEXED | METHOD_POST, INDEXED | SCHEME_HTTP);
    this.#field(block, AUTHORITY, this.#authority);
    this.#field(block, PATH, path);
    this.#field(block, CONTENT_TYPE_NAME, CONTENT_TYPE);
    if (contentLength !== undefined) {
      pushLiteral(block, NOT_INDEXED, CONTENT_LENGTH_NAME, `${contentLength}`);
    }
    return block;
  }

  #field(block: number[], name: number, value: string): void {
    if (this.#table === undefined) return pushLiteral(block, NOT_INDEXED, name, value);
    const index = this.#table.indexOf(value);
    if (index >= 0) return pushInteger(block, INDEXED, 0x7f, FIRST_DYNAMIC + index);
    this.#table.unshift(value);
    pushLiteral(block, INCREMENTAL, name, value);
  }
}

function pushLiteral(block: number[], kind: number, name: number, value: string): void {
  pushInteger(block, kind, kind === INCREMENTAL ? 0x3f : 0x0f, name);
  pushInteger(block, 0, 0x7f, value.length);
  for (let i = 0; i < value.length; i++) block.push(value.charCodeAt(i));
}

function pushInteger(block: number[], kind: number, mask: number, value: number): void {
  block.push(kind | Math.min(value, mask));
  if (value < mask) return;
  for (value -= mask; value >= 0x80; value >>= 7) block.push(0x80 | value & 0x7f);
  block.push(value);
}

/**
 * Finds `:status` in the header blocks of one connection. Indexes count from the newest entry, and
 * a peer never names one that it has evicted, so the table needs neither sizes nor other values.
 */
export class StatusDecoder {
  readonly #table: number[] = [];

  /** Takes every block, in order. Returns 0 if it has no status. @throws {ProtocolError} */
  decode(block: Uint8Array): number {
    const reader = new BlockReader(block);
    let status = OTHER;
    for (let first; (first = reader.next) !== undefined;) {
      let value = OTHER;
      if (first & INDEXED) value = this.#entry(reader.integer(0x7f));
      else if (first & INCREMENTAL) {
        value = this.#literal(reader, 0x3f);
        if (this.#table.unshift(value) > MAX_ENTRIES) this.#table.pop();
      } else if (first & SIZE_UPDATE) reader.integer(0x1f);
      else value = this.#literal(reader, 0x0f);
      status ||= value;
    }
    return status;
  }

  #entry(index: number): number {
    if (index > 0 && index < FIRST_DYNAMIC) return STATIC_STATUSES[index - FIRST_STATUS] ?? OTHER;
    const value = this.#table[index - FIRST_DYNAMIC];
    if (value === undefined) throw new ProtocolError("an HPACK index is out of range");
    return value;
  }

  #literal(reader: BlockReader, mask: number): number {
    const name = reader.integer(mask);
    const isStatus = name === 0 ? isStatusName(reader.string()) : this.#entry(name) !== OTHER;
    const { bytes, isHuffman } = reader.string();
    if (!isStatus) return OTHER;
    const digits = bytes.length > 3 ? "" : isHuffman ? huffmanDigits(bytes) : latin1(bytes);
    if (!/^[1-9]\d\d$/.test(digits)) throw new ProtocolError("an HTTP/2 status is malformed");
    return Number(digits);
  }
}

interface Literal {
  readonly bytes: Uint8Array;
  readonly isHuffman: boolean;
}

class BlockReader {
  readonly #block: Uint8Array;
  #at = 0;

  constructor(block: Uint8Array) {
    this.#block = block;
  }

  get next(): number | undefined {
    return this.#block[this.#at];
  }

  integer(mask: number): number {
    let value = uintAt(this.#block, this.#at++, 1) & mask;
    if (value < mask) return value;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = uintAt(this.#block, this.#at++, 1);
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new ProtocolError("an HPACK integer is too large");
  }

  string(): Literal {
    const isHuffman = (this.next ?? 0) >= HUFFMAN;
    const length = this.integer(0x7f);
    const bytes = this.#block.subarray(this.#at, this.#at += length);
    if (bytes.length < length) throw new ProtocolError("an HPACK string is truncated");
    return { bytes, isHuffman };
  }
}

function latin1(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}

function isStatusName({ bytes, isHuffman }: Literal): boolean {
  const name = isHuffman ? HUFFMAN_STATUS_NAME : ":status";
  return bytes.length === name.length && latin1(bytes) === name;
}

/** Appendix B codes 0 to 2 as themselves in five bits, and 3 to 9 as 25 to 31 in six. */
function huffmanDigits(bytes: Uint8Array): string {
  const bits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, "0")).join("");
  const codes = bits.match(/000(?!11)..|011(?!000).../gy) ?? [];
  return codes.map((code) => parseInt(code, 2) - (code.length === 5 ? 0 : 22)).join("");
}
