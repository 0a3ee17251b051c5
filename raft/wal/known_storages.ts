import type { KnownStorage } from "../log_store.ts";

/** Stores the other members' storage IDs. */
export const KNOWN_STORAGES_FILE = "members.json";

const VERSION = 1;

export function encodeKnownStorages(storages: readonly KnownStorage[]): Uint8Array {
  return new TextEncoder().encode(
    `${JSON.stringify({ version: VERSION, members: storages }, undefined, 2)}\n`,
  );
}

/**
 * Returns `undefined` if the file is corrupt or has another version.
 *
 * @returns `undefined` when it is damaged, or of another version.
 */
export function decodeKnownStorages(bytes: Uint8Array): readonly KnownStorage[] | undefined {
  try {
    const { version, members } = JSON.parse(new TextDecoder().decode(bytes));
    if (version !== VERSION || !Array.isArray(members)) return undefined;
    const isValid = members.every(({ id, storageId, since, address = "" }) =>
      typeof id === "string" && typeof storageId === "string" && Number.isSafeInteger(since) &&
      typeof address === "string"
    );
    if (!isValid) return undefined;
    return members.map(({ id, storageId, since, address }) => ({
      id,
      storageId,
      since,
      ...(address && { address }),
    }));
  } catch {
    return undefined;
  }
}
