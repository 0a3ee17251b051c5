// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { handshakeTimeout } from "./system_timeouts.ts";

const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** Runs a handshake of this many turns, each longer than its timeout. */
async function outcomeOf(turns) {
  let outcome = "done";
  const cancel = handshakeTimeout(2, () => outcome = "timed out");
  for (let turn = 0; turn < turns && outcome === "done"; turn++) {
    await new Promise((resolve) => (setTimeout(resolve, 1), block(10)));
  }
  cancel();
  return outcome;
}

describe("handshakeTimeout", () => {
  it("lets a handshake take a few long turns, and still ends one that hangs", async () => {
    assertEquals([await outcomeOf(8), await outcomeOf(100)], ["done", "timed out"]);
  });
});
