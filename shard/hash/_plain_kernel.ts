/**
 * The kernel in plain JavaScript, for runtimes that compile no WebAssembly: the same functions on the same memory as
 * `tasks/wasm/kernel.as.txt`, where each is described.
 */
import {
  type KernelFunctions,
  type KernelMemory,
  OUTPUT_HIGH,
  OUTPUT_LOW,
  PAGE_BYTES,
  RESULT,
  STATE,
} from "./_kernel_memory.ts";
import { Word } from "./_word.ts";

const TAIL = STATE + 32;
const LENGTH = STATE + 64;
const HEX = STATE + 192;

const P1 = /* @__PURE__ */ new Word(0x9e3779b1, 0x85ebca87);
const P2 = /* @__PURE__ */ new Word(0xc2b2ae3d, 0x27d4eb4f);
const P3 = /* @__PURE__ */ new Word(0x165667b1, 0x9e3779f9);
const P4 = /* @__PURE__ */ new Word(0x85ebca77, 0xc2b2ae63);
const P5 = /* @__PURE__ */ new Word(0x27d4eb2f, 0x165667c5);
const XORSHIFT = /* @__PURE__ */ new Word(0x2545f491, 0x4f6cdd1d);
const JUMP = /* @__PURE__ */ new Word(0x27bb2ee6, 0x87b0b0fd);
const ZERO = /* @__PURE__ */ new Word();
const ONE = /* @__PURE__ */ new Word(0, 1);
/** Each lane's rotation in the final merge. */
const ROTATIONS = [1, 7, 12, 18];

/** xorshift64*. */
function mix(word: Word): Word {
  const x = word.fold(12);
  return x.xor(new Word(x.high << 25 | x.low >>> 7, x.low << 25)).fold(27).times(XORSHIFT);
}

/** The XXH64 round, which mixes a word into a lane. */
function round(lane: Word, word: Word): Word {
  return lane.plus(word.times(P2)).rotate(31).times(P1);
}

export class PlainKernel implements KernelFunctions, KernelMemory {
  buffer: ArrayBuffer = new ArrayBuffer(0);
  #bytes!: Uint8Array;
  #words!: Uint32Array;

  constructor() {
    this.grow(2);
  }

  grow(pages: number): void {
    const before = new Uint8Array(this.buffer);
    this.buffer = new ArrayBuffer(before.length + pages * PAGE_BYTES);
    this.#words = new Uint32Array(this.buffer);
    this.#bytes = new Uint8Array(this.buffer);
    this.#bytes.set(before);
  }

  hashAscii(_text: string): number {
    return -1;
  }

  hash(length: number): number {
    return this.#storeResult(this.#xxh64(0, length));
  }

  reset(): void {
    [P1.plus(P2), P2, ZERO, new Word(~P1.high, -P1.low)]
      .forEach((lane, i) => this.#store(STATE + 8 * i, lane));
    this.#length = 0;
  }

  update(length: number): void {
    for (let i = 0; i < length; i++) this.#feed(this.#bytes[i]!);
  }

  digest(): number {
    return this.#storeResult(this.#finish(this.#start(), TAIL));
  }

  tokens(from: number, count: number): void {
    let start = this.#start(); // The lanes change only every 32 bytes.
    for (let i = 0; i < count; i++) {
      if (this.#feed(from + i)) start = this.#start();
      const { high, low } = this.#finish(start, TAIL);
      this.#words[OUTPUT_HIGH / 4 + i] = high;
      this.#words[OUTPUT_LOW / 4 + i] = low;
    }
  }

  rank(
    high: number,
    low: number,
    hashes: number,
    nodes: number,
    count: number,
    best: number,
  ): void {
    const words = this.#words;
    const numbers = best / 4 + 2 * count;
    const found: Word[] = []; // Replaces the scores in memory, which no caller reads.
    for (let i = 0; i < nodes; i++) {
      const score = mix(this.#load(hashes + 8 * i).xor({ high, low }));
      let at = found.length;
      if (at === count && !score.below(found[--at]!)) continue;
      for (; at > 0 && score.below(found[at - 1]!); at--) {
        found[at] = found[at - 1]!;
        words[numbers + at] = words[numbers + at - 1]!;
      }
      found[at] = score;
      words[numbers + at] = i;
    }
  }

  scores(high: number, low: number, hashes: number, nodes: number, out: number): void {
    for (let i = 0; i < 8 * nodes; i += 8) {
      this.#store(out + i, mix(this.#load(hashes + i).xor({ high, low })));
    }
  }

  probe(
    h1High: number,
    h1Low: number,
    h2High: number,
    h2Low: number,
    tokens: number,
    count: number,
    buckets: number,
    shift: number,
  ): number {
    const step = new Word(h2High, h2Low);
    let at = new Word(h1High, h1Low);
    let shortest = new Word(-1, -1);
    let winner = 0;
    for (let k = 0; k < 21; k++) {
      let token = this.#words[buckets / 4 + (at.high >>> shift - 32)]!;
      while (token < count && this.#load(tokens + 8 * token).below(at)) token++;
      // On a tie, the lower token wins.
      for (const node of [(token === 0 ? count : token) - 1, token === count ? 0 : token]) {
        const length = distance(at, this.#load(tokens + 8 * node));
        if (length.below(shortest)) [shortest, winner] = [length, node];
      }
      at = at.plus(step);
    }
    return winner;
  }

  multiprobe(
    high: number,
    low: number,
    tokens: number,
    count: number,
    buckets: number,
    shift: number,
  ): number {
    const h1 = this.#hashDigits(high, low);
    const h2 = this.#hashDigits(h1.high, h1.low);
    return this.probe(h1.high, h1.low, h2.high, h2.low, tokens, count, buckets, shift);
  }

  jump(high: number, low: number, buckets: number): number {
    let key = new Word(high, low);
    let bucket = 0;
    for (let next = 0; next < buckets;) {
      bucket = next;
      key = key.times(JUMP).plus(ONE);
      next = Math.floor((bucket + 1) * (0x8000_0000 / ((key.high >>> 1) + 1)));
    }
    return bucket;
  }

  derive(high: number, low: number): number {
    return this.#storeResult(mix(new Word(high, low)));
  }

  get #length(): number {
    return this.#words[LENGTH / 4]! + this.#words[LENGTH / 4 + 1]! * 0x1_0000_0000;
  }

  set #length(length: number) {
    this.#store(LENGTH, new Word(length / 0x1_0000_0000, length));
  }

  #load(at: number): Word {
    return new Word(this.#words[at / 4 + 1], this.#words[at / 4]);
  }

  #store(at: number, { high, low }: Word): void {
    this.#words[at / 4] = low;
    this.#words[at / 4 + 1] = high;
  }

  #storeResult(result: Word): number {
    this.#store(RESULT, result);
    return result.high;
  }

  /** XXH64 of the lowercase hexadecimal digits of a word. */
  #hashDigits(high: number, low: number): Word {
    const digits = (BigInt(high >>> 0) << 32n | BigInt(low >>> 0)).toString(16);
    for (let i = 0; i < digits.length; i++) this.#bytes[HEX + i] = digits.charCodeAt(i);
    return this.#xxh64(HEX, digits.length);
  }

  /** XXH64 of bytes that begin at a multiple of 8. */
  #xxh64(from: number, length: number): Word {
    if (length >= 32) this.reset();
    const end = from + length - length % 32;
    for (let at = from; at < end; at += 32) this.#consume(at);
    this.#length = length;
    return this.#finish(this.#start(), end);
  }

  /** Feeds a byte to the stream, and returns whether it completed a 32-byte stripe. */
  #feed(byte: number): boolean {
    const length = this.#length;
    this.#bytes[TAIL + length % 32] = byte;
    this.#length = length + 1;
    if (length % 32 < 31) return false;
    this.#consume(TAIL);
    return true;
  }

  /** Mixes a 32-byte stripe into the lanes. */
  #consume(at: number): void {
    for (let i = 0; i < 32; i += 8) {
      this.#store(STATE + i, round(this.#load(STATE + i), this.#load(at + i)));
    }
  }

  /** The initial hash state: the merged lanes, if enough bytes filled them. */
  #start(): Word {
    if (this.#length < 32) return P5;
    const lanes = [0, 8, 16, 24].map((lane) => this.#load(STATE + lane));
    const sum = lanes.reduce((sum, lane, i) => sum.plus(lane.rotate(ROTATIONS[i]!)), ZERO);
    return lanes.reduce((hash, lane) => hash.xor(round(ZERO, lane)).times(P1).plus(P4), sum);
  }

  /** Mixes in the length and the tail of under 32 bytes, then applies the avalanche. */
  #finish(start: Word, from: number): Word {
    const end = from + this.#length % 32;
    let hash = start.plus(this.#load(LENGTH));
    let at = from;
    for (; at + 8 <= end; at += 8) {
      hash = hash.xor(round(ZERO, this.#load(at))).rotate(27).times(P1).plus(P4);
    }
    if (at + 4 <= end) {
      hash = hash.xor(new Word(0, this.#words[at / 4]).times(P1)).rotate(23).times(P2).plus(P3);
      at += 4;
    }
    for (; at < end; at++) {
      hash = hash.xor(new Word(0, this.#bytes[at]).times(P5)).rotate(11).times(P1);
    }
    return hash.fold(33).times(P2).fold(29).times(P3).fold(32);
  }
}

/** The absolute difference of two positions, without wrapping around the ring. */
function distance(a: Word, b: Word): Word {
  return a.below(b) ? distance(b, a) : new Word(~b.high, ~b.low).plus(ONE).plus(a);
}
