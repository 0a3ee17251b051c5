// @ts-nocheck: test code
/**
 * Checks the transcripts in `testdata/`. Run this file with `UPDATE_TRANSCRIPTS=1` to regenerate
 * their output, then review the diff.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { env } from "node:process";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { runTranscript } from "./_harness_transcript.ts";

const permissions = needs("read", "env");

describe("transcripts", permissions, () => {
  if (permissions.skip !== false) return;
  const folder = new URL("./testdata/", import.meta.url);
  const files = readdirSync(folder).filter((name) => name.endsWith(".txt")).sort();
  const isUpdate = env["UPDATE_TRANSCRIPTS"] === "1";
  for (const name of files) {
    it(name, () => {
      const url = new URL(name, folder);
      const file = readFileSync(url, "utf8");
      const now = runTranscript(file);
      if (isUpdate) writeFileSync(url, now);
      else assertEquals(now.split("\n"), file.replaceAll("\r\n", "\n").split("\n"));
    });
  }

  it("are all present", () => assert(files.length >= 20));
});
