// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { guardedAbortController, guardListeners } from "./guard.ts";

describe("guardListeners()", () => {
  it("reports errors of functions and objects, and calls later listeners", async () => {
    const target = new EventTarget();
    const seen: unknown[] = [];
    guardListeners(target, (error, type) => seen.push(`${type} ${error}`));
    target.addEventListener("x", () => {
      throw "thrown";
    });
    target.addEventListener("x", { handleEvent: () => Promise.reject("rejected") });
    target.addEventListener("x", function (this: unknown) {
      seen.push(this === target);
    });
    target.dispatchEvent(new Event("x"));
    await Promise.resolve();
    assertEquals(seen, ["x thrown", true, "x rejected"]);
  });

  it("keeps deduplication, removal, once and signal", () => {
    const target = new EventTarget();
    guardListeners(target, () => {});
    const seen: string[] = [];
    const listener = ({ type }: Event) => void seen.push(type);
    const abort = new AbortController();
    for (const type of ["a", "a", "b"]) target.addEventListener(type, listener);
    target.removeEventListener("b", listener);
    target.addEventListener("c", listener, { once: true });
    target.addEventListener("d", listener, { signal: abort.signal });
    abort.abort();
    for (const type of "abccd") target.dispatchEvent(new Event(type));
    assertEquals(seen, ["a", "c"]);
  });
});

describe("guardedAbortController()", () => {
  it("calls only the last onabort, and aborts dependent signals", () => {
    const abort = guardedAbortController(() => {});
    const dependent = AbortSignal.any([abort.signal]);
    const seen: number[] = [];
    for (const n of [1, 2]) abort.signal.onabort = () => seen.push(n);
    abort.abort("why");
    assertEquals([seen, dependent.reason], [[2], "why"]);
  });
});
