// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { naiveXxh64, utf8 } from "../_harness_naive.ts";
import { Kernel, kernel, RESIDENT } from "./_kernel.ts";
import { PlainKernel } from "./_plain_kernel.ts";

const SEED = 20260104;

/** Creates a kernel with a substitute for the global `WebAssembly`. */
function kernelWith(other: object | undefined): Kernel {
  const of = globalThis as { WebAssembly: unknown };
  const { WebAssembly } = globalThis;
  try {
    of.WebAssembly = other;
    return new Kernel();
  } finally {
    of.WebAssembly = WebAssembly;
  }
}

function hashed(by: Kernel, text: string): bigint {
  const high = by.hashText(text);
  return BigInt(high) << 32n | BigInt(by.words[0]!);
}

const fast = kernel();
const { Memory, Module, Instance } = WebAssembly;
const slow = kernelWith({
  Memory,
  Instance,
  Module: function (bytes: BufferSource) {
    return new Module(bytes); // ignores js-string builtins
  },
});
const scripted = kernelWith(undefined);
const skip = fast.run.hashAscii("") === -1 && "no js-string builtins in this runtime";

/**
 * Internal string representations: flat, concatenated or sliced, with one or two bytes per code
 * unit.
 */
const shapes: readonly (readonly [string, (text: string) => string])[] = [
  ["flat", (text) => JSON.parse(JSON.stringify(text))],
  ["joined", (text) => text.slice(0, text.length / 2) + text.slice(text.length / 2)],
  ["sliced", (text) => `((((((((((((${text}))))))))))))`.slice(12, 12 + text.length)],
  [
    "sliced from a two-byte string",
    (text) => `京京京京京京${text}京京京京京京`.slice(6, 6 + text.length),
  ],
  ["wide and joined", (text) => `京${text}`.slice(1, 14) + text.slice(13)],
];

describe("the kernel", () => {
  it("Kernel.hashText() without builtins falls back to JavaScript", () => {
    assertEquals(slow.run.hashAscii("a"), -1);
    assertEquals(hashed(slow, "a"), 0xd24ec4f1a98c6e5bn);
  });

  it("Kernel.hashText() with builtins stays inside the instance for ASCII", { skip }, () => {
    assertNotEquals(fast.run.hashAscii("a"), -1);
    assertEquals(hashed(fast, "a"), 0xd24ec4f1a98c6e5bn);
  });

  it("Kernel.hashText() equals a naive implementation at every length and in every shape", () => {
    const plain = Array.from({ length: 300 }, (_, i) => String.fromCharCode(i * 89 & 127)).join("");
    for (let length = 0; length <= 300; length++) {
      const text = plain.slice(0, length);
      const expected = naiveXxh64(utf8(text));
      for (const [shape, shaped] of shapes) {
        assertEquals(shaped(text), text);
        assertEquals(hashed(fast, shaped(text)), expected, `length ${length}, ${shape}`);
        assertEquals(hashed(slow, shaped(text)), expected, `length ${length}, ${shape}, slow`);
        assertEquals(
          hashed(scripted, shaped(text)),
          expected,
          `length ${length}, ${shape}, scripted`,
        );
      }
    }
  });

  it("Kernel.hashText() detects non-ASCII at any position without affecting the next call", () => {
    const units = ["\u0080", "\u00ff", "\u0100", "\u0141", "\u8000", "\ud83d", "\udc00"];
    for (const length of [1, 7, 8, 9, 31, 32, 33, 47, 64, 70]) {
      const plain = "k".repeat(length);
      const expected = naiveXxh64(utf8(plain));
      for (let at = 0; at < length; at++) {
        const unit = units[at % units.length]!;
        const text = plain.slice(0, at) + unit + plain.slice(at + 1);
        assertEquals(hashed(fast, text), naiveXxh64(utf8(text)), `length ${length}, at ${at}`);
        assertEquals(hashed(fast, plain), expected, `length ${length}, after one at ${at}`);
      }
    }
  });

  it("Kernel.hashText() is the same with and without builtins for any text", { skip }, async () => {
    const text = fc.oneof(
      fc.string({ unit: "binary-ascii", maxLength: 300 }),
      fc.string({ unit: "binary", maxLength: 300 }),
      fc.array(fc.integer({ min: 0, max: 0xffff }), { maxLength: 300 })
        .map((units) => String.fromCharCode(...units)),
      fc.string({ unit: "binary-ascii", minLength: 10_900, maxLength: 10_940 }),
    );
    await fc.assert(
      fc.property(text, fc.constantFrom(...shapes), (flat, [, shaped]) => {
        assertEquals(hashed(fast, shaped(flat)), hashed(slow, flat));
        assertEquals(hashed(fast, flat.toWellFormed()), hashed(slow, flat));
      }),
      { seed: SEED, numRuns: 2_000 },
    );
  });
});

describe("the kernel in plain JavaScript", () => {
  const word = fc.oneof(
    fc.integer({ min: 0, max: 0xffff_ffff }),
    fc.constantFrom(0, 1, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff),
  );
  /** Compares both kernels' results after the same calls. */
  function same(of: (kernel: Kernel) => unknown): void {
    assertEquals(of(scripted), of(fast));
  }

  it("is used only if WebAssembly is missing or cannot be compiled", () => {
    assert(!(fast.run instanceof PlainKernel) && !(slow.run instanceof PlainKernel));
    assert(scripted.run instanceof PlainKernel);
    const refuses = function () {
      throw new WebAssembly.CompileError("code generation is disallowed");
    };
    assert(kernelWith({ Memory, Instance, Module: refuses }).run instanceof PlainKernel);
  });

  it("matches WebAssembly for every function", async () => {
    const hashes = fc.uint32Array({ minLength: 2, maxLength: 80 })
      .map((words) => words.length % 2 === 0 ? words : words.slice(1));
    await fc.assert(
      fc.property(word, word, hashes, fc.nat(), (high, low, words, some) => {
        const nodes = words.length / 2;
        const count = some % nodes + 1;
        same(({ run }) => run.jump(high, low, some % 100_000 + 1) >>> 0);
        same((kernel) => kernel.join(kernel.run.derive(high, low) >>> 0));
        same((kernel) => {
          const out = kernel.load(words, nodes * 8);
          kernel.run.scores(high, low, RESIDENT, nodes, out);
          return kernel.memory.slice(out / 4, out / 4 + 2 * nodes);
        });
        same((kernel) => {
          const best = kernel.load(words, count * 12);
          kernel.run.rank(high, low, RESIDENT, nodes, count, best);
          return kernel.memory.slice(best / 4 + 2 * count, best / 4 + 3 * count);
        });
      }),
      { seed: SEED, numRuns: 1_000 },
    );
  });

  it("matches WebAssembly for streams and tokens of any length", async () => {
    const chunks = fc.array(fc.uint8Array({ maxLength: 80 }), { maxLength: 6 });
    await fc.assert(
      fc.property(chunks, fc.integer({ min: 1, max: 300 }), (list, count) => {
        same((kernel) => {
          kernel.run.reset();
          for (const chunk of list) kernel.write(chunk);
          const before = kernel.join(kernel.run.digest() >>> 0);
          kernel.run.tokens(250, count);
          const tokens = [new Uint32Array(count), new Uint32Array(count)] as const;
          kernel.readTokens(...tokens, 0, count);
          return [before, tokens, kernel.join(kernel.run.digest() >>> 0)];
        });
      }),
      { seed: SEED, numRuns: 300 },
    );
  });
});
