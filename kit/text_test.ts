// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { decodeText } from "./text.ts";

describe("decodeText()", () => {
  it("reads UTF-8, and drops a byte-order mark at the start of each text", () => {
    for (const text of ["é:1", "\ufeffé:1", "\ufeffé:1"]) {
      assertEquals(decodeText(Buffer.from(text), "a.txt"), "é:1");
    }
    assertEquals(decodeText(new Uint8Array(), "a.txt"), "");
  });

  it("refuses other encodings by name", () => {
    const wide = () => Buffer.from("\ufeffa:1", "utf16le");
    for (const bytes of [wide(), wide().swap16(), Buffer.from("# é", "latin1")]) {
      assertThrows(() => decodeText(bytes, "a.txt"), TypeError, "a.txt is not UTF-8: save it");
    }
  });
});
