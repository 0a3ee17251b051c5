// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { existsSync, writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { needs } from "../../tests/_needs.ts";
import { temporaryDirectory } from "../../tests/released/fixtures.ts";
import { Program, thisRuntime } from "../../tests/support/program.ts";

const SLOW = { timeout: 120_000 };
const ON_NODE = { ...SLOW, skip: "Deno" in globalThis || "Bun" in globalThis };
const file = (name) => new URL(`./testdata/${name}_main.ts`, import.meta.url);

async function resultOf(scenario, env = {}, flags = []) {
  const command = [...thisRuntime(), ...flags, file("surroundings"), scenario];
  await using program = new Program(command, { env, detached: true });
  return JSON.parse((await program.waitFor("it ends", () => /result (.*)\n/.exec(program.out)))[1]);
}

describe("a member's thread", needs("posix", "net", "read", "write", "run", "env", "sys"), () => {
  it("has the settings of a replaced process.env, and no others", SLOW, async () => {
    using dir = temporaryDirectory();
    const env = { CK_ADVERTISE: "localhost:1", CK_DIR: `${dir.path}/unused` };
    assertEquals(await resultOf("replacedEnv", env), [["a", "b"], "127.0.0.1"]);
    assertEquals(existsSync(env.CK_DIR), false);
  });

  it("grants locks, runs tasks and fires alarms with a mocked Date", SLOW, async () => {
    assertEquals(await resultOf("mockedDate"), ["held", "sent", "rang", true]);
  });

  it("ignores foreign messages on its port, such as those of node --watch", SLOW, async () => {
    const env = { ENGINE_FILE: fileURLToPath(file("chatty_engine")) };
    assertEquals(await resultOf("plain", env, ON_NODE.skip ? [] : ["--watch"]), 1);
  });

  it("runs no preload again, except a loader that it needs", ON_NODE, async () => {
    using dir = temporaryDirectory();
    const [once, loader, engine] = ["run once.cjs", "loader.mjs", "engine.mjs"]
      .map((name) => `${dir.path}/${name}`);
    writeFileSync(once, `if (!require("node:worker_threads").isMainThread) throw new Error();`);
    const env = { NODE_OPTIONS: `--require "${once}" --max-old-space-size=500` };
    assertEquals(await resultOf("plain", env, ["--title", "test", "--import", once]), 1);

    writeFileSync(engine, `import { runEngine } from "virtual:engine"; runEngine();`);
    const target = JSON.stringify(new URL("../../engine.ts", import.meta.url));
    const hooks = `export const resolve = (name, context, next) =>
      next(name === "virtual:engine" ? ${target} : name, context);`;
    const url = JSON.stringify(`data:text/javascript,${encodeURIComponent(hooks)}`);
    writeFileSync(loader, `import { register } from "node:module"; register(${url});`);
    const flags = ["--import", once, "--import", loader];
    assertEquals(await resultOf("plain", { ENGINE_FILE: engine }, flags), 1);
  });
});
