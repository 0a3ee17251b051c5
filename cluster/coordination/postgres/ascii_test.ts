// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";
import { fromAscii, toAscii } from "./ascii.ts";

describe("toAscii()", () => {
  it("keeps plain text readable", () => {
    assertEquals(toAscii('carts\0{"a":"it\'s \\n"}'), 'carts\t{"a":"it\'s \\n"}');
  });

  it("encodes any string reversibly, as one line that cannot end a literal", () => {
    const random = seeded(1);
    const chars = "a~#$'\\\0\t\n\r\x7fé\ufeff\ud83d\ude00";
    for (let round = 0; round < 5_000; round++) {
      const text = Array.from(
        { length: round % 5 },
        () => chars[Math.floor(random() * chars.length)],
      ).join("");
      assertMatch(toAscii(text), /^(?!~#)[\t -#%-~]+$/);
      assertEquals(fromAscii(toAscii(text)), text);
    }
  });
});
