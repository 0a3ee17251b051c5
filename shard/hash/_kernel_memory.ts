/** The interface and memory layout shared by the WebAssembly and JavaScript kernels. */

/** The functions of a kernel; 64-bit arguments are passed as high and low word. */
export interface KernelFunctions {
  /**
   * High word of a string's XXH64, or −1 if it is non-ASCII or too long, or string builtins are
   * missing.
   */
  hashAscii(text: string): number;
  hash(length: number): number;
  reset(): void;
  update(length: number): void;
  digest(): number;
  tokens(from: number, count: number): void;
  rank(
    high: number,
    low: number,
    hashes: number,
    nodes: number,
    count: number,
    best: number,
  ): void;
  scores(high: number, low: number, hashes: number, nodes: number, out: number): void;
  probe(
    h1High: number,
    h1Low: number,
    h2High: number,
    h2Low: number,
    tokens: number,
    count: number,
    buckets: number,
    shift: number,
  ): number;
  multiprobe(
    high: number,
    low: number,
    tokens: number,
    count: number,
    buckets: number,
    shift: number,
  ): number;
  jump(high: number, low: number, buckets: number): number;
  derive(high: number, low: number): number;
}

/** A kernel's memory. Growing it replaces `buffer`. */
export interface KernelMemory {
  readonly buffer: ArrayBufferLike;
  grow(pages: number): void;
}

/** Size of the input region at address 0. */
export const INPUT_BYTES = 32_768;
/** Low and high word of the last result. */
export const RESULT = 32_768;
/** The running stream: four lanes, a tail, a length. */
export const STATE = 32_832;
/** Bytes of a running stream. */
export const STATE_BYTES = 72;
/** High words of tokens. */
export const OUTPUT_HIGH = 36_864;
/** Low words of tokens. */
export const OUTPUT_LOW = 49_152;
/** Maximum tokens per `tokens()` call. */
export const TOKENS_PER_CALL = 3_072;
/** Start address of the resident region. */
export const RESIDENT = 65_536;
/** The increment by which memory grows. */
export const PAGE_BYTES = 65_536;
