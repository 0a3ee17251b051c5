// @ts-nocheck: test code
import { execFile } from "node:child_process";
import process from "node:process";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { assertEquals } from "@std/assert";
import { needs } from "../../tests/_needs.ts";

it("the settings example shares a flag and loses no increment", {
  ...needs("net", "read", "run", "env"),
  timeout: 60_000,
}, async () => {
  const flags = "Deno" in globalThis ? ["run", "-A"] : ["--conditions=source"];
  const program = fileURLToPath(new URL("./settings.ts", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, program], {
    timeout: 50_000,
  });
  assertEquals(stdout, "c enabled the new checkout\nstarts: 1, 2, 3\nsettings left: starts\n");
});
