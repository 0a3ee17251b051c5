// @ts-nocheck: test code
import process from "node:process";
import { it } from "node:test";
import { assertEquals } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { Story } from "./story.ts";

it("the example with its own maps loses no score in a scale-up under writes, or in a crash", {
  ...needs("net", "read", "run", "env", "posix"),
  timeout: 180_000,
}, async () => {
  const flags = "Deno" in globalThis ? ["run", "-A", "--no-check"] : ["--conditions=source"];
  const story = new Story("server-side", [[process.execPath, ...flags]], () => {});
  try {
    await story.play({ members: 3, keys: 100 });
  } finally {
    await story.close();
  }
  assertEquals(story.passed, 4);
});
