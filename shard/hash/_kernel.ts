/**
 * 64-bit arithmetic in a small WebAssembly instance (source: `tasks/wasm/kernel.as.txt`). On short
 * keys BigInt is ten times slower, and pairs of 32-bit words three times. The latter are the
 * fallback where WebAssembly cannot be compiled.
 *
 * All placements share one lazily created instance. This is safe because calls are synchronous,
 * never call back, and initialize the scratch memory that they read. Only the resident region
 * persists between calls, as a cache of one placement's node hashes.
 */
import { KERNEL_HEX } from "./_kernel_bytes.ts";
import {
  INPUT_BYTES,
  type KernelFunctions,
  type KernelMemory,
  OUTPUT_HIGH,
  OUTPUT_LOW,
  PAGE_BYTES,
  RESIDENT,
  RESULT,
  STATE,
  STATE_BYTES,
} from "./_kernel_memory.ts";
import { PlainKernel } from "./_plain_kernel.ts";

export { RESIDENT, STATE_BYTES, TOKENS_PER_CALL } from "./_kernel_memory.ts";

/** A kernel's functions and memory. */
interface Started {
  readonly run: KernelFunctions;
  readonly memory: KernelMemory;
}

/** Uses WebAssembly, or JavaScript if it is missing or disallowed, as in edge runtimes. */
function start(): Started {
  try {
    const memory = new WebAssembly.Memory({ initial: 2 });
    return { run: instantiate(memory), memory };
  } catch {
    const plain = new PlainKernel();
    return { run: plain, memory: plain };
  }
}

/** Instantiates the module with the WebAssembly string builtins where the runtime has them. */
function instantiate(memory: WebAssembly.Memory): KernelFunctions {
  const bytes = Uint8Array.from(KERNEL_HEX.match(/../g)!, (digits) => parseInt(digits, 16));
  const compile = WebAssembly.Module as new (
    bytes: Uint8Array<ArrayBuffer>,
    options: { readonly builtins: string[] },
  ) => WebAssembly.Module;
  // Without builtins, report every string as too long for hashAscii.
  const strings = { length: () => 0x7fff_ffff, intoCharCodeArray: () => 0 };
  return new WebAssembly.Instance(new compile(bytes, { builtins: ["js-string"] }), {
    env: { memory },
    "wasm:js-string": strings,
  }).exports as unknown as KernelFunctions;
}

export class Kernel {
  /** The instance's exported functions. */
  readonly run: KernelFunctions;
  /** Low and high word of the last result. */
  words!: Uint32Array;
  /** The whole memory as words. */
  memory!: Uint32Array;
  #bytes!: Uint8Array;
  #resident: Uint32Array | undefined;
  /**
   * Returns the high word of a string's XXH64 over UTF-8. The low word is in `words[0]`.
   *
   * A closure rather than a method lets V8 call the instance directly, which saves up to 14 of 67
   * ns on V8 15.
   */
  readonly hashText: (text: string) => number;
  readonly #pages: KernelMemory;
  readonly #encoder = new TextEncoder();

  constructor() {
    const { run, memory } = start();
    this.run = run;
    this.#pages = memory;
    const { hashAscii } = this.run;
    const hashAny = (text: string) => this.#hashAny(text);
    this.hashText = hashAscii("") === -1 ? hashAny : (text) => {
      const high = hashAscii(text);
      return high === -1 ? hashAny(text) : high >>> 0;
    };
    this.#view();
  }

  /** Recreates the views. Growing the memory replaces its buffer. */
  #view(): void {
    const { buffer } = this.#pages;
    this.#bytes = new Uint8Array(buffer);
    this.words = new Uint32Array(buffer, RESULT, 2);
    this.memory = new Uint32Array(buffer);
  }

  /**
   * The slow path, which encodes in JavaScript: for non-ASCII strings and runtimes without
   * builtins.
   */
  #hashAny(text: string): number {
    if (text.length * 3 > INPUT_BYTES) return this.hashBytes(this.#encoder.encode(text));
    return this.run.hash(this.#encode(text)) >>> 0;
  }

  /** Combines a high word with the low word in `words[0]`. */
  join(high: number): bigint {
    return BigInt(high) << 32n | BigInt(this.words[0]!);
  }

  /** XXH64 of bytes: returns the high word, the low word is in `words[0]`. */
  hashBytes(bytes: Uint8Array): number {
    if (bytes.length <= INPUT_BYTES) {
      this.#bytes.set(bytes);
      return this.run.hash(bytes.length) >>> 0;
    }
    this.run.reset();
    this.write(bytes);
    return this.run.digest() >>> 0;
  }

  /** Feeds bytes to the running stream. */
  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += INPUT_BYTES) {
      const part = bytes.subarray(at, at + INPUT_BYTES);
      this.#bytes.set(part);
      this.run.update(part.length);
    }
  }

  /** Feeds the UTF-8 bytes of a string to the running stream. */
  writeText(text: string): void {
    if (text.length * 3 <= INPUT_BYTES) this.run.update(this.#encode(text));
    else this.write(this.#encoder.encode(text));
  }

  /** Copies the running stream into `state`. */
  save(state: Uint8Array): void {
    state.set(this.#bytes.subarray(STATE, STATE + STATE_BYTES));
  }

  /** Makes `state` the running stream. */
  restore(state: Uint8Array): void {
    this.#bytes.set(state, STATE);
  }

  /** Copies the high and low words of the last `count` tokens to `at` of two arrays. */
  readTokens(high: Uint32Array, low: Uint32Array, at: number, count: number): void {
    high.set(this.memory.subarray(OUTPUT_HIGH / 4, OUTPUT_HIGH / 4 + count), at);
    low.set(this.memory.subarray(OUTPUT_LOW / 4, OUTPUT_LOW / 4 + count), at);
  }

  /**
   * Copies `words` to the resident region unless cached, and reserves `spareBytes` after them.
   *
   * @returns The address after the resident words, a multiple of 8.
   */
  load(words: Uint32Array, spareBytes: number): number {
    const end = RESIDENT + (words.byteLength + 7 & ~7);
    const missing = end + spareBytes - this.memory.byteLength;
    if (missing > 0) {
      this.#pages.grow(Math.ceil(missing / PAGE_BYTES));
      this.#view();
    }
    if (this.#resident !== words) {
      this.memory.set(words, RESIDENT / 4);
      this.#resident = words;
    }
    return end;
  }

  /**
   * Writes a string to INPUT as UTF-8 and returns the byte count. Lone surrogates become U+FFFD.
   */
  #encode(text: string): number {
    const bytes = this.#bytes;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit > 0x7f) return this.#encoder.encodeInto(text, bytes).written;
      bytes[i] = unit;
    }
    return text.length;
  }
}

let shared: Kernel | undefined;

/** Returns the shared kernel, creating it on first use. */
export function kernel(): Kernel {
  return shared ??= new Kernel();
}
