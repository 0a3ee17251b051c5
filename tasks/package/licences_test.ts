// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { bundledPackages } from "./licences.mjs";

describe("bundledPackages()", () => {
  for (const separator of ["/", "\\"]) {
    it(`finds the dependencies in paths with ${separator}`, () => {
      const path = (rest) => `C:/app/node_modules/${rest}`.replaceAll("/", separator);
      const ids = ["@a/b/lib/1.js", "@a/b/2.js", "@ck/cluster/mod.ts", "c/node_modules/d/3.js"];
      assertEquals(
        [...bundledPackages([...ids.map(path), "\0runtime"], path("@ck/cluster/"))],
        [["@a/b", "C:/app/node_modules/@a/b/"], ["d", "C:/app/node_modules/c/node_modules/d/"]],
      );
    });
  }
});
