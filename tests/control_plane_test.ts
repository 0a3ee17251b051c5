// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { sep } from "node:path";
import { describe, it } from "node:test";
import { needs } from "./_needs.ts";

const ROOT = new URL("../", import.meta.url);
const MODULES = ["adapters", "cli", "cluster"];

describe("the control plane", needs("read"), () => {
  it("has every symbol that its safety argument links to", () => {
    const page = new URL("docs/internals/safety.md", ROOT);
    const links = [...readFileSync(page, "utf8").matchAll(/\[`([^`]+)`\]\(([^)]+\.ts)\)/g)];
    assert(links.length > 0);
    for (const [, symbol, path] of links) {
      const code = readFileSync(new URL(path, page), "utf8").replace(/^\s*(\/?\*|\/\/).*$/gm, "");
      assert(new RegExp(`\\W${symbol}\\b`).test(code), `${path} has no ${symbol}`);
    }
  });

  it("gates behaviour by hasFeature(), and never by a protocol level's number", () => {
    const bare = /\blevel(Of\(.*\))? ([<>]=?|[=!]==) (\d|[A-Z_]+\b)|const \w+_LEVEL = \d/;
    const offenders = MODULES.flatMap((module) =>
      readdirSync(new URL(module, ROOT), { recursive: true })
        .map((name) => `${module}/${name.replaceAll(sep, "/")}`)
    ).filter((file) =>
      /(?<!_test)\.ts$/.test(file) && bare.test(readFileSync(new URL(file, ROOT), "utf8"))
    );
    // This one decides that a state is too old for any feature to be asked of it.
    assertEquals(offenders, ["cluster/coordination/core/migration.ts"]);
  });
});
