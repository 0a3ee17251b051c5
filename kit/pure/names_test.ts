// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { compareBytes } from "../../shard/_harness_naive.ts";
import { compareNames, compareNumbered } from "./names.ts";

describe("compareNames()", () => {
  it("compareNames() orders as the UTF-8 bytes do", () => {
    const texts = [
      "",
      "a",
      "aa",
      "b",
      "\u007f",
      "é",
      "京",
      "\ue000",
      "\uffff",
      "\u{10000}",
      "🙂",
      "a🙂",
      "a\uffff",
    ];
    for (const a of texts) {
      for (const b of texts) {
        assertEquals(Math.sign(compareNames(a, b)), Math.sign(compareBytes(a, b)), `${a} ${b}`);
      }
    }
  });
});

describe("compareNumbered()", () => {
  it("orders embedded numbers numerically, and everything else by bytes", () => {
    const ordered = [
      "",
      "10",
      "app",
      "app-",
      "app-0",
      "app-01",
      "app-1",
      "app-2.zone-9",
      "app-2.zone-10",
      "app-9",
      "app-10",
      "app-99999999999999999999",
      "app-100000000000000000000",
      "app-a",
      "app.example",
      "app1",
      "京2",
      "京10",
    ];
    assertEquals(ordered.toReversed().sort(compareNumbered), ordered);
  });

  it("is a total order: antisymmetric and transitive", async () => {
    const name = fc.string({ unit: fc.constantFrom(..."012a-~"), maxLength: 6 });
    await fc.assert(
      fc.property(name, name, name, (a, b, c) => {
        const sign = (x: string, y: string) => Math.sign(compareNumbered(x, y));
        assertEquals(sign(a, b) + sign(b, a), 0);
        assertEquals(sign(a, b) === 0, a === b);
        if (sign(a, b) <= 0 && sign(b, c) <= 0) {
          assertEquals(sign(a, c) <= 0, true, `${a} ${b} ${c}`);
        }
      }),
      { seed: 20260105, numRuns: 20_000 },
    );
  });
});
