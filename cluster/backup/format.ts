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
import { isQueuePolicy } from "../../coordination/core/reducer/queues.ts";
import type { QueueRecord, StoreRecord } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";

/** A key of the partitions' key space, its encoded value, and when it expires. */
export type BackupEntry = readonly [key: string, text: string, expiresAtMs?: number];

/** The content of a frame, by its type. */
export type Frame =
  | { readonly type: "policies"; readonly content: readonly StoreRecord[] }
  /** Only if there are any, so that earlier releases can read the other backups. */
  | { readonly type: "queues"; readonly content: readonly QueueRecord[] }
  | { readonly type: "entries"; readonly content: readonly BackupEntry[] }
  | { readonly type: "setting"; readonly content: readonly [name: string, text: string] }
  /** The largest fencing token that had been issued. */
  | { readonly type: "token"; readonly content: number };

/** Returns the next bytes of an input, or `undefined` at its end. */
export type ReadChunk = () => Promise<Uint8Array | undefined>;

const FORMAT = 1;
const MAGIC_PREFIX = "@ck/cluster backup ";
const MAGIC = Buffer.from(`${MAGIC_PREFIX}${FORMAT}\n`);
/** The first bytes of other formats. */
const ARCHIVES: Readonly<Record<string, string>> = {
  bzip2: "BZh",
  gzip: "\x1f\x8b",
  xz: "\xfd7zXZ",
  zip: "PK\x03\x04",
  zstd: "\x28\xb5\x2f\xfd",
};
/** The index is the type's byte. */
const TYPES = ["checksum", "policies", "entries", "setting", "token", "queues"] as const;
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
  queues: listOf((item) => {
    const { name, policy, paused = true } = Object(item);
    return isString(name) && isQueuePolicy(policy) && paused === true;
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
  read: ReadChunk,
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
  if (!magic.equals(MAGIC)) throw damaged(diagnose(magic.toString("latin1")));
  hash.update(magic);
  for (;;) {
    const header = await takeHashed(HEADER_BYTES);
    const [type, length] = [TYPES[header[0]!], header.readUInt32BE(1)];
    if (type === undefined || length > MAX_FRAME_BYTES) throw damaged("a frame is corrupt");
    if (type !== "checksum") {
      yield decodeFrame(type, await takeHashed(length));
      continue;
    }
    if (length !== hash.outputLen) throw damaged("a frame is corrupt");
    const checksum = await take(length);
    if (checksum.length < length) throw damaged("it is truncated within its checksum");
    if (!checksum.equals(hash.digest())) throw damaged("its checksum is wrong");
    if ((await take(1)).length > 0) throw damaged("other data follows its checksum");
    return;
  }
}

/** Explains why the first bytes of an input, as Latin-1, are not the magic line. */
function diagnose(start: string): string {
  if (start === "") return "it is empty";
  if (String(MAGIC).startsWith(start)) return "it is truncated";
  const version = start.startsWith(MAGIC_PREFIX) ? start.slice(MAGIC_PREFIX.length) : "";
  if (/^([2-9]\n|[1-9]\d)$/.test(version)) {
    return `its format is not ${FORMAT}: restore it with a later release`;
  }
  if (version.endsWith("\r")) {
    return "it is damaged by a conversion of line endings (CRLF): copy the original in binary mode";
  }
  if (/^(\xef\xbb\xbf@c|(\xff\xfe)?@\0c|(\xfe\xff)?\0@\0c)/.test(start)) {
    return "it is damaged by a conversion to Unicode text, as by an editor or PowerShell's >: use the original, or back up to a named file";
  }
  const [archive] = Object.entries(ARCHIVES).find(([, magic]) => start.startsWith(magic)) ?? [];
  return archive === undefined
    ? "it does not start like one"
    : `it is compressed with ${archive}: decompress it first`;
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
function exactly(read: ReadChunk): (length: number) => Promise<Buffer> {
  let rest: Uint8Array | undefined = new Uint8Array();
  return async (length) => {
    const bytes = Buffer.allocUnsafe(length);
    let at = 0;
    while (rest !== undefined) {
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
