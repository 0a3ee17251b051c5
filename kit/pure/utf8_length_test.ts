// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { maxUtf8Length, utf8Length } from "./utf8_length.ts";

describe("the UTF-8 length of a string", () => {
  it("is that of its encoding, at each boundary and with lone surrogates", () => {
    const units = [0, 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xffff];
    for (const text of units.flatMap((a) => units.map((b) => String.fromCharCode(a, b, 97)))) {
      assertEquals(utf8Length(text), new TextEncoder().encode(text).length, JSON.stringify(text));
    }
  });

  it("has a bound that is exact for ASCII", () => {
    assertEquals(["", "ab\x7f", "ab\x80"].map(maxUtf8Length), [0, 3, 9]);
    assertEquals(["\x7f", "\x80"].map((end) => maxUtf8Length(end.padStart(16))), [16, 48]);
  });
});
