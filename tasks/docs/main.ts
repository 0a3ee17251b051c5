/**
 * `deno task docs` builds the manual's site in `.site/`, with VitePress and the API reference of
 * `deno doc`. It fails if a page links to a missing file. The generator is installed from npm into
 * a temporary folder.
 *
 * `deno task docs --serve [--port 4173]` serves the last build on this machine, and builds first if
 * there is none.
 *
 * @module
 */
import { appendFileSync, cpSync, existsSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { Hono } from "hono";
import { serveStatic } from "@hono/deno";
import { contents, llmsText, manualFiles } from "../package/manual.mjs";
import { manifest } from "../package_copy.ts";
import { npm, rootFolder, run, runtime } from "../runtimes.ts";
import { help, integerFlag, parseOrExit } from "../usage.ts";
import { sitePath, writePages } from "./pages.ts";
import { correctUsageBoxes } from "./usage_boxes.ts";

const ACTION = "build the site";
const SITE = `${rootFolder}.site`;
/** Without this, a line of code makes the pages of `deno doc` wider than a phone. */
const API_CSS = `@media (max-width: 800px) {
  .ddoc, .ddoc > div, #content, main { min-width: 0; max-width: 100%; }
  main { overflow-x: auto; }
  #topnav { height: auto !important; position: static !important; }
  #topnav > div { flex-wrap: wrap; }
}`;

async function buildIn(folder: string): Promise<void> {
  const { name, exports } = await manifest();
  const sidebar = contents().map(({ title, pages }, index) => ({
    text: title,
    collapsed: index > 2,
    items: pages.map((page: { title: string; path: string }) => ({
      text: page.title,
      link: `/${sitePath(page.path).replace(/index\.md$/, "")}`,
    })),
  }));
  const generator = `${rootFolder}tasks/docs/site`;
  for (const file of ["package.json", "package-lock.json"]) {
    cpSync(`${generator}/${file}`, `${folder}/${file}`);
  }
  cpSync(`${generator}/config.mjs`, `${folder}/.vitepress/config.mjs`);
  writeFileSync(`${folder}/site.json`, JSON.stringify({ name, sidebar }));
  writePages(`${folder}/pages`);
  await npm(["ci", "--ignore-scripts", "--prefer-offline"], folder);
  await run(await runtime("node"), ["node_modules/vitepress/bin/vitepress.js", "build"], folder);

  const built = `${folder}/.vitepress/dist`;
  const flags = ["--quiet", "--html", `--name=${name}`, `--output=${built}/api`];
  await run(Deno.execPath(), ["doc", ...flags, ...Object.values(exports)]);
  correctUsageBoxes(`${built}/api`, { name, exports });
  appendFileSync(`${built}/api/page.css`, API_CSS);
  cpSync(`${generator}/diagram.mjs`, `${built}/diagram.js`);
  cpSync(`${folder}/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js`, `${built}/mermaid.js`);
  writeFileSync(`${built}/llms.txt`, llmsText());
  for (const path of manualFiles().filter((path) => path.endsWith(".md"))) {
    cpSync(rootFolder + path, `${built}/${path}`);
  }
  rmSync(SITE, { recursive: true, force: true });
  cpSync(built, SITE, { recursive: true });
}

help(import.meta.url);
const { values: flags } = parseOrExit(ACTION, () =>
  parseArgs({
    options: { serve: { type: "boolean" }, port: { type: "string", default: "4173" } },
  }));
const port = integerFlag(ACTION, "port", flags.port);

if (!flags.serve || !existsSync(SITE)) {
  const folder = realpathSync(await Deno.makeTempDir());
  const error = await buildIn(folder).catch((error: Error) => error);
  rmSync(folder, { recursive: true });
  if (error) {
    console.error(`Cannot ${ACTION}: ${error.message}`);
    Deno.exit(1);
  }
  console.log("The site is in .site/. To read it, run: deno task docs --serve");
}
if (flags.serve) {
  const files = serveStatic({ root: SITE });
  Deno.serve({ hostname: "127.0.0.1", port }, new Hono().use(files).fetch);
}
