import { encodeHex } from "@std/encoding";
import { ForeignStorageError } from "../../storage_error.ts";

/** The immutable identity of a log directory. */
export interface StorageIdentity {
  /** The directory's format version. */
  readonly version: number;
  /** The cluster's name. */
  readonly cluster: string;
  /** The owning member. No other may use the log, since it contains this member's votes. */
  readonly nodeId: string;
  /** 32 hexadecimal digits that salt every checksum. */
  readonly storageId: string;
}

export const IDENTITY_FILE = "identity.json";

/** The current format version. */
export const IDENTITY_VERSION = 1;

/** Encodes the identity file. */
export function encodeIdentity(identity: StorageIdentity): Uint8Array {
  return new TextEncoder().encode(`${JSON.stringify(identity, undefined, 2)}\n`);
}

/** Decodes the identity file. @returns `undefined` if it is corrupt. */
export function decodeIdentity(bytes: Uint8Array): StorageIdentity | undefined {
  try {
    const { version, cluster, nodeId, storageId } = JSON.parse(new TextDecoder().decode(bytes));
    const isValid = Number.isSafeInteger(version) && typeof cluster === "string" &&
      typeof nodeId === "string" && /^[0-9a-f]{32}$/.test(storageId);
    return isValid ? { version, cluster, nodeId, storageId } : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Verifies that a directory belongs to this node.
 *
 * @throws {ForeignStorageError} When the version, cluster or node ID differs.
 */
export function checkIdentity(
  directory: string,
  found: StorageIdentity,
  wanted: { readonly cluster: string; readonly nodeId: string },
): void {
  if (found.version !== IDENTITY_VERSION) {
    throw new ForeignStorageError(directory, "version", {
      found: `${found.version}`,
      wanted: `${IDENTITY_VERSION}`,
    });
  }
  for (const field of ["cluster", "nodeId"] as const) {
    if (found[field] !== wanted[field]) {
      throw new ForeignStorageError(directory, field, {
        found: found[field],
        wanted: wanted[field],
      });
    }
  }
}

/** Decodes a hexadecimal storage ID. */
export function storageIdBytes(storageId: string): Uint8Array {
  return Uint8Array.from({ length: 16 }, (_, i) => parseInt(storageId.slice(2 * i, 2 * i + 2), 16));
}

/** Encodes a storage ID as hexadecimal. */
export function storageIdText(bytes: Uint8Array): string {
  return encodeHex(new Uint8Array(bytes)); // copied, because `encodeHex` would detach a Buffer
}
