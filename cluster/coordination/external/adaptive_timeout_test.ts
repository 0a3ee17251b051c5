// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { AdaptiveTimeout } from "./adaptive_timeout.ts";

describe("AdaptiveTimeout", () => {
  it("grows up to a limit while responses are slow, and shrinks when they are fast", () => {
    const timeout = new AdaptiveTimeout(8);
    for (let calls = 0; calls < 20; calls++) {
      timeout.answered(1.5);
      assert(timeout.factor > 1.5);
    }
    for (let calls = 0; calls < 20; calls++) timeout.failed();
    assertEquals(timeout.factor, 8);
    for (let calls = 0; calls < 10; calls++) timeout.answered(0.01);
    assertEquals(timeout.factor, 1);
  });
});
