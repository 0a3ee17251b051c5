// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { it } from "node:test";
import { wireOf } from "./entries.ts";

it("sending a provider's Buffer leaves it intact", () => {
  for (const value of [Buffer.from("pooled"), Buffer.alloc(6, "pooled")]) {
    assertEquals(wireOf(["key", value]).wire, ["key", "cG9vbGVk", 1]);
    assertEquals(String(value), "pooled");
  }
});
