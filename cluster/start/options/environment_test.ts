// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { spawnSync } from "node:child_process";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { needs } from "../../../tests/_needs.ts";

const IS_DENO = "Deno" in globalThis;
const SLOW = { timeout: 120_000 };
const ALLOW_ENV = ["--allow-env=CLUSTER_SECRET,CLUSTER_SEEDS,POD_IP"];

/** What a member in a process of its own logs about its environment. */
function warnings(secret: string, permissions: readonly string[]): string {
  const file = fileURLToPath(new URL("./testdata/member_main.ts", import.meta.url));
  const flags = IS_DENO ? ["run", "--no-prompt", "--allow-net", ...permissions] : [];
  const { status, stderr } = spawnSync(process.execPath, [...flags, file], {
    env: { ...process.env, CLUSTER_SECRET: secret },
    encoding: "utf8",
    timeout: 50_000,
  });
  assertEquals(status, 0, stderr);
  return stderr.match(/CLUSTER_.*/g)?.join("\n") ?? "";
}

describe("CLUSTER_SECRET", needs("net", "read", "run", "env", "sys"), () => {
  it("gets one warning if it is empty", SLOW, () => {
    assertMatch(warnings("", ALLOW_ENV), /^CLUSTER_SECRET is empty.*$/);
  });

  it("gets no warning if it has a value", SLOW, () => {
    assertEquals(warnings("hush", ALLOW_ENV), "");
  });

  it("gets a warning if Deno denies access", { ...SLOW, skip: !IS_DENO }, () => {
    assertMatch(warnings("hush", []), /^CLUSTER_SECRET.*--allow-env.*\nCLUSTER_SEEDS.*--allow-env/);
  });
});
