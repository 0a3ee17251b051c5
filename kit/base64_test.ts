// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { encodeBase64 } from "@std/encoding";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { bufferFromBase64, bytesFromBase64 } from "./base64.ts";

const someBytes = fc.uint8Array({ minLength: 1, maxLength: 100 });

describe("Base64", () => {
  it("decodes to the bytes that were encoded", async () => {
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 100 }), (sent) => {
      const text = encodeBase64(sent);
      assertEquals(bufferFromBase64(text), Buffer.from(sent));
      const bytes = bytesFromBase64(text);
      assertEquals([bytes.constructor, new Uint8Array(bytes.buffer)], [Uint8Array, sent]);
    }));
  });

  it("is refused if a character is missing, or is not of its alphabet", async () => {
    const wrong = fc.constantFrom("", "!", " ", "\n", "\0", "é");
    await fc.assert(fc.property(someBytes, fc.nat(), wrong, (sent, position, replacement) => {
      const text = encodeBase64(sent);
      const at = position % text.length;
      const damaged = text.slice(0, at) + replacement + text.slice(at + 1);
      assertThrows(() => bytesFromBase64(damaged), TypeError, "malformed");
    }));
  });
});
