/**
 * Frames messages: a 4-byte length, a type byte, then the fields. Numbers are LEB128 varints.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { ByteReader } from "../../../../kit/pure/byte_reader.ts";
import { ByteWriter } from "../../../../kit/pure/byte_writer.ts";
import { readU32, writeU32 } from "../../../../kit/pure/little_endian.ts";
import { joined } from "../../../../kit/pure/joined.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import { type Fields, type Message, MESSAGES } from "./messages.ts";

/** Limits count characters, of which one takes up to three bytes. */
const MAX_FRAME_BYTES = 4 * MAX_MESSAGE_BYTES;

const LAYOUTS = Object.entries(MESSAGES).map(([type, fields], code) => ({
  type,
  code,
  fields: Object.entries(fields).map(([name, kind]) => ({ name, kind: kind as keyof Fields })),
}));
const LAYOUT_OF = new Map(LAYOUTS.map((layout) => [layout.type, layout]));
const utf8 = new TextEncoder();

/** Encodes the messages of one stream into a reused buffer. */
export class Encoder extends ByteWriter {
  encode(messages: readonly Message[]): Uint8Array {
    this.at = 0;
    for (const message of messages) {
      const { code, fields } = LAYOUT_OF.get(message.type)!;
      this.u32(0);
      const start = this.at;
      this.u8(code);
      let end = this.at;
      for (const { name, kind } of fields) {
        const value = message[name as never], isTrailing = kind === "trailingText";
        this.#field(kind, isTrailing ? value ?? "" : value);
        if (!isTrailing || value) end = this.at;
      }
      this.at = end;
      writeU32(this.memory, start - 4, this.at - start);
    }
    if (this.memory.length <= 65_536) return this.memory.slice(0, this.at);
    const bytes = this.finish();
    this.memory = new Uint8Array(1_024);
    return bytes;
  }

  #field(kind: keyof Fields, value: unknown): void {
    if (kind === "number") return this.#number(value as number);
    if (kind === "flag") return this.u8(value ? 1 : 0);
    if (kind !== "numbers" && kind !== "texts") return this.#data(value as Fields["data"]);
    const list = value as readonly unknown[];
    this.#number(list.length);
    for (const one of list) this.#field(kind === "texts" ? "text" : "number", one);
  }

  #number(value: number): void {
    this.reserve(8);
    for (; value > 0x7f; value = Math.floor(value / 0x80)) this.memory[this.at++] = value | 0x80;
    this.memory[this.at++] = value;
  }

  /** The prefix is twice the length, plus 1 for binary data. */
  #data(data: Fields["data"]): void {
    if (typeof data !== "string") {
      this.#number(2 * data.length + 1);
      return this.raw(data);
    }
    if (data.length < 64 && this.#ascii(data)) return;
    const length = Buffer.byteLength(data);
    this.#number(2 * length);
    this.reserve(length);
    utf8.encodeInto(data, this.memory.subarray(this.at, this.at += length));
  }

  /** For short strings a loop beats the native encoder's call. */
  #ascii(text: string): boolean {
    this.reserve(text.length + 1);
    let { at } = this;
    this.memory[at++] = 2 * text.length;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) return false;
      this.memory[at++] = code;
    }
    this.at = at;
    return true;
  }
}

class ObjectMessageReader extends ByteReader {
  fail(what: string): never {
    throw new RangeError(`Cannot read a message as ${what}`);
  }

  /** Fields that a later release has added are skipped. */
  message(): Message {
    const { type, fields } = LAYOUTS[this.u8()] ?? this.fail("its type is unknown");
    const message: Record<string, unknown> = { type };
    for (const { name, kind } of fields) message[name] = this.#field(kind);
    return message as Message;
  }

  #field(kind: keyof Fields): unknown {
    if (kind === "trailingText" && this.at === this.end) return "";
    const number = this.#number();
    if (kind === "number") return number;
    if (kind === "flag") return number !== 0;
    if (kind === "numbers" || kind === "texts") {
      const list = [];
      while (list.length < number) list.push(this.#field(kind === "texts" ? "text" : "number"));
      return list;
    }
    const length = Math.floor(number / 2);
    this.need(length);
    if (number % 2 === 0) return this.text(length);
    // A copy: users must not find the messages of others in its `buffer`.
    return kind === "data"
      ? new Uint8Array(this.raw(length))
      : this.fail("a string field holds binary data");
  }

  #number(): number {
    for (let value = 0, scale = 1; scale < 2 ** 53; scale *= 0x80) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return this.fail("a varint is too long");
  }
}

/** Reassembles messages from the chunks of one stream. */
export class Decoder {
  #chunks: Uint8Array[] = [];
  #missingBytes = 4;

  /** Returns the messages that this chunk completes. @throws {RangeError} On malformed input. */
  decode(chunk: Uint8Array): readonly Message[] {
    this.#chunks.push(chunk);
    if ((this.#missingBytes -= chunk.length) > 0) return [];
    const bytes = joined(this.#chunks);
    const messages: Message[] = [];
    for (let at = 0;;) {
      const length = at + 4 > bytes.length ? 0 : readU32(bytes, at);
      if (length > MAX_FRAME_BYTES) {
        throw new RangeError(`Cannot read a message as it has ${length} bytes`);
      }
      const end = at + 4 + length;
      if (end > bytes.length) {
        this.#chunks = at === bytes.length ? [] : [bytes.subarray(at)];
        this.#missingBytes = end - bytes.length;
        return messages;
      }
      messages.push(new ObjectMessageReader(bytes, at + 4, end).message());
      at = end;
    }
  }
}
