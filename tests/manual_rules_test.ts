// @ts-nocheck: test code
import { readdirSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { MAX_PROTOCOL, MIN_PROTOCOL } from "../cluster/coordination/core/levels.ts";
import { timingOf } from "../cluster/coordination/core/timing.ts";
import { codeBlocks, manualPages, root } from "./_harness_manual.ts";
import { needs } from "./_needs.ts";

const text = (path) => readFileSync(root + path, "utf8");

/** Every match in the manual, with its page. Line breaks count as spaces. */
const matches = (pattern, exceptPages = /^$/) =>
  manualPages().filter((page) => !exceptPages.test(page)).flatMap((page) =>
    (text(page).replaceAll(/\s+/g, " ").match(pattern) ?? []).map((match) => `${page}: ${match}`)
  );

describe("the manual's pages", needs("read"), () => {
  it("import nothing from Deno's standard library, which Node and Bun lack", () => {
    assertEquals(matches(/from "(jsr:)?@std\/[^"]*"/g), []);
  });

  it("import the toolkit from its subpaths, as do the examples and the doc comments", () => {
    const toolkit = [...text("mod.ts").matchAll(/{([^{}]*)} from "\.\/(?!cluster|kit)/g)]
      .flatMap(([, names]) => names.match(/\w+/g));
    assert(toolkit.includes("Node") && !toolkit.includes("Cluster"));
    const sources = readdirSync(root, { withFileTypes: true })
      .filter(({ name }) => !/^(\.|(node_modules|dist|bench|tasks|tests)$)/.test(name))
      .flatMap((entry) =>
        entry.isDirectory()
          ? readdirSync(root + entry.name, { recursive: true }).map((to) => `${entry.name}/${to}`)
          : entry.name
      )
      .filter((file) => /(?<!_test|CHANGELOG)\.(md|m?[jt]s)$/.test(file));
    const fromRoot = sources.flatMap((file) =>
      [...text(file).matchAll(/{([^{}]*)} (?:from |= require\()"@ck\/cluster"/g)]
        .map(([, names]) => names.match(/\w+/g))
        // A program with a `Cluster` has loaded the root anyway.
        .flatMap((names) => names.filter((name) => name !== "listen" || !names.includes("Cluster")))
        .filter((name) => toolkit.includes(name))
        .map((name) => `${file}: ${name}`)
    );
    assertEquals(fromRoot, []);
  });

  it("name the start of each optional library's range on JSR, which npm's range agrees with", () => {
    const { imports } = JSON.parse(text("deno.json"));
    const { peerDependencies, peerDependenciesMeta } = JSON.parse(text("package.json"));
    const page = text("docs/installation.md").replaceAll(/\s+/g, " ");
    // The package never imports OpenTelemetry.
    for (const name of Object.keys(peerDependenciesMeta).filter((name) => name[0] !== "@")) {
      const [, oldest] = imports[name].split("^");
      assert(page.includes(`\`${name}\` ${oldest}`), name);
      // On npm, a range may also admit earlier majors, which a range on JSR cannot.
      const range = peerDependencies[name];
      assert(
        range.startsWith(">=")
          ? parseInt(range.slice(2)) < parseInt(oldest)
          : range === `^${oldest}`,
        name,
      );
    }
  });

  it("have no command that downloads the unpublished package by its name", () => {
    const launcher = /\b(npx|bunx|pnpm dlx)( --bun| -y)* (@ck\/cluster|ck-cluster)/g;
    assertEquals([...matches(launcher), ...matches(/(npm|(?<!add )jsr):@ck\/cluster/g)], []);
  });

  it("keep the member open in the programs that a server starts from", () => {
    const closing = codeBlocks().filter(({ page, code, isSkipped }) =>
      page.startsWith("docs/guides/") && isSkipped && /await using \w+ = await Cluster/.test(code)
    );
    assertEquals(closing, []);
  });

  it("decode no chunk of a stream alone, which would damage a split character", () => {
    assertEquals(matches(/decode\(chunk\)/g), []);
  });

  it("list every option of Node", () => {
    const [body] = /interface NodeOptions [^]*?^}/m.exec(text("membership/options.ts"));
    const [table] = /^## Options[^]*?^## /m.exec(text("docs/modules/membership.md"));
    const names = body.match(/(?<=^ {2}readonly )\w+/gm);
    assertEquals(names.filter((name) => !table.includes(`\`${name}\``)), []);
  });

  it("give the latest protocol as the default of maxProtocol, as does its doc comment", () => {
    const [, listed] = /^\| `maxProtocol` +\| (\d+)/m.exec(text("docs/reference/options.md"));
    const [, lowest, byDefault] = /announces, which must be at least (\d+)\.[^@]*@default {(\d+)}/
      .exec(text("cluster/options.ts"));
    assertEquals([listed, byDefault, lowest].map(Number), [
      MAX_PROTOCOL,
      MAX_PROTOCOL,
      MIN_PROTOCOL,
    ]);
  });

  it("give each wait the time that its constant or interval has", () => {
    const rows = [
      ...text("docs/internals/timing.md").matchAll(
        /([\d.]+) s \| \[?`(\w+)`(?:\]\(\.\.\/\.\.\/(.+?)\))?/g,
      ),
    ];
    const timing = timingOf(2_500);
    assert(rows.length > 30);
    for (const [, seconds, name, file] of rows) {
      // Options have their defaults in the reference.
      if (file === undefined && !(name in timing)) continue;
      const ms = timing[name] ??
        new RegExp(`const ${name} = ([\\d_]+);`).exec(text(file))?.[1].replaceAll("_", "");
      assertEquals(ms / 1_000, Number(seconds), name);
    }
  });

  it("quote only messages that exist, in the page on troubleshooting", () => {
    const sources = ["cluster", "cli", "dashboard", "transport"].flatMap((folder) =>
      readdirSync(root + folder, { recursive: true }).map((file) => `${folder}/${file}`)
    ).filter((file) => /(?<!_test)\.ts$/.test(file)).map(text).join("");
    const quotes = text("docs/troubleshooting.md").replaceAll(/\s+/g, " ").match(/`[^`]*`/g)
      .map((quote) => quote.slice(1, -1)).filter((quote) => quote.split(" ").length > 2);
    assert(quotes.length > 15);
    assertEquals(
      quotes.flatMap((quote) => quote.split(" … ")).filter((part) => !sources.includes(part)),
      [],
    );
  });

  it("cite no issue numbers", () => {
    assertEquals(
      matches(/\bissues? #?\d+|\/(issues|pull)\/\d+|(\/[\w.-]+|[ (])#\d+(?![\w-])/gi),
      [],
    );
  });

  it("leave protocol levels and earlier releases to the pages on upgrades and formats", () => {
    assertEquals(
      matches(
        /\bprotocol (level )?\d|\b(at|below|from) level \d|(?<![\d.])0\.[1-3]\.0(?!\.\d)/gi,
        /\/(upgrading|protocol-levels|formats)\.md$/,
      ),
      [],
    );
  });

  it("begin each guide with an example on a real network, except that on testing", () => {
    const blocks = codeBlocks().filter(({ page }) => page.startsWith("docs/guides/"));
    const first = blocks.filter(({ page }, index) => page !== blocks[index - 1]?.page);
    assertEquals(
      first.filter(({ code }) => code.includes("memory(")).map(({ page }) => page),
      ["docs/guides/testing.md"],
    );
  });

  it("begin each section of a guide with code", () => {
    const guides = manualPages().filter((page) => page.startsWith("docs/guides/"));
    assertEquals(guides.flatMap((page) => text(page).match(/^## .*(?=\n\n(?!```))/gm) ?? []), []);
  });

  it("list every exported value under its path, and no other", async () => {
    const listed = new Map();
    for (
      const [, path, names] of text("docs/reference/exports.md").matchAll(
        /^\| `(\/.*?)` +\|(.*?)\|/gm,
      )
    ) {
      listed.set(`.${path}`, [...listed.get(`.${path}`) ?? [], ...names.match(/(?<=`)\w+(?=`)/g)]);
    }
    const { ".": rootModule, ...modules } = JSON.parse(text("deno.json")).exports;
    const valuesOf = async (file) =>
      Object.keys(await import(new URL(`../${file}`, import.meta.url).href));
    assertEquals([...listed.keys()].sort(), Object.keys(modules).sort());
    for (const [path, file] of Object.entries(modules)) {
      assertEquals(listed.get(path).sort(), (await valuesOf(file)).sort(), `the values of ${path}`);
    }
    const all = [...listed.values()].flat();
    for (const name of await valuesOf(rootModule)) assert(all.includes(name), name);
  });
});
