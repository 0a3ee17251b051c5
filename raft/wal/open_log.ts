import * as zlib from "node:zlib";
import type { SnapshotMeta } from "../core/entry.ts";
import type { KnownStorage } from "../log_store.ts";
import { WalCorruptError } from "../storage_error.ts";
import { castagnoli, type Checksum, ieee } from "./core/checksum.ts";
import type { DiskDriver } from "./disk_driver.ts";
import {
  fileLength,
  type FileSystem,
  readIfPresent,
  readWhole,
  writeAtomically,
} from "../../kit/files/file_system.ts";
import {
  checkIdentity,
  decodeIdentity,
  encodeIdentity,
  IDENTITY_FILE,
  IDENTITY_VERSION,
  storageIdBytes,
  storageIdText,
} from "./core/identity.ts";
import { decodeKnownStorages, KNOWN_STORAGES_FILE } from "./known_storages.ts";
import { recoverWal, type WalRecovery } from "./core/recover.ts";
import { decodeSegmentHeader, parseSegmentName } from "./core/segment.ts";
import { SPARE_FILE } from "./core/segment_list.ts";
import type { WalOptions } from "./core/wal_contract.ts";
import type { LogEnvironment } from "./log_environment.ts";

/** A reserve file, deleted to free space when the disk is full. */
export const RESERVE_FILE = "reserve";

/** A log's directory and its expected owner. */
export interface LogDirectory {
  readonly files: FileSystem;
  /** The path, which must exist and be locked. */
  readonly directory: string;
  readonly cluster: string;
  readonly nodeId: string;
  /** The size of new segments. */
  readonly segmentBytes: number;
  /** The size of the reserve file, or 0 for none. */
  readonly reserveBytes: number;
  readonly environment: LogEnvironment;
}

/**
 * Prefers zlib's CRC-32, which is 40 times faster than JavaScript (66 ns against 2 to 3 µs per
 * KiB).
 */
const native: Checksum = typeof zlib.crc32 !== "function" ? ieee : {
  id: 2,
  compute: (bytes, start, end, before) => zlib.crc32(bytes.subarray(start, end), before),
};

/** The result of opening a log directory. */
export interface OpenedDirectory {
  readonly recovery: WalRecovery;
  /** Options for further writes. */
  readonly wal: WalOptions;
  /** The directory's storage ID. */
  readonly storageId: string;
  /** The other members' storage IDs. */
  readonly knownStorages: readonly KnownStorage[];
}

/**
 * Recovers a log directory after a shutdown or crash, or initializes it on first use.
 *
 * @throws {WalCorruptError} When the log is corrupt. The files are unchanged.
 * @throws {ForeignStorageError} When the directory has another owner. The files are unchanged.
 */
export async function openLog(
  disk: DiskDriver,
  options: LogDirectory,
  snapshots: readonly SnapshotMeta[],
): Promise<OpenedDirectory> {
  const { files: fileSystem, directory, cluster, nodeId, segmentBytes, reserveBytes } = options;
  const names = await fileSystem.list(directory);
  const files = new Map<string, Uint8Array>();
  for (const name of names) {
    const isSegment = parseSegmentName(name) !== undefined;
    files.set(
      name,
      isSegment ? await readWhole(fileSystem, `${directory}/${name}`) : new Uint8Array(),
    );
  }
  const identityBytes = await readIfPresent(fileSystem, `${directory}/${IDENTITY_FILE}`);
  const identity = identityBytes && decodeIdentity(identityBytes);
  if (identityBytes !== undefined && identity === undefined) {
    throw fileDamaged(`${directory}/${IDENTITY_FILE}`, "it cannot be read");
  }
  if (identity !== undefined) checkIdentity(directory, identity, { cluster, nodeId });
  const storageId = identity
    ? storageIdBytes(identity.storageId)
    : firstStorageId(files) ?? options.environment.randomBytes(16);
  const expected = identity !== undefined;
  const wal = { storageId, segmentBytes, checksum: native };
  const spareBytes = files.has(SPARE_FILE)
    ? await fileLength(fileSystem, `${directory}/${SPARE_FILE}`)
    : 0;
  const found = { files, spareBytes, expected, snapshots };
  const recovery = recoverIn(directory, () => recoverWal(found, wal, [native, castagnoli]));
  // The identity is written after the first segment and before `open` returns.
  if (!expected && recovery.state.batchSeq > 1) {
    throw fileDamaged(`${directory}/${IDENTITY_FILE}`, "it is missing");
  }
  const knownBytes = await readIfPresent(fileSystem, `${directory}/${KNOWN_STORAGES_FILE}`);
  const knownStorages = knownBytes === undefined ? [] : decodeKnownStorages(knownBytes);
  if (knownStorages === undefined) {
    throw fileDamaged(`${directory}/${KNOWN_STORAGES_FILE}`, "it cannot be read");
  }
  await disk.perform(recovery.repair);
  if (!expected) {
    const bytes = encodeIdentity({
      version: IDENTITY_VERSION,
      cluster,
      nodeId,
      storageId: storageIdText(storageId),
    });
    await writeAtomically(fileSystem, directory, { name: IDENTITY_FILE, bytes });
  }
  if (reserveBytes > 0 && !files.has(RESERVE_FILE)) {
    try {
      await disk.perform([{ type: "create", file: RESERVE_FILE, sizeBytes: reserveBytes }]);
    } catch (error) {
      // A partial reserve would fill the disk and be mistaken for a complete one on restart.
      await disk.perform([{ type: "remove", file: RESERVE_FILE }]).catch(() => {});
      throw error;
    }
  }
  return { recovery, wal, storageId: storageIdText(storageId), knownStorages };
}

/** Adds the directory to the path in corruption errors. */
function recoverIn<T>(directory: string, recover: () => T): T {
  try {
    return recover();
  } catch (error) {
    if (!(error instanceof WalCorruptError)) throw error;
    const file = error.file === "" ? directory : `${directory}/${error.file}`;
    throw new WalCorruptError({ ...error, file });
  }
}

function fileDamaged(file: string, detail: string): WalCorruptError {
  return new WalCorruptError({ file, offset: 0, firstIndex: 1, lastIndex: 0, detail });
}

/** Returns the first segment's storage ID, if a crash preceded the identity file. */
function firstStorageId(files: ReadonlyMap<string, Uint8Array>): Uint8Array | undefined {
  for (const [name, bytes] of files) {
    if (parseSegmentName(name) === undefined) continue;
    const decoded = decodeSegmentHeader(bytes, [native, castagnoli]);
    if (decoded !== undefined) return decoded.header.storageId;
  }
  return undefined;
}
