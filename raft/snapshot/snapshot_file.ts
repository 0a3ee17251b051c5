import { createHash } from "node:crypto";
import * as zlib from "node:zlib";
import type { SnapshotMeta } from "../core/entry.ts";
import type { SnapshotDigest } from "../log_store.ts";
import { SnapshotCorruptError } from "../storage_error.ts";
import type { FileSystem, OpenFile } from "../../kit/files/file_system.ts";
import {
  CHUNK_HEADER_BYTES,
  type Crc32,
  decodeFooter,
  decodeSnapshotHead,
  decodeSnapshotPrefix,
  FOOTER_BYTES,
  plainCrc32,
  type RunningHash,
  SNAPSHOT_PREFIX_BYTES,
  SNAPSHOT_VERSION,
  snapshotFileBytes,
} from "./core/format.ts";

/** The native CRC-32, if available. */
export const crc32: Crc32 = typeof zlib.crc32 === "function"
  ? (bytes, before) => zlib.crc32(bytes, before)
  : plainCrc32;

/** Returns a native incremental SHA-256. */
export function runningSha256(): RunningHash {
  const hash = createHash("sha256");
  return { update: (bytes) => hash.update(bytes), digest: () => new Uint8Array(hash.digest()) };
}

/** An open snapshot file whose header and footer are verified. */
export class SnapshotFile {
  readonly meta: SnapshotMeta;
  /** The digest from the footer. */
  readonly digest: SnapshotDigest;
  readonly #file: OpenFile;
  readonly #headBytes: number;
  readonly #chunkBytes: number;

  private constructor(
    file: OpenFile,
    head: { meta: SnapshotMeta; digest: SnapshotDigest; headBytes: number; chunkBytes: number },
  ) {
    this.#file = file;
    this.meta = head.meta;
    this.digest = head.digest;
    this.#headBytes = head.headBytes;
    this.#chunkBytes = head.chunkBytes;
  }

  /** @throws {SnapshotCorruptError} When the header, footer or length is invalid. */
  static async open(files: FileSystem, path: string): Promise<SnapshotFile> {
    const file = await files.open(path, "read");
    try {
      const size = await file.sizeBytes();
      const prefix = decodeSnapshotPrefix(await readExactly(file, 0, SNAPSHOT_PREFIX_BYTES));
      if (prefix === undefined) throw new SnapshotCorruptError(path, "it has no snapshot header");
      const { version, metaBytes, chunkBytes } = prefix;
      if (version !== SNAPSHOT_VERSION) {
        throw new SnapshotCorruptError(path, `its version is ${version}`);
      }
      const headBytes = SNAPSHOT_PREFIX_BYTES + metaBytes;
      const meta = decodeSnapshotHead(await readExactly(file, 0, headBytes), crc32);
      if (meta === undefined) throw new SnapshotCorruptError(path, "its header is corrupt");
      const footer = await readExactly(file, Math.max(0, size - FOOTER_BYTES), FOOTER_BYTES);
      const digest = decodeFooter(footer, crc32);
      if (digest === undefined) throw new SnapshotCorruptError(path, "its footer is corrupt");
      if (size !== snapshotFileBytes(headBytes, digest.sizeBytes, chunkBytes)) {
        throw new SnapshotCorruptError(path, "its length does not match its footer");
      }
      return new SnapshotFile(file, { meta, digest, headBytes, chunkBytes });
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /**
   * Yields verified chunks from `offset`. From 0 it also verifies the SHA-256, which alone detects
   * an intact chunk in the wrong place.
   *
   * @throws {SnapshotCorruptError} On a mismatch.
   */
  async *chunks(offset: number): AsyncGenerator<Uint8Array, void> {
    const hash = offset === 0 ? runningSha256() : undefined;
    const stride = this.#chunkBytes + CHUNK_HEADER_BYTES;
    for (let at = offset - offset % this.#chunkBytes; at < this.digest.sizeBytes;) {
      const length = Math.min(this.#chunkBytes, this.digest.sizeBytes - at);
      const position = this.#headBytes + (at / this.#chunkBytes) * stride;
      const chunk = await readExactly(this.#file, position, CHUNK_HEADER_BYTES + length);
      const view = new DataView(chunk.buffer, chunk.byteOffset, CHUNK_HEADER_BYTES);
      const data = chunk.subarray(CHUNK_HEADER_BYTES);
      if (
        data.length !== length || view.getUint32(0, true) !== length ||
        crc32(data, 0) !== view.getUint32(4, true)
      ) {
        throw new SnapshotCorruptError(this.meta.id, `the chunk at byte ${at} is corrupt`);
      }
      hash?.update(data);
      yield at < offset ? data.subarray(offset - at) : data;
      at += length;
    }
    if (hash?.digest().some((byte, i) => byte !== this.digest.sha256[i])) {
      throw new SnapshotCorruptError(this.meta.id, "its SHA-256 differs");
    }
  }

  /** Verifies every chunk and the SHA-256. @throws {SnapshotCorruptError} On a mismatch. */
  async verify(): Promise<void> {
    for await (const _ of this.chunks(0));
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/** Reads `length` bytes, or fewer at the end of the file. */
async function readExactly(file: OpenFile, offset: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  return bytes.subarray(0, await file.read(bytes, offset));
}
