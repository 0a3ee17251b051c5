import type { MissingRange } from "./delta.ts";
import { streamDeltas } from "./delta.ts";
import type { Block, DigestEntry, StreamMessage } from "../messages.ts";
import { type Parts, prefixOf } from "../parts.ts";
import { MAX_DIGEST_ENTRIES } from "../wire/body.ts";
import { deltaLength, digestLength } from "../wire/lengths.ts";

/** Target size of one stream message. */
const CHUNK_BYTES = 256 * 1024;
/**
 * Maximum delta bytes per request or reply, which is applied entirely or not at all. A 4 Mbit/s
 * link carries this within the default `streamTimeoutMs`; the remainder is requested immediately.
 */
const STREAM_BYTES = 4 << 20;

/** Builds a join or sync request: a full digest and, for a join, the local state. */
export function requestOf(
  parts: Parts,
  type: "join" | "sync",
  exchange: number,
): readonly StreamMessage[] {
  const { self: { record }, pager, label } = parts;
  const prefix = prefixOf(parts, exchange);
  const digests = chunked(pager.whole());
  // A sync only pulls. The peer can find its own missing entries from the digest.
  const deltas = type === "join" ? deltasOf(parts, [{ record, from: 0, unknown: true }]) : [];
  const chunks: { digest: readonly DigestEntry[]; delta: readonly Block[] }[] = digests.map(
    (digest) => ({ digest, delta: [] }),
  );
  for (const delta of deltas) {
    const before = chunks.at(-1);
    const fits = before !== undefined && before.delta.length === 0 &&
      digestLength(before.digest) + deltaLength(delta) <= CHUNK_BYTES;
    if (fits) before.delta = delta;
    else chunks.push({ digest: [], delta });
  }
  return chunks.map((chunk, i) => ({
    type,
    ...prefix,
    label,
    last: i === chunks.length - 1,
    ...chunk,
  }));
}

/** Builds the reply to a join or sync from the entries that the peer is missing. */
export function replyOf(
  parts: Parts,
  missingRanges: readonly MissingRange[],
  exchange: number,
): readonly StreamMessage[] {
  return sequence(parts, deltasOf(parts, missingRanges), { type: "joinReply", exchange });
}

/** A leave message. */
export interface LeaveRequest {
  readonly messages: readonly StreamMessage[];
  /** The version that a `leaveAck` proves. Release 0.9.0 also acknowledges a delta that is incomplete, or that it drops for a gap. */
  readonly provenVersion: number;
}

/**
 * Builds a leave message. It has a small local state whole, and of a large one the end.
 *
 * @param known The version that the peer is known to have.
 */
export function leaveOf(parts: Parts, exchange: number, known?: number): LeaveRequest {
  const { record, confirmed } = parts.self;
  const fits = (version: number): boolean =>
    record.backlogBytes(version, CHUNK_BYTES) < CHUNK_BYTES;
  const from = known ?? [0, confirmed].find(fits) ?? record.version - 1;
  const deltas = deltasOf(parts, [{ record, from, unknown: true }]);
  const through = deltas.at(-1)?.at(-1)?.entries.at(-1)?.version ?? from;
  return {
    messages: sequence(parts, deltas, { type: "leave", exchange }),
    provenVersion: from > (known ?? 0) ? 0 : through,
  };
}

function sequence(
  parts: Parts,
  deltas: readonly (readonly Block[])[],
  { type, exchange }: { type: "joinReply" | "leave"; exchange: number },
): readonly StreamMessage[] {
  const prefix = prefixOf(parts, exchange);
  const { label } = parts;
  const all = deltas.length === 0 ? [[]] : deltas;
  return all.map((delta, i) => ({ type, ...prefix, label, last: i === all.length - 1, delta }));
}

function deltasOf({ self, settings }: Parts, missingRanges: readonly MissingRange[]): ReturnType<
  typeof streamDeltas
> {
  return streamDeltas(missingRanges, {
    self: self.record,
    chunkBytes: CHUNK_BYTES,
    // Assume that the peer has the same limit. Headers and lengths take less than the other half.
    totalBytes: Math.min(STREAM_BYTES, Math.floor(settings.maxStreamBytes / 2)),
  });
}

function chunked(digest: readonly DigestEntry[]): readonly (readonly DigestEntry[])[] {
  // An entry has at most 281 bytes.
  const max = Math.min(MAX_DIGEST_ENTRIES, Math.floor(CHUNK_BYTES / 281));
  const chunks: (readonly DigestEntry[])[] = [];
  for (let at = 0; at < digest.length; at += max) chunks.push(digest.slice(at, at + max));
  return chunks;
}
