// @ts-nocheck: test code
import { assertThrows } from "@std/assert";
import { it } from "node:test";
import { assertSupportedRuntime } from "./runtime_version.ts";

const RUNTIMES = [
  ["Deno", "2.9.6", ["2.8.0", "2.9.5+1a2b3c4"], ["2.9.6", "2.9.10", "2.10.0", "3.0.0-rc.1"]],
  ["Bun", "1.5", ["1.4.12"], ["1.5.0", "1.5.0-canary.1", "1.10.0"]],
  ["Node", "26", ["22.3.0", "25.9.0"], ["26.0.0", "100.0.0"]],
];

for (const [name, needed, refused, supported] of RUNTIMES) {
  it(`refuses ${name} before ${needed}, and names both versions`, () => {
    // The version of Node that Deno and Bun report has no effect.
    for (const node of ["20.0.0", "26.3.0"]) {
      const check = (version) =>
        assertSupportedRuntime("run", { node, [name.toLowerCase()]: version });
      for (const version of supported) check(version);
      for (const version of refused) {
        const message = `needs ${name} ${needed} or later: current version is ${version}`;
        assertThrows(() => check(version), Error, message);
      }
    }
  });
}

it("admits a browser", () => assertSupportedRuntime("run", {}));
