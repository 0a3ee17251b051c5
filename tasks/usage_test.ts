// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { needs } from "../tests/_needs.ts";
import { descriptionOf, tasksOf } from "./usage.ts";

const root = new URL("../", import.meta.url);
const reading = needs("read");
// The tests are generated from these files, so without read permission there are none.
const { tasks } = JSON.parse(
  reading.skip ? '{"tasks":{}}' : readFileSync(new URL("deno.json", root), "utf8"),
) as { tasks: Readonly<Record<string, string>> };

describe("--help", () => {
  it("descriptionOf() extracts the leading doc comment", () => {
    const source =
      "// a directive\n/**\n * Does it: `task`.\n *\n * More.\n *\n * @module\n */\nx();\n" +
      "/** Another. */\n";
    assertEquals(descriptionOf(source), "Does it: `task`.\n\nMore.");
    assertEquals(descriptionOf("x();\n/** Not the first. */\n"), "");
  });

  it("lists the members of a family of tasks", reading, () => {
    assertEquals(tasksOf("sim"), ["sim:agreement", "sim:ci", "sim:cluster"]);
  });

  for (const [task, command] of Object.entries(tasks)) {
    const [, file] = /^deno run -A ([^ ]+)/.exec(command) ?? [];
    if (file === undefined || task.startsWith("test:")) continue;
    it(`deno task ${task} prints its usage`, () => {
      const source = readFileSync(new URL(file, root), "utf8");
      assert(descriptionOf(source).includes(`deno task ${task}`), descriptionOf(source));
      assert(/help\(import\.meta\.url[,)]|flags\.help/.test(source), "it does not ask for --help");
    });
  }
});
