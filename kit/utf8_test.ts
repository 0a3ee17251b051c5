// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { it } from "node:test";
import { readUtf8, writeUtf8 } from "./utf8.ts";

it("readUtf8() returns short and long texts as they were written, with a leading byte-order mark", () => {
  for (const part of ["a", "é", "\ufeff", "猫", "😀"]) {
    for (const count of [0, 1, 128, 171, 256, 512, 513, 5_000]) {
      const text = part.repeat(count), memory = Buffer.alloc(20_100, "x").subarray(7);
      assertEquals(readUtf8(memory, 3, 3 + writeUtf8(memory, 3, text)), text);
    }
  }
});
