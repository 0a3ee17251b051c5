// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { abortable } from "@std/async";

describe("abortable()", () => {
  it("settles as the promise does, unless the signal aborts first", async () => {
    const controller = new AbortController();
    assertEquals(await abortable(Promise.resolve(7), controller.signal), 7);
    const waiting = abortable(new Promise(() => {}), controller.signal);
    controller.abort(new Error("enough"));
    await assertRejects(() => waiting, Error, "enough");
  });

  it("leaves no failure to nobody, whether it comes before or after the abort", async () => {
    const lost: unknown[] = [];
    const note = (reason: unknown) => void lost.push(reason);
    process.on("unhandledRejection", note);
    try {
      const controller = new AbortController();
      const late = Promise.withResolvers<never>();
      const waiting = abortable(late.promise, controller.signal);
      controller.abort(new Error("enough"));
      late.reject(new Error("late"));
      await assertRejects(() => waiting, Error, "enough");
      const failed = Promise.reject(new Error("early"));
      await assertRejects(() => abortable(failed, controller.signal), Error, "enough");
      await new Promise((resolve) => setTimeout(resolve)); // the runtime tells in a later turn
      assertEquals(lost, []);
    } finally {
      process.off("unhandledRejection", note);
    }
  });
});
