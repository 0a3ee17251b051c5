/**
 * The binary encoding of RPC messages. Each message is a 32-bit length and then its fields.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { readUtf8, writeUtf8 } from "../../kit/utf8.ts";

/** The largest message that a member sends or accepts. */
export const MAX_MESSAGE_BYTES: number = 160 * 1024 * 1024;
const SLAB_BYTES = 64 * 1024;
const MAX_SYMBOLS = 1_024;
/** Up to this length a loop is faster than the native encoder. */
const SHORT_LENGTH = 40;
// A string starts with its length, if it is short and ASCII, or with one of these.
const NULL = 252, UNDEFINED = 253, UTF8 = 254, UTF16 = 255;

/** Encodes and decodes one type. `read` throws a `RangeError` or `SyntaxError` for bad input. */
export interface Codec<T> {
  write(writer: Writer, value: T): void;
  read(reader: Reader): T;
}

/** For plain data off the hot path. */
export function jsonCodec<T>(): Codec<T> {
  return {
    write: (writer, value) => writer.string(JSON.stringify(value ?? null)),
    read: (reader) => JSON.parse(reader.string()),
  };
}

/** Writes messages into slabs, which it hands to the transport without a copy. */
export class Writer {
  /** The strings that the receiver knows by number. */
  symbols: Map<string, number> = new Map();
  readonly #output: (bytes: Uint8Array) => void;
  #memory: Buffer = Buffer.alloc(0);
  #view: DataView = new DataView(this.#memory.buffer);
  #flushed = 0;
  #messageStart = 0;
  #at = 0;
  /** Takes back the symbols that the unfinished message has defined. */
  readonly #undo: (() => void)[] = [];

  constructor(output: (bytes: Uint8Array) => void) {
    this.#output = output;
  }

  begin(): void {
    this.#at = this.#messageStart;
    this.#reserve(4);
    this.#at += 4;
  }

  /** @throws {RangeError} When the message is too large. */
  end(): void {
    const length = this.#at - this.#messageStart - 4;
    assertSize(length);
    if (this.#undo.length > 0) this.#undo.length = 0;
    this.#view.setUint32(this.#messageStart, length, true);
    this.#messageStart = this.#at;
    if (this.#memory.length > 2 * SLAB_BYTES) this.#nextSlab(0);
  }

  /** Forgets the unfinished message, which the receiver will never see. */
  discard(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
    this.#at = this.#messageStart;
    if (this.#memory.length > 2 * SLAB_BYTES) this.#nextSlab(0);
  }

  /** Outputs the complete messages. */
  flush(): void {
    const start = this.#flushed;
    this.#flushed = this.#messageStart;
    if (start < this.#flushed) {
      this.#output(new Uint8Array(this.#view.buffer, start, this.#flushed - start));
    }
  }

  /** Writes a non-negative safe integer as a varint. */
  uint(value: number): void {
    this.#reserve(8);
    for (; value > 0x7f; value = Math.floor(value / 0x80)) this.#memory[this.#at++] = value | 0x80;
    this.#memory[this.#at++] = value;
  }

  float(value: number): void {
    this.#reserve(8);
    this.#view.setFloat64(this.#at, value, true);
    this.#at += 8;
  }

  string(text: string | null | undefined): void {
    if (typeof text !== "string") {
      this.#reserve(1);
      return void (this.#memory[this.#at++] = text === null ? NULL : UNDEFINED);
    }
    if (text.length <= SHORT_LENGTH && this.#ascii(text)) return;
    const isUtf8 = text.isWellFormed();
    this.#reserve(5 + (isUtf8 && text.length > 4_096 ? Buffer.byteLength(text) : 3 * text.length));
    const at = this.#at;
    const bytes = isUtf8
      ? writeUtf8(this.#memory, at + 5, text)
      : this.#memory.write(text, at + 5, "utf16le");
    this.#memory[at] = isUtf8 ? UTF8 : UTF16;
    this.#view.setUint32(at + 1, bytes, true);
    this.#at += 5 + bytes;
  }

  /** Writes an interned string. After its first use only its index is sent. */
  symbol(text: string, symbols: Map<string, number> = this.symbols): void {
    const known = symbols.get(text);
    this.uint(known ?? 0);
    if (known === undefined) this.#define(text, symbols);
  }

  bytes(bytes: Uint8Array): void {
    this.uint(bytes.length);
    this.#reserve(bytes.length);
    this.#memory.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  #define(text: string, symbols: Map<string, number>): void {
    if (symbols.size === MAX_SYMBOLS) {
      const before = new Map(symbols);
      this.#undo.push(() => before.forEach((index, text) => symbols.set(text, index)));
      symbols.clear();
    }
    symbols.set(text, symbols.size + 1);
    this.#undo.push(() => symbols.delete(text));
    this.string(text);
  }

  #ascii(text: string): boolean {
    this.#reserve(1 + text.length);
    const memory = this.#memory;
    let at = this.#at;
    memory[at++] = text.length;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) return false;
      memory[at++] = code;
    }
    this.#at = at;
    return true;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes > this.#memory.length) this.#nextSlab(bytes);
  }

  #nextSlab(bytes: number): void {
    this.flush();
    const written = this.#at - this.#messageStart;
    assertSize(written - 4); // before a message that is too large doubles its memory again
    const memory = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, 2 * written + bytes + 256));
    if (written > 0) this.#memory.copy(memory, 0, this.#messageStart, this.#at);
    this.#memory = memory;
    this.#view = new DataView(memory.buffer);
    this.#flushed = this.#messageStart = 0;
    this.#at = written;
  }
}

function assertSize(bytes: number): void {
  if (bytes <= MAX_MESSAGE_BYTES) return;
  throw new RangeError(
    `a message may have ${MAX_MESSAGE_BYTES} bytes, and this has at least ${bytes}`,
  );
}

const EMPTY = Buffer.alloc(0);
const EMPTY_VIEW = new DataView(new ArrayBuffer(0));

/** Reassembles and reads the messages of one stream. Bad input throws a `RangeError`. */
export class Reader {
  symbols: string[] = [];
  /** The size of the message that has arrived only in part, or 0 if none is known. */
  incompleteBytes: number = 0;
  #chunks: Uint8Array[] = [];
  #missingBytes = 4;
  #memory: Buffer = EMPTY;
  #view: DataView = EMPTY_VIEW;
  #at = 0;
  #end = 0;

  /** Calls `onMessage` for each message that is complete with this chunk. Unread fields are skipped. */
  push(chunk: Uint8Array, onMessage: () => void): void {
    if ((this.#missingBytes -= chunk.length) > 0) return void this.#chunks.push(chunk);
    const memory = this.#memory = this.#chunks.length === 0
      ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
      : Buffer.concat([...this.#chunks.splice(0), chunk]);
    this.#view = new DataView(memory.buffer, memory.byteOffset, memory.length);
    for (let start = 0;; start = this.#end) {
      const length = start + 4 > memory.length ? 0 : this.#view.getUint32(start, true);
      if (length > MAX_MESSAGE_BYTES) this.fail(`it has ${length} bytes`);
      this.#at = start + 4;
      this.#end = start + 4 + length;
      if (this.#end <= memory.length) {
        onMessage();
        continue;
      }
      if (start < memory.length) this.#chunks.push(memory.subarray(start));
      this.#missingBytes = this.#end - memory.length;
      this.incompleteBytes = length;
      this.#memory = EMPTY;
      this.#view = EMPTY_VIEW;
      return;
    }
  }

  /** Whether the message has unread bytes. Optional fields stand at its end. */
  get hasMore(): boolean {
    return this.#at < this.#end;
  }

  fail(why: string): never {
    throw new RangeError(`Cannot read an RPC message as ${why}`);
  }

  uint(): number {
    let byte = this.#memory[this.#advance(1)]!;
    let value = byte & 0x7f;
    for (let scale = 0x80; byte > 0x7f; scale *= 0x80) {
      if (scale > 2 ** 53) this.fail("a number is too long");
      byte = this.#memory[this.#advance(1)]!;
      value += (byte & 0x7f) * scale;
    }
    return value;
  }

  /** The length of a list whose items take at least one byte. */
  count(): number {
    const count = this.uint();
    // Bun optimizes no `new Array(count)` whose length is held as a float.
    return count <= this.#end - this.#at ? count | 0 : this.fail("a list is truncated");
  }

  float(): number {
    return this.#view.getFloat64(this.#advance(8), true);
  }

  optionalString(): string | null | undefined {
    const tag = this.#memory[this.#advance(1)]!;
    if (tag === NULL) return null;
    if (tag === UNDEFINED) return undefined;
    const start = this.#advance(tag < NULL ? tag : this.#view.getUint32(this.#advance(4), true));
    return tag === UTF16
      ? this.#memory.toString("utf16le", start, this.#at)
      : readUtf8(this.#memory, start, this.#at);
  }

  string(): string {
    return this.optionalString() ?? this.fail("a string is missing");
  }

  symbol(symbols: string[] = this.symbols): string {
    const known = this.uint();
    if (known > 0) return symbols[known - 1] ?? this.fail("a symbol is unknown");
    if (symbols.length === MAX_SYMBOLS) symbols.length = 0;
    return symbols[symbols.push(this.string()) - 1]!;
  }

  /** A view of the received bytes. */
  bytes(): Uint8Array {
    const start = this.#advance(this.uint());
    return new Uint8Array(this.#view.buffer, this.#view.byteOffset + start, this.#at - start);
  }

  #advance(bytes: number): number {
    const at = this.#at;
    if ((this.#at += bytes) > this.#end) this.fail("it is truncated");
    return at;
  }
}
