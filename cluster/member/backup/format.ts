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
import { Buffer } from "node:buffer";
import { StringDecoder } from "node:string_decoder";
import { constants, deflateRawSync, inflateRawSync } from "node:zlib";
import { isQueuePolicy } from "../../coordination/core/reducer/queues.ts";
import type { QueueRecord, StoreRecord } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { nodeCrypto } from "../../../kit/node_crypto.ts";
import { defaultMaxDataBytes } from "../../store/memory/default_budget.ts";

/** A key of the partitions' key space, its encoded value, and when it expires. */
export type BackupEntry = readonly [key: string, text: string, expiresAtMs?: number];

/** The content of a frame, by its type. */
export type Frame =
  | { readonly type: "policies"; readonly content: readonly StoreRecord[] }
  /** Only if there are any. */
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
const CHECKSUM_BYTES = 32;
const MIB = 1024 * 1024;
/** A setting of the largest size, escaped. */
const SMALL_FRAME_BYTES = 16 * MIB;
/** Takes about 0.1 s to compress. */
const STEP_LENGTH = MIB;

const isString = (value: unknown) => typeof value === "string";
const isCount = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0;
const listOf = (fits: (item: unknown) => boolean) => (value: unknown) =>
  Array.isArray(value) && value.every(fits);
const isPair = (value: unknown): value is unknown[] =>
  Array.isArray(value) && isString(value[0]) && isString(value[1]) && value[1].isWellFormed();
const expiryOf = (entry: readonly unknown[]): unknown => entry[2];

const VALIDATORS: Readonly<Record<Frame["type"], (content: unknown) => boolean>> = {
  policies: listOf((item) => {
    const { name, evict, maxBytes = 0 } = Object(item);
    return isString(name) && typeof evict === "boolean" && isCount(maxBytes);
  }),
  queues: listOf((item) => {
    const { name, policy, paused = true } = Object(item);
    return isString(name) && isQueuePolicy(policy) && paused === true;
  }),
  entries: listOf((item) => isPair(item) && (item.length === 2 || isCount(expiryOf(item)))),
  setting: isPair,
  // Later tokens need room above it.
  token: (content) => isCount(content) && (content as number) < 2 ** 52,
};

/** Whether a reader accepts a frame's content. */
export function isValidFrame({ type, content }: Frame): boolean {
  return VALIDATORS[type](content);
}

/** The error for input that is not a complete, intact backup. */
export function damaged(why: string): ClusterError {
  return new ClusterError("badBackup", `Cannot read the backup as ${why}`);
}

/**
 * The most that a reader holds on its heap: a quarter of the process's memory. The format has no
 * limit, as releases up to 0.5.0 put any number of large entries into one frame.
 */
export function maxHeldBytes(): number {
  return Math.max(defaultMaxDataBytes(), 24 * MIB);
}

/** The error for a part of a backup that this process cannot hold. */
export function exceedsMemory(what: string, maxBytes: number): ClusterError {
  return new ClusterError(
    "full",
    `Cannot read the backup as ${what} more than ${
      Math.floor(maxBytes / MIB)
    } MiB, a quarter of this process's memory: raise its heap limit and its container's memory`,
  );
}

/** Encodes one frame. */
export function encodeFrame(frame: Frame): Uint8Array {
  const steps = encodeFrameInSteps(frame);
  let step = steps.next();
  while (!step.done) step = steps.next();
  // Not a pooled `Buffer`, whose memory an encoder may try to detach.
  return new Uint8Array(Buffer.concat(step.value));
}

/** Returns the pieces of one frame, and yields between them. A flush lets each continue the last one's DEFLATE stream. */
export function* encodeFrameInSteps(frame: Frame): Generator<void, Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  const json = jsonOf(frame);
  for (;;) {
    const { value, done } = json.next();
    const finishFlush = done ? constants.Z_FINISH : constants.Z_SYNC_FLUSH;
    pieces.push(deflateRawSync(value, { level: 1, finishFlush }));
    if (done) break;
    yield;
  }
  const header = headerOf(frame.type, pieces.reduce((sum, { length }) => sum + length, 0));
  return pieces.with(0, Buffer.concat([header, pieces[0]!]));
}

/** Yields the JSON of a frame with one large entry in parts, and returns the rest. */
function* jsonOf({ type, content }: Frame): Generator<string, string> {
  if (type !== "entries" || content.length !== 1 || !(content[0]![1]?.length > STEP_LENGTH)) {
    return JSON.stringify(content);
  }
  const [key, text, expiresAtMs] = content[0]!;
  yield `[[${JSON.stringify(key)},"`;
  for (let at = 0, end = 0; at < text.length; at = end) {
    end = at + STEP_LENGTH;
    if (text.codePointAt(end - 1)! > 0xffff) end++;
    yield JSON.stringify(text.slice(at, end)).slice(1, -1);
  }
  return expiresAtMs === undefined ? '"]]' : `",${expiresAtMs}]]`;
}

function headerOf(type: typeof TYPES[number], length: number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES, TYPES.indexOf(type));
  header.writeUInt32BE(length, 1);
  return header;
}

/** What surrounds the encoded frames of one backup: the magic line, and the checksum of all that was added. */
export function envelope(): {
  readonly head: Uint8Array;
  add(frame: Uint8Array): Uint8Array;
  tail(): Uint8Array;
} {
  const hash = nodeCrypto().createHash("sha256").update(MAGIC);
  const header = headerOf("checksum", CHECKSUM_BYTES);
  return {
    head: Uint8Array.from(MAGIC),
    add: (frame) => (hash.update(frame), frame),
    tail: () => Buffer.concat([header, hash.update(header).digest()]),
  };
}

/** Adds the {@link envelope} to encoded frames. */
export async function* writeBackup(frames: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { head, add, tail } = envelope();
  yield head;
  for await (const frame of frames) yield add(frame);
  yield tail();
}

/**
 * Yields the frames of a backup. They are proved intact only when it ends without an error.
 *
 * @param maxFrameBytes Before and after decompression.
 * @throws {ClusterError} `badBackup`, or `full` for a larger frame.
 */
export async function* readBackup(
  read: ReadChunk,
  maxFrameBytes: number = maxHeldBytes(),
): AsyncGenerator<Frame> {
  const hash = nodeCrypto().createHash("sha256");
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
    if (type === undefined) throw damaged("a frame is corrupt");
    if (type !== "checksum") {
      const isSmall = type === "setting" || type === "token";
      const maxBytes = isSmall ? SMALL_FRAME_BYTES : maxFrameBytes;
      const json = await inflatePayload(takeHashed, length, maxBytes);
      if (json !== undefined) yield decodeFrame(type, json);
      else throw isSmall ? damaged("a frame is corrupt") : exceedsMemory("a frame takes", maxBytes);
      continue;
    }
    if (length !== CHECKSUM_BYTES) throw damaged("a frame is corrupt");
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

/**
 * Reads a payload in growing steps, each only if the DEFLATE stream has not ended before it, so a
 * damaged length allocates little more than the frame has. `undefined`: it exceeds `maxBytes`.
 */
async function inflatePayload(
  take: (length: number) => Promise<Buffer>,
  length: number,
  maxBytes: number,
): Promise<Buffer | undefined> {
  let payload = await take(Math.min(length, SMALL_FRAME_BYTES));
  for (;;) {
    try {
      const json = inflateRawSync(payload, { maxOutputLength: maxBytes });
      if (payload.length === length) return json;
      break;
    } catch (error) {
      const { code } = error as { readonly code?: string };
      if (code === "ERR_BUFFER_TOO_LARGE") return undefined;
      if (code !== "Z_BUF_ERROR" || payload.length === length) break;
    }
    if (payload.length >= maxBytes) return undefined;
    const end = Math.min(length, 4 * payload.length, maxBytes);
    payload = Buffer.concat([payload, await take(end - payload.length)]);
  }
  throw damaged("a frame is corrupt");
}

function decodeFrame(type: Frame["type"], json: Buffer): Frame {
  try {
    // In pieces, as V8 applies its limit on the characters of a string to the bytes of one call.
    const decoder = new StringDecoder();
    let text = "";
    for (let at = 0; at < json.length; at += SMALL_FRAME_BYTES) {
      text += decoder.write(json.subarray(at, at + SMALL_FRAME_BYTES));
    }
    const content = JSON.parse(text + decoder.end());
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
