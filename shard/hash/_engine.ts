/**
 * The arithmetic on 64-bit words: one small WebAssembly instance (source: `tasks/wasm/engine.as.txt`), because BigInt is ten times
 * slower and pure u32 halves three times (measured on short keys). Those stand in where nothing may be compiled.
 *
 * The instance is made on first use and shared by every placement. Its memory is scratch: each call writes what it reads,
 * all calls are synchronous and none calls back, so nothing a caller can observe depends on who called before. The one thing
 * kept between calls is which placement's node words lie in the resident region, and that only saves copying them again.
 */
import { ENGINE_HEX } from "./_engine_bytes.ts";
import {
  type EngineFunctions,
  type EngineMemory,
  INPUT_BYTES,
  OUTPUT_HIGH,
  OUTPUT_LOW,
  PAGE_BYTES,
  RESIDENT,
  RESULT,
  STATE,
  STATE_BYTES,
} from "./_engine_memory.ts";
import { PlainEngine } from "./_plain_engine.ts";

export { RESIDENT, STATE_BYTES, TOKENS_PER_CALL } from "./_engine_memory.ts";

/** Functions, and the memory that they work on. */
interface Started {
  readonly run: EngineFunctions;
  readonly memory: EngineMemory;
}

/** In WebAssembly, or in JavaScript where the runtime has none or refuses to compile it, as at the edge. */
function start(): Started {
  try {
    const memory = new WebAssembly.Memory({ initial: 2 });
    return { run: instantiate(memory), memory };
  } catch {
    const plain = new PlainEngine();
    return { run: plain, memory: plain };
  }
}

/** Instantiates the module with the WebAssembly string builtins where the runtime has them. */
function instantiate(memory: WebAssembly.Memory): EngineFunctions {
  const bytes = Uint8Array.from(ENGINE_HEX.match(/../g)!, (digits) => parseInt(digits, 16));
  const compile = WebAssembly.Module as new (
    bytes: Uint8Array<ArrayBuffer>,
    options: { readonly builtins: string[] },
  ) => WebAssembly.Module;
  // Without builtins every text is too long for hashAscii.
  const strings = { length: () => 0x7fff_ffff, intoCharCodeArray: () => 0 };
  return new WebAssembly.Instance(new compile(bytes, { builtins: ["js-string"] }), {
    env: { memory },
    "wasm:js-string": strings,
  }).exports as unknown as EngineFunctions;
}

export class Engine {
  /** Its functions. */
  readonly run: EngineFunctions;
  /** Low and high word of the last result. */
  words!: Uint32Array;
  /** The whole memory as words. */
  memory!: Uint32Array;
  #bytes!: Uint8Array;
  #resident: Uint32Array | undefined;
  /**
   * XXH64 of the UTF-8 bytes of a string: returns the high word, the low word is in `words[0]`.
   *
   * A function of its own, not a method: V8 then calls into the instance without a detour (up to 14 ns of 67, measured on V8 15).
   */
  readonly hashText: (text: string) => number;
  readonly #pages: EngineMemory;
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

  /** Once more whenever the memory has grown: it is another buffer then. */
  #view(): void {
    const { buffer } = this.#pages;
    this.#bytes = new Uint8Array(buffer);
    this.words = new Uint32Array(buffer, RESULT, 2);
    this.memory = new Uint32Array(buffer);
  }

  /** Through the characters in JavaScript: what is not ASCII, and everything where there are no builtins. */
  #hashAny(text: string): number {
    if (text.length * 3 > INPUT_BYTES) return this.hashBytes(this.#encoder.encode(text));
    return this.run.hash(this.#encode(text)) >>> 0;
  }

  /** The last result as one number, of its high word and the low word that lies in `words[0]`. */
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
   * Makes `words` resident, unless they are already, and keeps `spareBytes` free behind them.
   *
   * @returns The address behind the resident words, a multiple of 8.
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

  /** Writes the UTF-8 bytes of a string to INPUT and returns their number; a lone surrogate becomes U+FFFD, as everywhere on the web. */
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

let shared: Engine | undefined;

/** The engine, made on first use. */
export function engine(): Engine {
  return shared ??= new Engine();
}
