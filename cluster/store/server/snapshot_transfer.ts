import type { Clock } from "../../../kit/clock.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { SnapshotChunk, SnapshotStart } from "../core/replication/messages.ts";
import type { Replica } from "../core/replica/replica.ts";
import { chunksOf } from "../core/replica/snapshot.ts";
import type { WriteDelay } from "../core/replication/write_delay.ts";
import type { TransferLink } from "./transfer_links.ts";

/** Options of {@link transferSnapshot}. */
export interface SnapshotTransferOptions {
  readonly clock: Clock;
  readonly link: TransferLink;
  readonly writeDelay: WriteDelay;
  /** Whether clients are writing while nothing waits for this replica. */
  readonly mayThrottle: () => boolean;
  readonly send: (request: SnapshotStart | SnapshotChunk) => Promise<void>;
}

const CHUNK_BYTES = 256 * 1024;
/** A write may have to wait while one chunk is encoded. */
const SMALL_CHUNK_BYTES = 48 * 1024;
/** The pause after a throttled chunk, as a multiple of the time that it took. */
const PAUSE_FACTOR = 2;
const MAX_PAUSE_MS = 20;
/** Beside such a round trip, a write hardly notices the encoding of a chunk, so pacing alone throttles. */
const LONG_ROUND_TRIP_MS = 40;
/** An estimate of the encoding of a chunk, entry or deduplication record, without its strings. */
const OVERHEAD_BYTES = 16;

/**
 * Sends a replica in chunks: one at a time to a nearby peer, and a window of them to a distant one.
 * Writes go on, and reach the follower as appends. It settles only once no chunk is in flight.
 */
export async function transferSnapshot(
  replica: Replica,
  start: SnapshotStart,
  { clock, link, writeDelay, mayThrottle, send }: SnapshotTransferOptions,
): Promise<void> {
  const { to, snapshot } = start;
  const { window } = link;
  // A distant link's queue also delays the writes of other members, which this one cannot time.
  const shouldThrottle = () =>
    mayThrottle() && (!link.isNearby || writeDelay.isExcessive(clock.now()));
  const startMs = clock.now();
  link.ping(shouldThrottle());
  await send(start);
  window.responded(clock.now() - startMs);
  const chunks = chunksOf(
    replica,
    () => shouldThrottle() || link.isDistant ? SMALL_CHUNK_BYTES : CHUNK_BYTES,
  );
  const inFlight = new Set<Promise<unknown>>();
  const errors: unknown[] = [];
  let index = 0;
  let isLast = false;

  const sendNext = () => {
    const part = chunks.next().value;
    const { commitIndex } = replica.log;
    const chunk: SnapshotChunk = {
      type: "chunk",
      to,
      snapshot,
      index: index++,
      commitIndex,
      ...part,
    };
    const sent = window.sent(bytesOf(chunk), clock.now());
    const settled = send(chunk).then(() => window.acknowledged(sent, clock.now()), (error) => {
      errors.push(error);
      window.failed(sent);
    }).finally(() => {
      inFlight.delete(settled);
      link.wake();
    });
    inFlight.add(settled);
    isLast = chunk.isLast;
    return sent;
  };
  const throttleMs = (sinceMs: number) =>
    Math.min(MAX_PAUSE_MS, PAUSE_FACTOR * (clock.now() - sinceMs));
  const sendAndWait = async () => {
    const { sentMs } = sendNext();
    await Promise.all(inFlight);
    if (!isLast && shouldThrottle()) await pause(clock, throttleMs(sentMs));
  };
  const sendPaced = async () => {
    if (errors.length > 0) return;
    const isThrottled = shouldThrottle();
    link.ping(isThrottled);
    const { bytes, sentMs } = sendNext();
    if (!isThrottled) return;
    const pacingMs = window.pace(bytes, sentMs) - clock.now();
    const pauseMs = Math.max(
      pacingMs,
      window.pingMs! < LONG_ROUND_TRIP_MS ? throttleMs(sentMs) : 0,
    );
    if (pauseMs > 0) await pause(clock, pauseMs);
  };

  while (!isLast && errors.length === 0) {
    await (link.isDistant ? link.whenOpen(sendPaced) : sendAndWait());
  }
  await Promise.all(inFlight);
  if (errors.length > 0) throw errors[0];
}

function bytesOf({ entries, clients }: SnapshotChunk): number {
  let bytes = OVERHEAD_BYTES;
  for (const [key, text] of entries) bytes += OVERHEAD_BYTES + key.length + text.length;
  for (const [client, { done }] of clients) {
    for (const [, result] of done) bytes += OVERHEAD_BYTES + client.length + (result?.length ?? 0);
  }
  return bytes;
}
