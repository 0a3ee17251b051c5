// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { needs } from "../tests/_needs.ts";
import { COMMANDS, helpOf } from "./grammar.ts";

const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const variables = (text) => new Set(text.match(/\b([A-Z]+(_[A-Z]+)+|TERM)\b/g));

describe("--help", needs("read"), () => {
  const named = variables(
    [undefined, ...COMMANDS.keys()].flatMap((name) => helpOf(name)).join("\n"),
  );

  it("names the same environment variables as the manual", () => {
    assert(named.has("CK_SECRET"));
    assertEquals(named, variables(read("../docs/reference/cli.md")));
  });

  it("names exactly the variables that the commands read", () => {
    const lines = readdirSync(new URL(".", import.meta.url), { recursive: true })
      // up_member.ts reads only a variable that up has set.
      .filter((file) => file.endsWith(".ts") && !/_test|_harness|testdata|up_member/.test(file))
      .flatMap((file) => read(file).match(/.*(process\.env|styleText\(|dirVariable\().*/g) ?? [])
      // These functions read variables for us.
      .map((line) => line.replace("styleText(", "FORCE_COLOR NO_COLOR TERM "))
      .map((line) => line.replace("dirVariable(", "CK_DIR "));
    assertEquals(named, variables(lines.join("\n")));
  });
});
