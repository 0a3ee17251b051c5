import type { SnapshotMeta } from "../../core/entry.ts";
import type { SnapshotOrigin } from "../../log_store.ts";

/**
 * Validates that a snapshot ID is safe in a file name.
 *
 * @throws {RangeError} When it is not 1 to 64 lower-case letters, digits and `-`.
 */
export function checkSnapshotId(id: string): void {
  if (/^[a-z0-9-]{1,64}$/.test(id)) return;
  throw new RangeError(
    `Cannot name a snapshot as its id must be 1 to 64 of a-z, 0-9 and -: current value is ${
      JSON.stringify(id)
    }`,
  );
}

/** Orders snapshots: newest first. */
export function compareNewestFirst(a: SnapshotMeta, b: SnapshotMeta): number {
  return b.index - a.index || b.term - a.term || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);
}

/** Returns the key that must match to resume a transfer, since the bytes vary by sender. */
export function originKey(meta: SnapshotMeta, origin: SnapshotOrigin): string {
  return JSON.stringify([origin.leader, origin.term, meta.id, meta.index, meta.term]);
}
