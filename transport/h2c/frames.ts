/**
 * HTTP/2 frames (RFC 9113 §4 and §6).
 *
 * @module
 */
import { joined } from "../../kit/pure/joined.ts";

export const DATA = 0;
export const HEADERS = 1;
export const RST_STREAM = 3;
export const SETTINGS = 4;
export const PUSH_PROMISE = 5;
export const PING = 6;
export const GOAWAY = 7;
export const WINDOW_UPDATE = 8;
export const CONTINUATION = 9;

export const ACK = 0x1;
export const END_STREAM = 0x1;
export const END_HEADERS = 0x4;
const PADDED = 0x8;
const PRIORITY = 0x20;

/** The default limit on a payload, which this client neither raises nor exceeds. */
export const MAX_PAYLOAD_BYTES = 16_384;
/** The largest stream id and flow-control window. */
export const MAX_UINT31 = 0x7fff_ffff;

const HEADER_BYTES = 9;
const PRIORITY_BYTES = 5;
const MAX_HEADER_BLOCK_BYTES = 64 * 1024;

export const NO_BYTES: Uint8Array = /* @__PURE__ */ new Uint8Array();

/** The peer broke the protocol, so its connection cannot continue. */
export class ProtocolError extends Error {}

/** A frame without its padding and priority. HEADERS includes its continuations. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
  readonly payload: Uint8Array;
  /** The payload's length on the wire, which flow control counts. */
  readonly wireBytes: number;
}

/** The big-endian bytes of a 32-bit number. */
export function uint32(value: number): number[] {
  return [value >>> 24, value >>> 16 & 0xff, value >>> 8 & 0xff, value & 0xff];
}

/** Reads a big-endian number. @throws {ProtocolError} When the bytes end first. */
export function uintAt(bytes: Uint8Array, offset: number, length: number): number {
  if (offset + length > bytes.length) throw new ProtocolError("an HTTP/2 frame is too short");
  let value = 0;
  for (let i = 0; i < length; i++) value = value * 256 + bytes[offset + i]!;
  return value;
}

export function encodeFrame(
  type: number,
  flags: number,
  streamId: number,
  payload: ArrayLike<number>,
): Uint8Array {
  const frame = new Uint8Array(HEADER_BYTES + payload.length);
  frame.set(uint32(payload.length << 8 | type));
  frame[4] = flags;
  frame.set(uint32(streamId), 5);
  frame.set(payload, HEADER_BYTES);
  return frame;
}

/** Splits a server's bytes into frames. */
export class FrameDecoder {
  #rest = NO_BYTES;
  #headers: Frame | undefined;
  #isFirst = true;

  /** Payloads may share memory with the chunk. @throws {ProtocolError} */
  push(chunk: Uint8Array, onFrame: (frame: Frame) => void): void {
    const bytes = this.#rest.length === 0 ? chunk : joined([this.#rest, chunk]);
    let at = 0;
    while (at + HEADER_BYTES <= bytes.length) {
      const wireBytes = uintAt(bytes, at, 3), type = bytes[at + 3]!, flags = bytes[at + 4]!;
      if (this.#isFirst && type !== SETTINGS) throw new ProtocolError("the response is not HTTP/2");
      if (wireBytes > MAX_PAYLOAD_BYTES) throw new ProtocolError("an HTTP/2 frame is too long");
      const end = at + HEADER_BYTES + wireBytes;
      if (end > bytes.length) break;
      this.#isFirst = false;
      const streamId = uintAt(bytes, at + 5, 4) & MAX_UINT31;
      const payload = contentOf(type, flags, bytes.subarray(at + HEADER_BYTES, end));
      const frame = this.#assemble({ type, flags, streamId, payload, wireBytes });
      if (frame !== undefined) onFrame(frame);
      at = end;
    }
    this.#rest = at === bytes.length ? NO_BYTES : bytes.subarray(at);
  }

  #assemble(frame: Frame): Frame | undefined {
    const first = this.#headers;
    if (first?.streamId !== (frame.type === CONTINUATION ? frame.streamId : undefined)) {
      throw new ProtocolError("an HTTP/2 header block is interrupted");
    }
    if (first === undefined && frame.type !== HEADERS) return frame;
    const whole = first ? { ...first, payload: joined([first.payload, frame.payload]) } : frame;
    if (whole.payload.length > MAX_HEADER_BLOCK_BYTES) {
      throw new ProtocolError("an HTTP/2 header block is too long");
    }
    this.#headers = frame.flags & END_HEADERS ? undefined : whole;
    return this.#headers === undefined ? whole : undefined;
  }
}

function contentOf(type: number, flags: number, payload: Uint8Array): Uint8Array {
  if (type !== DATA && type !== HEADERS || !(flags & (PADDED | PRIORITY))) return payload;
  const start = (flags & PADDED ? 1 : 0) +
    (type === HEADERS && flags & PRIORITY ? PRIORITY_BYTES : 0);
  const end = payload.length - (flags & PADDED ? uintAt(payload, 0, 1) : 0);
  if (start > end) throw new ProtocolError("an HTTP/2 frame has too much padding");
  return payload.subarray(start, end);
}
