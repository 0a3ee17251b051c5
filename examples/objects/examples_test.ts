// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import type { Page } from "playwright-core";
import { eventually } from "../../tests/support/program.ts";
import { needsBrowser, openBrowser } from "../../tests/_harness_browser.ts";
import { needs } from "../../tests/_needs.ts";
import { type Copy, ownsAny, withCopies } from "./_harness.ts";

const timeout = 300_000;

/** Waits until all pages show one text, which has these letters. */
function agree(pages: readonly Page[], letters: string): Promise<void> {
  return eventually(`all pages show ${letters}`, async () => {
    const texts = await Promise.all(pages.map((page) => page.inputValue("textarea")));
    assertEquals(new Set(texts).size, 1);
    assertEquals([...texts[0]!].sort(), [...letters].sort());
    return true;
  });
}

describe("examples of objects", needs("net", "read", "write", "run", "env", "sys"), () => {
  it("are short", () => {
    for (const [name, most] of [["editor", 25], ["rate_limiter", 25], ["postgres", 40]] as const) {
      const source = readFileSync(new URL(`./${name}.ts`, import.meta.url), "utf8");
      assert(source.trimEnd().split("\n").length <= most, name);
    }
  });

  it("the rate limiter has one budget for a key over three copies", { timeout }, async () => {
    await withCopies("./rate_limiter.ts", { PER_SECOND: "0" }, async (copies) => {
      for (const key of ["one", "another"]) {
        const statuses = await Promise.all(Array.from({ length: 45 }, async (_, i) => {
          const headers = { "x-api-key": key };
          const response = await fetch(`${copies[i % 3]!.url}/api/hello`, { headers });
          await response.text();
          return response.status;
        }));
        assertEquals(statuses.sort(), [...Array(20).fill(200), ...Array(25).fill(429)]);
      }
    });
  });

  it("the editor is used through three copies while its owner is killed", {
    timeout,
    ...needsBrowser(),
  }, async () => {
    await using browser = await openBrowser();
    const context = await browser.newContext();
    context.setDefaultTimeout(120_000);
    const errors: Error[] = [];
    const open = async ({ url }: Copy) => {
      const page = (await context.newPage()).on("pageerror", (error) => errors.push(error));
      await page.goto(url);
      assertEquals(errors, []);
      await page.getByText("Connected").waitFor();
      return page;
    };
    await withCopies("./editor.ts", {}, async (copies) => {
      const pages = await Promise.all(copies.map(open));
      const type = (...words: string[]) =>
        Promise.all(pages.map((page, i) => page.locator("textarea").pressSequentially(words[i]!)));
      await type("abc", "def", "<ü😀");
      await agree(pages, "abcdef<ü😀");
      const owner = copies[(await Promise.all(copies.map(ownsAny))).indexOf(true)]!;
      await Promise.all([type("ghi", "jkl", "mno"), owner.kill()]);
      await type("p", "q", "r");
      owner.start();
      const all = "abcdef<ü😀ghijklmnopqr";
      await agree(pages, all);
      await Promise.all(pages.map((page) => page.close()));
      await agree([await open(owner)], all);
      assertEquals(errors, []);
    });
  });
});
