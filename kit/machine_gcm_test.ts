// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertThrows } from "@std/assert";
import { gcm } from "@noble/ciphers/aes.js";
import * as fc from "fast-check";
import { assembledOpen, assembledSeal, open, seal } from "./machine_gcm.ts";

const bytes = (least: number, most: number = least) =>
  fc.uint8Array({ minLength: least, maxLength: most });
const options = fc.record({
  key: fc.constantFrom(16, 24, 32).chain((length) => bytes(length)),
  nonce: bytes(12),
  associatedData: bytes(0, 40),
});

describe("AES-GCM", () => {
  it("matches another implementation, natively and in the fallback, and decrypts", async () => {
    await fc.assert(fc.property(options, bytes(0, 70), (given, message) => {
      const expected = gcm(given.key, given.nonce, given.associatedData).encrypt(message);
      assertEquals(seal(message, given), expected);
      assertEquals(assembledSeal(message, given), expected);
      assertEquals(open(expected, given), message);
      assertEquals(assembledOpen(expected, given), message);
    }));
  });

  it("rejects a flipped bit and different associated data", async () => {
    await fc.assert(fc.property(options, bytes(0, 40), fc.nat(), (given, message, bit) => {
      const sealed = seal(message, given);
      const associatedData = Uint8Array.of(...given.associatedData, 0);
      const forged = sealed.slice();
      forged[(bit >> 3) % forged.length]! ^= 1 << (bit & 7);
      for (const opening of [open, assembledOpen]) {
        assertThrows(() => opening(forged, given));
        assertThrows(() => opening(sealed, { ...given, associatedData }));
      }
    }));
  });
});
