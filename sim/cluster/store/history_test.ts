// @ts-nocheck: test code
import { assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { OperationHistory } from "./history.ts";

describe("OperationHistory", () => {
  it("reports an exhausted search as a violation", () => {
    const history = new OperationHistory(() => 0);
    for (const value of "123456") {
      history.invoke("write", "key", value).ok();
      history.invoke("leaseRead", "key").ok(value);
    }
    assertEquals(history.violation(), undefined);
    assertStringIncludes(history.violation(1)!, "exhausted");
  });

  it("exempts only the responses for a lost key that come after the loss", () => {
    const missesWrite = (lostKey: string, isBeforeLoss: boolean) => {
      const history = new OperationHistory(() => 0);
      history.invoke("write", "key", "1").ok();
      const read = history.invoke("leaseRead", "key");
      if (isBeforeLoss) read.ok(null);
      history.retire(lostKey);
      if (!isBeforeLoss) read.ok(null);
      return history.violation() !== undefined;
    };
    assertEquals(
      [missesWrite("key", false), missesWrite("key", true), missesWrite("other", false)],
      [false, true, true],
    );
  });
});
