// @ts-nocheck: test code
import { assert, assertLessOrEqual } from "@std/assert";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { needs } from "../tests/_needs.ts";

interface Bundler {
  build(
    options: { entrypoints: string[]; minify: boolean; target: "browser" },
  ): Promise<{ outputs: { text(): Promise<string> }[] }>;
}

const bun = (globalThis as { Bun?: Bundler }).Bun;
const entry = new URL("./mod.ts", import.meta.url);

describe("./shard alone", () => {
  it(
    "mod.ts imports only shard/ and kit/pure/, and no optional hash family",
    needs("read"),
    () => {
      const seen = new Set<string>();
      const visit = (url: URL): void => {
        const file = url.href.slice(new URL("..", import.meta.url).href.length);
        assert(/^(shard|kit\/pure)\//.test(file), `${url.href} is in neither`);
        if (seen.has(file)) return;
        seen.add(file);
        const code = readFileSync(url, "utf8").replaceAll(/\/\*[^]*?\*\//g, "");
        assert(!/\b(import|require)\s*\(/.test(code), `${file} imports at run time`);
        for (
          const [, from] of code.matchAll(/^(?:import |export [{*t]|\})[^;"()]*from "([^"]+)";$/gm)
        ) {
          assert(from!.startsWith("."), `${file} imports ${from}`);
          visit(new URL(from!, url));
        }
      };
      visit(entry);
      assert(
        seen.has("shard/hash/_kernel_bytes.ts") && seen.has("shard/internal/_ring_table.ts"),
        [...seen].join(),
      );
      assert(!seen.has("shard/hash/md5.ts") && !seen.has("shard/hash/sha256.ts"), [...seen].join());
    },
  );

  // Only Bun has a built-in bundler API.
  const skip = bun === undefined ? "no bundler in this runtime" : false;
  it("mod.ts bundled, minified and gzipped is at most 13,650 bytes", { skip }, async () => {
    const { outputs } = await bun!.build({
      entrypoints: [decodeURIComponent(entry.pathname)],
      minify: true,
      target: "browser",
    });
    const text = await outputs[0]!.text();
    assert(text.includes("not enough nodes"));
    assertLessOrEqual(gzipSync(text, { level: 9 }).length, 13_650);
  });
});
