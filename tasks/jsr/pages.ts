/**
 * Rewrites the manual's installation steps for the package on JSR.
 *
 * @module
 */
import { readFileSync, writeFileSync } from "node:fs";

const CLI = "node_modules/@ck/cluster/cli/mod.js";
const INSTALL = `[Install the package](docs/installation.md#from-jsr) there:

\`\`\`sh
deno add jsr:@ck/cluster npm:hono@5        # Deno
bunx jsr add @ck/cluster && bun add hono@5 # Bun
npx jsr add @ck/cluster && npm i hono@5    # Node
\`\`\``;

const EDITS: readonly (readonly [page: string, from: RegExp, to: string])[] = [
  ["README.md", /The package is not published yet[^]*?^```$/m, INSTALL],
  ["README.md", /\.\.\/cluster\/cli\/mod\.ts/, "@ck/cluster/cli"],
  ["README.md", /bun run --bun ck-cluster/, `bun ${CLI}`],
  ["README.md", /npx --no-install ck-cluster/, `node ${CLI}`],
  [
    "docs/installation.md",
    /The package is not on JSR or npm yet\. Install it/,
    "Install the package [from JSR](#from-jsr),",
  ],
  ["docs/installation.md", /Do not map `@ck\/cluster`[^]*?\n\n/, ""],
  ["docs/installation.md", /Once the package is published, install it/, "Install the package"],
  [
    "docs/getting-started.md",
    /The package is not published yet, so it comes/,
    "The package is [on JSR](installation.md#from-jsr). Here it comes",
  ],
  [
    "docs/reference/cli.md",
    /The package is not published,([^]*?)`npx`, `bunx` or Deno/,
    "The package is not on npm,$1`npx` or `bunx`",
  ],
  ["docs/reference/cli.md", /Once it is published, (.*) will have/, "$1 has"],
];

/** Edits the pages in a copy of the package. Throws if a passage is no longer there. */
export function rewritePages(folder: string): void {
  for (const [page, from, to] of EDITS) {
    const text = readFileSync(`${folder}/${page}`, "utf8");
    if (!from.test(text)) {
      throw new Error(`Cannot publish as ${page} must match ${from}: update tasks/jsr/pages.ts`);
    }
    writeFileSync(`${folder}/${page}`, text.replace(from, to));
  }
}
