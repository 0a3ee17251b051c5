// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { flagSets, withoutRefused } from "./preloads.ts";

const sets = (args, nodeOptions) =>
  flagSets(args.split(" "), nodeOptions).map((flags) => flags.flat().join(" "));

describe("flagSets", () => {
  it("lets the thread inherit options without preloads", () => {
    assertEquals(sets("-C source --loader ./hooks.mjs", "--require /app/.pnp.cjs"), []);
  });

  it("tries no preload, then each alone, then all", () => {
    assertEquals(sets("--import=a -C source"), ["-C source", "--import=a -C source"]);
    assertEquals(sets("--import a --expose-gc", "-r b -r /.pnp.cjs"), [
      "-r /.pnp.cjs --expose-gc",
      "-r b -r /.pnp.cjs --expose-gc",
      "-r /.pnp.cjs --import a --expose-gc",
      "-r b -r /.pnp.cjs --import a --expose-gc",
    ]);
  });

  it("drops the options of a program without a file", () => {
    assertEquals(sets("--input-type=module -e code -C source"), ["-C source"]);
  });

  it("reads the quotes of NODE_OPTIONS", () => {
    assertEquals(flagSets([], String.raw` --require  "a \"b\"\\c" --title="d e"\f`).at(-1), [
      ["--require", String.raw`a "b"\c`],
      [String.raw`--title=d e\f`],
    ]);
  });
});

describe("withoutRefused", () => {
  it("removes exactly the listed options, with their values", () => {
    const flags = [["--title", "a"], ["-C", "b"], ["--expose-gc"], ["--expose"]];
    assertEquals(withoutRefused(flags, "invalid execArgv flags: --title, --expose-gc"), [
      ["-C", "b"],
      ["--expose"],
    ]);
  });
});
