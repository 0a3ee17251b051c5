/** The fuzz targets, shared by the test suite and `tasks/fuzz.ts`. */
import { PhiEstimator } from "../../phi.ts";
import { parseAddress } from "../../swim/members/address.ts";
import { TAG } from "./_harness.ts";
import {
  must,
  packets,
  plausible,
  plausibleStreams,
  repaired,
  repairedStream,
  streamFrames,
  streams,
} from "./_harness_fuzz_inputs.ts";
import { feedCore, pack, relay, reorder } from "./_harness_fuzz_worlds.ts";
import { decodePacket, decodeStream, decodeStreamMessage, encodeFrame } from "../wire/codec.ts";
import { DecodeError } from "../wire/decode_error.ts";
import { StreamReader } from "../wire/stream_reader.ts";

/** A fuzz target, as `tasks/fuzz.ts` expects it. */
export interface FuzzTarget {
  readonly name: string;
  /** Valid inputs to start from. */
  readonly seeds: readonly Uint8Array[];
  /**
   * Relative cost of one input. The test suite runs fewer inputs of costly targets; the long run
   * does not.
   */
  readonly weight: number;
  /** Returns whether the bytes were accepted. Throws on an invariant violation. */
  run(bytes: Uint8Array, random: () => number): boolean;
}

function accepted(decode: () => void): boolean {
  try {
    decode();
    return true;
  } catch (error) {
    if (error instanceof DecodeError && error.offset >= 0 && error.message !== "") return false;
    throw error;
  }
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

/** A decoded message encodes to the same bytes. */
function canonical(
  frame: Uint8Array,
  decode: typeof decodePacket | typeof decodeStreamMessage,
): boolean {
  return accepted(() => {
    must(equal(frame, encodeFrame(decode(frame, TAG), TAG)), "it encodes to other bytes");
  });
}

/** Compares the address parser with `URL`. */
function address(bytes: Uint8Array): boolean {
  const characters = "0123456789.:[]abcdef%x/@-";
  const text = [...bytes].map((byte) => characters[byte % characters.length]).join("");
  const tries = [text, `10.0.0.${bytes[0] ?? 0}:${(bytes[1] ?? 0) * 300}`, `[${text}]:80`];
  let found = false;
  for (const one of tries) {
    const parsed = parseAddress(one);
    if (parsed === undefined) continue;
    found = true;
    const url = new URL(`http://${one}`);
    must(Number(url.port || 80) === parsed.port, `the port of ${one}`);
    must(url.username === "" && url.pathname === "/", `${one} is more than an address`);
    must(/^[\d.]+$|^\[[\da-f:]+\]$/.test(url.hostname), `the host of ${one}`);
  }
  return found;
}

/** Compares the failure detector with a naive reference. */
function detect(bytes: Uint8Array): boolean {
  const peer = new PhiEstimator({ priorMs: 1000, windowSize: 5, maxGapMs: 10_000 }, 0);
  const gaps: number[] = [];
  let last = 0;
  let suspected = false;
  for (let i = 0; i + 1 < bytes.length; i += 2) {
    const now = bytes[i]! * 100 * (bytes[i + 1]! % 7 === 0 ? 1e6 : 1) - 500;
    if (bytes[i + 1]! % 3 > 0) {
      peer.heard(now);
      gaps.push(Math.min(10_000, Math.max(0, now - last)));
      if (gaps.length > 5) gaps.shift();
      last = Math.max(last, now);
    }
    const sum = gaps.reduce((total, gap) => total + gap, 5000);
    const mean = Math.max(250, sum / (gaps.length + 5));
    const expected = Math.max(0, now - last) / mean;
    const score = peer.suspicion(now);
    must(Number.isFinite(score) && score >= 0, "the score is invalid");
    must(Math.abs(score - expected) <= 1e-6 * Math.max(1, expected), "the score differs");
    suspected ||= peer.exceeds(20, now);
  }
  return suspected;
}

/** Checks that the stream reader is independent of chunking. */
function readStream(input: Uint8Array, random: () => number): boolean {
  const bytes = repairedStream(input, random);
  const read = (cuts: boolean): Uint8Array | string => {
    const reader = new StreamReader({ maxStreamBytes: 1 << 16 });
    try {
      for (let at = 0; at < bytes.length;) {
        const end = cuts
          ? Math.min(bytes.length, at + 1 + Math.floor(random() * 40))
          : bytes.length;
        if (reader.push(bytes.subarray(at, end))) return reader.bytes;
        at = end;
      }
      return "incomplete";
    } catch (error) {
      if (error instanceof RangeError) return "limit";
      throw error;
    }
  };
  const open = (part: Uint8Array | string): string => {
    if (typeof part === "string") return part;
    try {
      return JSON.stringify(decodeStream(part, TAG));
    } catch (error) {
      // The refusal reason may depend on how many bytes arrived.
      if (error instanceof DecodeError) return "refused";
      throw error;
    }
  };
  const [whole, cut] = [read(false), read(true)];
  must(open(whole) === open(cut), "the message depends on chunk boundaries");
  if (typeof whole !== "string") return open(whole) !== "refused";
  must(open(bytes) === "refused", `the reader returned ${whole} for a decodable stream`);
  return false;
}

const anything: readonly Uint8Array[] = [Uint8Array.of(1, 2, 3, 4), ...packets.slice(0, 8)];

/** Every target. */
export const fuzzTargets: readonly FuzzTarget[] = [
  {
    name: "scuttlebutt decode packet",
    seeds: packets,
    weight: 1,
    run: (bytes, random) => accepted(() => decodePacket(repaired(bytes, random), TAG)),
  },
  {
    name: "scuttlebutt decode stream",
    seeds: streamFrames,
    weight: 1,
    run: (bytes, random) => accepted(() => decodeStreamMessage(repaired(bytes, random), TAG)),
  },
  {
    name: "scuttlebutt canonical packet",
    seeds: packets,
    weight: 1,
    run: (bytes, random) => canonical(repaired(bytes, random), decodePacket),
  },
  {
    name: "scuttlebutt canonical stream",
    seeds: streamFrames,
    weight: 1,
    run: (bytes, random) => canonical(repaired(bytes, random), decodeStreamMessage),
  },
  { name: "scuttlebutt core", seeds: [...plausible, ...packets], weight: 20, run: feedCore },
  { name: "scuttlebutt relay", seeds: anything, weight: 100, run: relay },
  { name: "scuttlebutt pack", seeds: anything, weight: 20, run: pack },
  {
    name: "scuttlebutt address",
    seeds: [Uint8Array.of(1, 0, 10, 0, 10, 0, 10, 1, 11, 8, 0), ...anything],
    weight: 1,
    run: address,
  },
  {
    name: "scuttlebutt detector",
    seeds: [Uint8Array.of(5, 1, 10, 1, 15, 1, 20, 2, 250, 0), ...anything],
    weight: 1,
    run: detect,
  },
  {
    name: "scuttlebutt stream",
    seeds: [...streams, ...plausibleStreams],
    weight: 2,
    run: readStream,
  },
  { name: "scuttlebutt reorder", seeds: anything, weight: 500, run: reorder },
];
