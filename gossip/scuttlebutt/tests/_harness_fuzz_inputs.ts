/** Fuzz inputs: valid seed messages, and mutations repaired enough to pass the checksum. */
import * as fc from "fast-check";
import { block, entry, LABEL, source, TAG } from "./_harness.ts";
import { packetArbitrary, streamArbitrary } from "./_harness_arbitraries.ts";
import type { Packet, Prefix, StreamMessage } from "../messages.ts";
import { encodeFrame, encodeStream } from "../wire/codec.ts";
import { writeHeader } from "../wire/frame.ts";
import { HEADER_BYTES } from "../wire/lengths.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

const samples = await fc.sample(streamArbitrary, { seed: 5, numRuns: 20 });
const packetSamples = await fc.sample(packetArbitrary, { seed: 4, numRuns: 40 });

/** Packets of any content. */
export const packets: readonly Uint8Array[] = packetSamples.map((packet) =>
  encodeFrame(packet, TAG)
);
/** Requests and replies of any content. */
export const streams: readonly Uint8Array[] = samples.map((messages) =>
  encodeStream(messages, TAG)
);
/** The frames of those streams. */
export const streamFrames: readonly Uint8Array[] = samples.flat()
  .map((message) => encodeFrame(message, TAG));

/** Messages that a core is likely to apply: few names, valid addresses and small numbers. */
const plausibleMessages = packets.map(
  (_, i): { readonly packet: Packet; readonly stream: StreamMessage } => {
    const random = seeded(i + 1);
    const below = (limit: number): number => Math.floor(random() * limit);
    const ids = ["a", "b", "c", "d", "e"].filter(() => random() < 0.5);
    const digest = ids.map((id) => {
      const want = random() < 0.2;
      const heartbeat = want ? 0 : below(9);
      const version = want ? 0 : below(6);
      const left = random() < 0.1;
      return { id, generation: 1 + below(6), heartbeat, version, left, down: random() < 0.1, want };
    });
    const delta = ids.map((id) => {
      const from = below(3);
      const keys = ["k", "l", "_internal:left", "_internal:compact", "_internal:state", "m"];
      const entries = keys.filter(() => random() < 0.4).map((key, at) =>
        entry(key, random() < 0.2 ? undefined : `${below(4)}`, from + 1 + 2 * at)
      );
      const more = random() < 0.1;
      return block(id, entries, { from, more, generation: 1 + below(6), heartbeat: below(9) });
    });
    const begin: Prefix = {
      source: source(i % 7 === 0 ? "a" : "z"),
      known: ids.length,
      exchange: i,
    };
    const packet: Packet = i % 4 === 0
      ? { type: "syn", ...begin, digest }
      : i % 4 === 1
      ? { type: "synAck", ...begin, digest, delta }
      : i % 4 === 2
      ? { type: "ack", ...begin, wants: digest, delta }
      : { type: "fin", ...begin, delta };
    const last = { label: LABEL, last: true };
    const stream: StreamMessage = i % 5 < 2
      ? { type: i % 5 === 0 ? "join" : "sync", ...begin, ...last, digest, delta }
      : i % 5 < 4
      ? { type: i % 5 === 2 ? "joinReply" : "leave", ...begin, ...last, delta }
      : { type: "leaveAck", ...begin };
    return { packet, stream };
  },
);

/** Packets that a core is likely to apply. */
export const plausible: readonly Uint8Array[] = plausibleMessages.map(({ packet }) =>
  encodeFrame(packet, TAG)
);
/** Requests and replies that a core is likely to apply. */
export const plausibleStreams: readonly Uint8Array[] = plausibleMessages.map(({ stream }) =>
  encodeStream([stream], TAG)
);

/** Repairs the checksum nine times in ten, because it would reject most mutations. */
export function repaired(bytes: Uint8Array, random: () => number): Uint8Array {
  if (bytes.length < HEADER_BYTES || random() < 0.1) return bytes;
  const frame = bytes.slice();
  writeHeader(frame, frame[3]!, TAG);
  return frame;
}

/** Repairs each frame of a stream. Wrong lengths are kept if enough bytes follow them. */
export function repairedStream(bytes: Uint8Array, random: () => number): Uint8Array {
  if (random() < 0.1) return bytes;
  const stream = bytes.slice();
  for (let at = 0; at < stream.length;) {
    let length = 0;
    for (let shift = 0; at < stream.length; shift += 7) {
      const byte = stream[at++]!;
      length += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) break;
    }
    // The last frame extends to the end of the input, absorbing insertions and deletions.
    const end = Math.min(stream.length, at + length);
    if (end - at < HEADER_BYTES) break;
    const frame = stream.subarray(at, end);
    writeHeader(frame, frame[3]!, TAG);
    at = end;
  }
  return stream;
}

/** Throws on an invariant violation. */
export function must(holds: boolean, what: string): asserts holds {
  if (!holds) throw new Error(what);
}

/** Derives a simulation seed from arbitrary bytes. */
export function seedOf(bytes: Uint8Array, random: () => number): number {
  let seed = Math.floor(random() * 2 ** 31);
  for (const byte of bytes.subarray(0, 16)) seed = (Math.imul(seed, 31) + byte) >>> 0;
  return seed;
}
