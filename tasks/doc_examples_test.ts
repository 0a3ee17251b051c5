// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { examplesIn } from "./doc_examples.ts";

const block = (info, ...lines) => ["```" + info, ...lines, "```"];

describe("examplesIn()", () => {
  it("finds the programs of a page, but no other blocks", () => {
    const page = [block("sh", "ls"), block("ts ignore", "a;"), block("js", "b;"), block("", "c")];
    assertEquals(examplesIn("a.md", page.flat().join("\n")), [
      { name: "a.md:7", extension: "js", code: "b;\n" },
    ]);
  });

  it("removes the margin of a doc comment", () => {
    const lines = block("ts", "a(", "", "  2 * 3);").map((line) => `   * ${line}`.trimEnd());
    assertEquals(examplesIn("a.ts", ["  /**", ...lines, "   */"].join("\n")), [
      { name: "a.ts:2", extension: "ts", code: "a(\n\n  2 * 3);\n" },
    ]);
  });
});
