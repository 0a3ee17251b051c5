/**
 * The format of a backup: a magic line, then frames, the last of which is the SHA-256 of all bytes
 * before its payload.
 *
 * ```txt
 * type (1 byte) | length (u32, big-endian) | JSON, compressed with raw DEFLATE
 * ```
 *
 * @module
 */
import { sha256 } from "@noble/hashes/sha2.js";
import { Buffer } from "node:buffer";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { StoreRecord } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";

/** A key of the partitions' key space, its encoded value, and when it expires. */
export type BackupEntry = readonly [key: string, text: string, expiresAtMs?: number];

/** The content of a frame, by its type. */
export type Frame =
  | { readonly type: "policies"; readonly content: readonly StoreRecord[] }
  | { readonly type: "entries"; readonly content: readonly BackupEntry[] }
  | { readonly type: "setting"; readonly content: readonly [name: string, text: string] }
  /** The largest fencing token that had been issued. */
  | { readonly type: "token"; readonly content: number };

const FORMAT = 1;
const MAGIC_PREFIX = "@ck/cluster backup ";
const MAGIC = Buffer.from(`${MAGIC_PREFIX}${FORMAT}\n`);
/** The index is the type's byte. */
const TYPES = ["checksum", "policies", "entries", "setting", "token"] as const;
const HEADER_BYTES = 5;
/** A page and one value of the largest size, escaped. */
const MAX_FRAME_BYTES = 16 * 1024 * 1024;

const isString = (value: unknown) => typeof value === "string";
const isCount = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0;
const listOf = (fits: (item: unknown) => boolean) => (value: unknown) =>
  Array.isArray(value) && value.every(fits);
const isPair = (value: unknown): value is unknown[] =>
  Array.isArray(value) && isString(value[0]) && isString(value[1]) && value[1].isWellFormed();

const VALIDATORS: Readonly<Record<Frame["type"], (content: unknown) => boolean>> = {
  policies: listOf((item) => {
    const { name, evict, maxBytes = 0 } = Object(item);
    return isString(name) && typeof evict === "boolean" && isCount(maxBytes);
  }),
  entries: listOf((item) => isPair(item) && (item.length === 2 || isCount(item[2]))),
  setting: isPair,
  // Later tokens need room above it.
  token: (content) => isCount(content) && (content as number) < 2 ** 52,
};

/** The error for input that is not a complete, intact backup. */
export function damaged(why: string): ClusterError {
  return new ClusterError("badBackup", `Cannot read the backup as ${why}`);
}

/** Encodes one frame. */
export function encodeFrame({ type, content }: Frame): Uint8Array {
  const payload = deflateRawSync(JSON.stringify(content), { level: 1 });
  // Not a pooled `Buffer`, whose memory an encoder may try to detach.
  return new Uint8Array(Buffer.concat([headerOf(type, payload.length), payload]));
}

function headerOf(type: typeof TYPES[number], length: number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES, TYPES.indexOf(type));
  header.writeUInt32BE(length, 1);
  return header;
}

/** Adds the magic line and the checksum to encoded frames. */
export async function* writeBackup(frames: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = sha256.create().update(MAGIC);
  yield Uint8Array.from(MAGIC);
  for await (const frame of frames) {
    hash.update(frame);
    yield frame;
  }
  const header = headerOf("checksum", hash.outputLen);
  yield Buffer.concat([header, hash.update(header).digest()]);
}

/**
 * Yields the frames of a backup. They are proved intact only when it ends without an error.
 *
 * @throws {ClusterError} `badBackup`.
 */
export async function* readBackup(
  read: () => Promise<Uint8Array | undefined>,
): AsyncGenerator<Frame> {
  const hash = sha256.create();
  const take = exactly(read);
  const takeHashed = async (length: number) => {
    const bytes = await take(length);
    if (bytes.length < length) throw damaged("it is truncated");
    hash.update(bytes);
    return bytes;
  };
  const magic = await take(MAGIC.length);
  if (!magic.equals(MAGIC)) {
    throw damaged(
      magic.length === MAGIC.length && String(magic).startsWith(MAGIC_PREFIX)
        ? `its format is not ${FORMAT}: restore it with a later release`
        : "it does not start like one",
    );
  }
  hash.update(magic);
  for (;;) {
    const header = await takeHashed(HEADER_BYTES);
    const [type, length] = [TYPES[header[0]!], header.readUInt32BE(1)];
    if (type === undefined || length > MAX_FRAME_BYTES) throw damaged("a frame is corrupt");
    if (type !== "checksum") {
      yield decodeFrame(type, await takeHashed(length));
      continue;
    }
    // One byte more, which must not be there.
    if (length === hash.outputLen && (await take(length + 1)).equals(hash.digest())) return;
    throw damaged("its checksum is wrong");
  }
}

function decodeFrame(type: Frame["type"], payload: Uint8Array): Frame {
  try {
    const content = JSON.parse(
      String(inflateRawSync(payload, { maxOutputLength: MAX_FRAME_BYTES })),
    );
    if (VALIDATORS[type](content)) return { type, content };
  } catch {
    // Reported below.
  }
  throw damaged("a frame is corrupt");
}

/** Returns a function that reads so many bytes, or fewer at the end of the input. */
function exactly(read: () => Promise<Uint8Array | undefined>): (length: number) => Promise<Buffer> {
  let rest: Uint8Array | undefined = new Uint8Array();
  return async (length) => {
    const bytes = Buffer.allocUnsafe(length);
    let at = 0;
    while (rest !== undefined) {
      if (!ArrayBuffer.isView(rest)) {
        throw new TypeError("Cannot read the backup as its chunks must be bytes");
      }
      const part: Uint8Array = rest.subarray(0, length - at);
      bytes.set(part, at);
      at += part.length;
      if (at < length) rest = await read();
      else {
        rest = rest.subarray(part.length);
        break;
      }
    }
    return bytes.subarray(0, at);
  };
}
