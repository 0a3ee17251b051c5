// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Waiters } from "./waiters.ts";

describe("Waiters", () => {
  it("refuses a wait beyond its limit, so that the caller pauses", async () => {
    const waiters = new Waiters(
      { setTimer: () => () => {} },
      () => ({ events: { after: () => [] } }),
    );
    const wait = () => waiters.wait({ kind: "wait", queue: "q", after: "0-0", timeoutMs: 1_000 });
    const [first] = Array.from({ length: 65_536 }, wait);
    assertEquals(await wait(), false);
    waiters.close();
    assertEquals(await first, null);
  });
});
