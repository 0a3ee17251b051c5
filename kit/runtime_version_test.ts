// @ts-nocheck: test code
import { assertThrows } from "@std/assert";
import { it } from "node:test";
import { assertSupportedRuntime } from "./runtime_version.ts";

it("names the oldest version of a runtime that is too old", () => {
  for (
    const [name, old, ...supported] of [["Deno", "2.5.6", "2.6", "2.10", "3.0"], [
      "Bun",
      "1.3.9",
      "1.4",
    ], ["Node", "22.2.0", "22.3", "24.0"]]
  ) {
    const check = (version) =>
      assertSupportedRuntime("run", { node: "20.0.0", [name.toLowerCase()]: version });
    assertThrows(() => check(old), Error, `needs ${name} ${supported[0]} or later`);
    for (const version of supported) check(`${version}.0`);
  }
  assertSupportedRuntime("run", {}); // a browser
});
