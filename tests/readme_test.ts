// @ts-nocheck: test code
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { llmsText, manualFiles } from "../tasks/package/manual.mjs";
import { needs } from "./_needs.ts";

const root = new URL("..", import.meta.url);
const text = (path: string | URL) => readFileSync(new URL(path, root), "utf8");

const anchorsOf = (page: URL) =>
  [...text(page).matchAll(/^#+ (.*)/gm)]
    .map(([, title]) => `#${title!.toLowerCase().replaceAll(/[^\w -]/g, "").replaceAll(" ", "-")}`);

const pagesIn = (folder: string): string[] =>
  readdirSync(new URL(folder, root), { withFileTypes: true }).flatMap((entry) => {
    if (/^(\.|node_modules$|dist$)/.test(entry.name)) return [];
    if (entry.isDirectory()) return pagesIn(`${folder}${entry.name}/`);
    return entry.name.endsWith(".md") ? [folder + entry.name] : [];
  });

describe("the manual", needs("read"), () => {
  it("begins with a README of at most 150 lines and under 900 words that names a newcomer's two commands", () => {
    assert(text("README.md").split("\n").length <= 150);
    assert(text("README.md").match(/\S+/g).length < 900);
    for (const command of ["npx -y deno@2 task demo", "npx -y deno@2 task test"]) {
      assert(text("README.md").includes(command), command);
    }
  });

  it("has at most 72,000 words, and moves none into the other pages", () => {
    // Table bars and code count, as they do for `wc -w`.
    const wordsOf = (pages) => pages.map(text).join(" ").match(/\S+/g).length;
    const manual = wordsOf(pagesIn("docs/"));
    const others = wordsOf(pagesIn("").filter((page) => !/^(docs\/|CHANGELOG\.md$)/.test(page)));
    assert(manual <= 72_000, `docs/ has ${manual} words`);
    assert(others < 22_000, `the other pages, without the changelog, have ${others} words`);
  });

  it("keeps only the latest release in a changelog of at most 1,500 words", () => {
    const changelog = text("CHANGELOG.md");
    const words = changelog.match(/\S+/g).length;
    assert(words <= 1_500, `the changelog has ${words} words`);
    assertEquals(changelog.match(/^## /gm).length, 1);
  });

  it("links only to files and headings that exist", () => {
    const pages = pagesIn("");
    assert(pages.includes("docs/guides/store.md"));
    const broken = pages.flatMap((page) =>
      [...text(page).replaceAll(/```[^]*?```/g, "").matchAll(/\]\((?!https?:)([^) ]+)\)/g)]
        .filter(([, link]) => {
          const to = new URL(link!, new URL(page, root));
          return !existsSync(to) || (to.hash !== "" && !anchorsOf(to).includes(to.hash));
        }).map(([, link]) => `${page}: ${link}`)
    );
    assertEquals(broken, []);
  });

  it("has every page in its index", () => {
    const index = text("docs/README.md");
    const missing = pagesIn("docs/").filter((page) => !index.includes(`(${page.slice(5)})`));
    assertEquals(missing, ["docs/README.md"]);
  });

  it("ships with the README's links, and lists every page in llms.txt", () => {
    const links = (page) => [...page.matchAll(/\]\((?!https?:)([^)#]+)/g)].map(([, link]) => link);
    const files = [...manualFiles(), "LICENSE"];
    const isMissing = (path) => !files.some((file) => `${file}/`.startsWith(`${path}/`));
    assertEquals([...links(text("README.md")), ...pagesIn("docs/")].filter(isMissing), []);
    assert(/^> .*\.$/m.test(llmsText()), "the summary is made of whole sentences");
    assertEquals(links(llmsText()).sort(), files.filter((file) => file.endsWith(".md")).sort());
  });

  it("has a remedy for every error reason that the source uses", () => {
    const reference = text("docs/reference/errors.md");
    const sources = readdirSync(new URL("cluster", root), { recursive: true, encoding: "utf8" })
      .filter((file) => /(?<!_test)\.ts$/.test(file)).map((file) => text(`cluster/${file}`));
    const reasons = [...sources.join().matchAll(/new ClusterError\(\s*"(\w+)"/g)].map((
      [, reason],
    ) => reason);
    assert(reasons.includes("noMajority"));
    assertEquals(reasons.filter((reason) => !reference.includes(`\`${reason}\``)), []);
  });
});
