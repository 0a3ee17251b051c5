import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { AdaptiveTimeout } from "./adaptive_timeout.ts";

describe("AdaptiveTimeout", () => {
  it("grows up to a limit while responses are slow, and shrinks when they are fast", () => {
    const patience = new AdaptiveTimeout(8);
    for (let calls = 0; calls < 20; calls++) {
      patience.answered(1.5);
      assert(patience.factor > 1.5);
    }
    for (let calls = 0; calls < 20; calls++) patience.failed();
    assertEquals(patience.factor, 8);
    for (let calls = 0; calls < 10; calls++) patience.answered(0.01);
    assertEquals(patience.factor, 1);
  });
});
