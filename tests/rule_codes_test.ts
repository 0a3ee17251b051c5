import { assert, assertEquals } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { needs } from "./_needs.ts";

const root = new URL("..", import.meta.url);
const pages = ["docs/internals/rule-codes.md", "gossip/CHECKS.md"];

/** Comments and strings, where codes appear. */
const PROSE = /\/\/[^\n]*|\/\*[^]*?\*\/|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`/g;
const CODE = /(?<![\w.#+/-])(?!V8\b)[A-Z]-?\d{1,3}(?![\w-])/g;

/** The list of codes that covers a file. Other modules must cite no codes. */
function partOf(file: string): string {
  if (file.includes("scuttlebutt")) return "Scuttlebutt";
  if (file.includes("raft")) return "Raft";
  return /^(gossip|transport|tests\/interop)\//.test(file) ? "SWIM" : "";
}

function sources(): string[] {
  const files = readdirSync(root, { recursive: true, encoding: "utf8" });
  return files.map((file) => file.replaceAll("\\", "/")).filter((file) =>
    file.endsWith(".ts") && !/(^|\/)(node_modules|links|testdata|\.\w+|dist)\//.test(file)
  );
}

describe("rule codes", needs("read"), () => {
  it(`each that the sources use is explained, once`, () => {
    const [raft, gossip] = pages.map((page) => readFileSync(new URL(page, root), "utf8"));
    const [swim, scuttlebutt] = gossip!.split("# Conformance of Scuttlebutt");
    const known = new Map(
      Object.entries({ Raft: raft!, SWIM: swim!, Scuttlebutt: scuttlebutt! }).map((
        [part, text],
      ) => [
        part,
        [...text.matchAll(/^(?:- `|\| )([A-Z]-?\d+)[` ]/gm)].map(([, code]) => code!),
      ]),
    );
    for (const [part, codes] of known) assertEquals(codes, [...new Set(codes)], part);
    const used = new Set<string>();
    const missing = new Set<string>();
    for (const file of sources()) {
      const prose = readFileSync(new URL(file, root), "utf8").match(PROSE)?.join("\n") ?? "";
      for (const [code] of prose.matchAll(CODE)) {
        used.add(code);
        if (!known.get(partOf(file))?.includes(code)) missing.add(`${code} (${file})`);
      }
    }
    assert(used.size > 200, "the codes are no longer found");
    assertEquals([...missing], [], `add a line for each to ${pages.join(" or ")}`);
  });
});
