import type { SnapshotSource } from "../log_store.ts";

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
