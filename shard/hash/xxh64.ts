import { kernel, STATE_BYTES } from "./_kernel.ts";
import type { HashFamily, HashStream } from "./family.ts";

class Xxh64Stream implements HashStream {
  readonly #state = new Uint8Array(STATE_BYTES);

  constructor() {
    const words = kernel();
    words.run.reset();
    words.save(this.#state);
  }

  write(bytes: Uint8Array): void {
    const words = kernel();
    words.restore(this.#state);
    words.write(bytes);
    words.save(this.#state);
  }

  digest(): bigint {
    const words = kernel();
    words.restore(this.#state);
    return words.join(words.run.digest() >>> 0);
  }
}

/**
 * XXH64 with seed 0: the default family, and the one that ckit uses.
 *
 * It runs in a small WebAssembly instance that is made on first use and shared; its memory is scratch that no caller can
 * observe, and each stream keeps its own state.
 *
 * @example Usage
 * ```ts
 * import { xxh64 } from "@ck/cluster/shard";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(xxh64.hash(new Uint8Array()), 0xef46db3751d8e999n);
 * ```
 */
export const xxh64: HashFamily = /* @__PURE__ */ Object.freeze({
  name: "xxh64",
  bits: 64,
  hash(bytes: Uint8Array): bigint {
    const words = kernel();
    return words.join(words.hashBytes(bytes));
  },
  stream: (): HashStream => new Xxh64Stream(),
});
