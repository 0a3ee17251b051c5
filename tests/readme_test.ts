import { existsSync, readdirSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { needs } from "./_needs.ts";

const root = new URL("..", import.meta.url);
const text = (path: string | URL) => readFileSync(new URL(path, root), "utf8");

const anchorsOf = (page: URL) =>
  [...text(page).matchAll(/^#+ (.*)/gm)]
    .map(([, title]) => `#${title!.toLowerCase().replaceAll(/[^\w -]/g, "").replaceAll(" ", "-")}`);

describe("the manual", needs("read"), () => {
  it("begins with a README of at most 150 lines that names a newcomer's two commands", () => {
    assert(text("README.md").split("\n").length <= 150);
    for (const command of ["npx -y deno@2 task demo", "npx -y deno@2 task test"]) {
      assert(text("README.md").includes(command), command);
    }
  });

  it("links only to files and headings that there are", () => {
    const pages = ["./", "docs/", "bench/", "sim/", "transport/", "gossip/"]
      .flatMap((folder) => readdirSync(new URL(folder, root)).map((name) => folder + name))
      .filter((page) => page.endsWith(".md"));
    const broken = pages.flatMap((page) =>
      [...text(page).replaceAll(/```[^]*?```/g, "").matchAll(/\]\((?!https?:)([^) ]+)\)/g)]
        .filter(([, link]) => {
          const to = new URL(link!, new URL(page, root));
          return !existsSync(to) || (to.hash !== "" && !anchorsOf(to).includes(to.hash));
        }).map(([, link]) => `${page}: ${link}`)
    );
    assertEquals(broken, []);
  });
});
