// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { readFileSync, writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { temporaryDirectory } from "../../tests/released/fixtures.ts";
import { rotatingSample, sourceDigest } from "../checkout.ts";
import { rootFolder, RUNTIMES } from "../runtimes.ts";
import { alternatesRuntimes, canDifferByRuntime, kindOf, testFiles } from "../test_tiers.ts";
import { RECIPES } from "../tools/recipes.ts";
import { Journal } from "./journal.ts";
import { ciPlan, type Plan, releasePlan } from "./plans.ts";
import { nextJob } from "./schedule.ts";

const filesOn = ({ threaded: _, ...plan }: Plan, runtime: string) =>
  Object.values(plan).flat().flatMap(({ test }) => test?.runtime === runtime ? test.files : [])
    .sort();

describe("the plans", needs("read", "env"), () => {
  it("run every test on Deno in CI, and on every runtime before a release", async () => {
    const [ci, release] = [ciPlan(1), await releasePlan(1)];
    assertEquals(filesOn(ci, "deno"), testFiles());
    for (const runtime of RUNTIMES) {
      assertEquals(filesOn(release, runtime), testFiles());
      assert(filesOn(ci, runtime).includes("tests/embedding/processes_test.ts"));
    }
    const { tasks } = JSON.parse(readFileSync(`${rootFolder}deno.json`, "utf8"));
    for (const plan of [ci, release]) {
      const names = Object.values(plan).flat().map(({ name }) => name);
      assertEquals(new Set(names).size, names.length);
      assertEquals(names.filter((name) => !(name.split(" ")[2]! in tasks)), []);
    }
  });

  it("run each file that can differ on Bun and Node in CI, a sampled one for one seed of four", () => {
    const plans = [0, 1, 2, 3].map((seed) => ciPlan(seed));
    const expected = testFiles().filter(canDifferByRuntime)
      .flatMap((file) => Array(alternatesRuntimes(file) ? 1 : 4).fill(file));
    for (const runtime of ["bun", "node"]) {
      assertEquals(plans.flatMap((plan) => filesOn(plan, runtime)).sort(), expected);
    }
    const onBun = filesOn(plans[0], "bun").filter(alternatesRuntimes);
    assert(onBun.length > 0);
    assertEquals(filesOn(plans[0], "node").filter((file) => onBun.includes(file)), []);
  });

  it("have the same batches of tests, so that a release check can adopt CI's results", async () => {
    const namesOf = ({ threaded: _, ...plan }: Plan) =>
      Object.values(plan).flat().filter(({ test }) => test).map(({ name }) => name);
    const release = new Set(namesOf(await releasePlan(1)));
    for (const seed of [0, 1, 2, 3]) {
      assertEquals(namesOf(ciPlan(seed)).filter((name) => !release.has(name)), []);
    }
  });

  it("run the jobs that may write dist/ one at a time", async () => {
    const writers = Object.values(await releasePlan(1)).flat()
      .filter(({ name }) => /^deno task (build|install:check|tools:check \S+)$/.test(name));
    assertEquals(writers.length, 2 + Object.keys(RECIPES).length);
    for (const running of writers) {
      for (const waiting of writers) {
        assertEquals(
          nextJob({ running: [running], waiting: [waiting], cores: 8, slots: 8 }),
          undefined,
        );
      }
    }
    const { packed: [{ after }], static: jobs } = ciPlan(1);
    assertEquals(after, jobs.find(({ name }) => name.endsWith(" build")).name);
  });
});

describe("an edit of Markdown", needs("read", "write", "env"), () => {
  it("concerns only the jobs that read it", () => {
    const jobs = Object.values(ciPlan(1, { each: true })).flat();
    const ignores = (part) => jobs.find(({ name }) => name.includes(part)).ignoresMarkdown;
    const readers = [
      "--only static",
      "--only examples",
      "task build",
      "tests/docs_test",
      "cli/help_test",
    ];
    assertEquals(readers.filter(ignores), []);
    assert(["sim:ci", "superseded_test"].every(ignores));
  });

  it("voids their passes in CI, but not in a release check", () => {
    using dir = temporaryDirectory();
    const journal = new Journal(dir.path, "old");
    journal.append({ name: "docs", failed: 0, markdownDigest: "old" });
    journal.append({ name: "code", failed: 0 });
    const passed = (digest) =>
      ["docs", "code"].filter((name) => new Journal(dir.path, digest).hasPassed(name)).join();
    assertEquals(["old", "new", undefined].map(passed), ["docs,code", "code", "docs,code"]);
  });
});

describe("kindOf()", () => {
  const cases = [
    ["pure", { "a/b_test.ts": 'import { it } from "node:test";\n// no setTimeout' }],
    ["pure", { "a/b_test.ts": 'needs("env")' }],
    ["io", { "a/b_test.ts": 'needs("env", "net")' }],
    ["io", { "a/b_test.ts": "needsEtcd()" }],
    ["io", { "a/b_test.ts": "setTimeout(done)" }],
    ["io", { "a/b_test.ts": 'import { a } from "./_harness.ts"', "a/_harness.ts": '"node:net"' }],
    ["platform", { "a/b_test.ts": "", "a/b.ts": "new DataView(bytes)" }],
    ["platform", { "a/wire/b_test.ts": "" }],
  ] as const;
  for (const [kind, files] of cases) {
    it(`is ${kind} for ${JSON.stringify(files)}`, () => {
      assertEquals(kindOf(Object.keys(files)[0]!, (path) => files[path] ?? ""), kind);
    });
  }
});

describe("sourceDigest()", needs("read", "write", "env"), () => {
  it("changes with the sources, but not with generated files", () => {
    using dir = temporaryDirectory();
    const after = (file: string, text: string, only?: string) => {
      writeFileSync(`${dir.path}/${file}`, text);
      return sourceDigest(only, `${dir.path}/`);
    };
    assertNotEquals(after("a.ts", "1"), after("a.ts", "2"));
    assertEquals(after("a.ts", "1"), after(".npmignore", "2"));
    assertEquals(after("a.md", "1", "code"), after("a.md", "2", "code"));
    assertNotEquals(after("a.ts", "1", "code"), after("a.ts", "2", "code"));
    for (const only of ["markdown", undefined]) {
      assertNotEquals(after("a.md", "1", only), after("a.md", "2", only));
    }
  });
});

describe("rotatingSample()", () => {
  it("moves with the seed, and repeats no item", () => {
    const sample = (count: number, seed: number) =>
      rotatingSample([..."abcde"], count, seed).join("");
    assertEquals(
      [sample(2, 0), sample(2, 1), sample(2, 9), sample(9, 1)],
      ["ac", "bd", "eb", "bcdea"],
    );
  });
});
