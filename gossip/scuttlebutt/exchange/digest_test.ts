// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertLess } from "@std/assert";
import { DigestPager, type DigestPagerOptions } from "./digest.ts";

describe("digests", () => {
  it("prune removed nodes even if the digest always fits in a packet", () => {
    let longest = 0;
    const parts = {
      table: { get: () => undefined, size: 2 },
      turn: { below: (limit: number) => (longest = Math.max(longest, limit)) - 1 },
    };
    const pager = new DigestPager(parts as unknown as DigestPagerOptions);
    for (let i = 0; i < 10_000; i++) pager.add(`n${i}`);
    assertLess(longest, 2_000);
  });
});
