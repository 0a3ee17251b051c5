// @ts-nocheck: test code
import { createHook } from "node:async_hooks";
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { captureContext } from "./context.ts";

// Only Node reports resources to hooks in full.
describe("a captured context", { skip: "Deno" in globalThis || "Bun" in globalThis }, () => {
  it("tells detectors of open handles that it keeps no process alive", () => {
    const answers = new Set();
    const hook = createHook({
      init: (_id, _type, _trigger, resource) => answers.add(resource.hasRef?.()),
    }).enable();
    captureContext()(() => {});
    hook.disable();
    assertEquals([...answers], [false]);
  });
});
