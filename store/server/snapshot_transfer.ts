import type { Clock } from "../../kit/clock.ts";
import { pause } from "../../kit/pause.ts";
import type { SnapshotChunk, SnapshotStart } from "../core/messages.ts";
import type { Replica } from "../core/replica.ts";
import { chunksOf } from "../core/snapshot.ts";

/** Options of {@link transferSnapshot}. */
export interface SnapshotTransferOptions {
  readonly clock: Clock;
  /** Whether clients are writing while nothing waits for this replica. */
  readonly shouldThrottle: () => boolean;
  readonly send: (request: SnapshotStart | SnapshotChunk) => Promise<void>;
}

const CHUNK_BYTES = 256 * 1024;
/** A write may have to wait while one chunk is encoded. */
const THROTTLED_CHUNK_BYTES = 48 * 1024;
/** The pause after a throttled chunk, as a multiple of the time that it took. */
const PAUSE_FACTOR = 2;
const MAX_PAUSE_MS = 20;

/** Sends a replica in chunks. Writes go on, and reach the follower as appends. */
export async function transferSnapshot(
  replica: Replica,
  start: SnapshotStart,
  { clock, shouldThrottle, send }: SnapshotTransferOptions,
): Promise<void> {
  const { to, snapshot } = start;
  await send(start);
  let index = 0;
  for (
    const chunk of chunksOf(replica, () => shouldThrottle() ? THROTTLED_CHUNK_BYTES : CHUNK_BYTES)
  ) {
    const sentMs = clock.now();
    await send({
      type: "chunk",
      to,
      snapshot,
      index: index++,
      commitIndex: replica.log.commitIndex,
      ...chunk,
    });
    if (chunk.isLast || !shouldThrottle()) continue;
    const pauseMs = Math.min(MAX_PAUSE_MS, PAUSE_FACTOR * (clock.now() - sentMs));
    await pause(clock, pauseMs);
  }
}
