import type { SnapshotSource } from "../log_store.ts";
import { SnapshotCorruptError } from "../storage_error.ts";

/** Opens a snapshot, and reports each error of the store, which a transfer mixes with the network's. */
export async function watchedRead(
  open: () => Promise<SnapshotSource>,
  onError: (error: unknown) => void,
): Promise<SnapshotSource> {
  const fail = (error: unknown): never => {
    onError(error);
    throw error;
  };
  const source = await open().catch(fail);
  return {
    meta: source.meta,
    digest: source.digest,
    async *[Symbol.asyncIterator]() {
      try {
        yield* source;
      } catch (error) {
        fail(error);
      }
    },
    close: () => source.close(),
  };
}

/** Opens a snapshot. That changes no state, so it is retried after `backOff` unless the snapshot is lost. */
export async function retriedRead(
  open: () => Promise<SnapshotSource>,
  signal: AbortSignal,
  backOff: (error: unknown, count: number) => Promise<void>,
): Promise<SnapshotSource> {
  for (let count = 0;; count++) {
    try {
      return await open();
    } catch (error) {
      const isLost = error instanceof SnapshotCorruptError || error instanceof RangeError;
      if (isLost || signal.aborted) throw error;
      await backOff(error, count);
    }
  }
}
