// @ts-nocheck: test code
import { assertThrows } from "@std/assert";
import { it } from "node:test";
import { assertDenoSupports, assertSupportedRuntime } from "./runtime_version.ts";

it("names the required version of a runtime that is too old", () => {
  for (
    const [name, old, ...supported] of [["Deno", "2.5.6", "2.6", "2.10", "3.0"], [
      "Bun",
      "1.3.9",
      "1.4",
    ], ["Node", "22.2.0", "26", "22.3", "24.0"]]
  ) {
    const check = (version) =>
      assertSupportedRuntime("run", { node: "20.0.0", [name.toLowerCase()]: version });
    assertThrows(() => check(old), Error, `needs ${name} ${supported[0]} or later`);
    for (const version of supported) check(`${version}.0`);
  }
  assertSupportedRuntime("run", {}); // a browser
});

it("refuses a feature on exactly the versions of Deno that break it", () => {
  for (
    const [feature, broken, working] of [
      ["mutual TLS", ["2.5.6", "2.6.20", "2.7.2", "2.7.13+1a2b3c4"], ["2.7.14", "2.8.0", "2.10.0"]],
      ["PostgreSQL over TLS", ["2.7.12"], ["2.6.0", "2.7.11", "2.7.13", "3.0.0-rc.1"]],
    ]
  ) {
    for (const version of working) assertDenoSupports("run", feature, version);
    for (const version of broken) {
      const message = `on Deno ${version}: upgrade to Deno 2.8.1 or later`;
      assertThrows(() => assertDenoSupports("run", feature, version), Error, message);
    }
  }
});
