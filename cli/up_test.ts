// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { freePorts } from "../tests/_free_ports.ts";
import { needs } from "../tests/_needs.ts";
import { VirtualClock } from "../tests/support/virtual_clock.ts";
import { exits, startCommand } from "./_harness.ts";
import { Members } from "./commands/up_processes.ts";

/** After this long, a timer or socket counts as having kept `up` alive. */
const HANG_MS = 15_000;

/** Ports for three copies. Those that `up` finds for 0 are ephemeral, so a busy machine may reuse one first. */
async function portOptions() {
  for (let tries = 0; tries < 100; tries++) {
    const ports = await freePorts(6);
    if (ports[5] === ports[0] + 5) return [`--port=${ports[0]}`, `--app-port=${ports[3]}`];
  }
  throw new Error("Cannot find six consecutive free ports");
}

describe("up", needs("posix", "net", "run", "read", "write", "env", "sys"), () => {
  it("starts three processes, which the other commands find with their secret, and ends them", {
    timeout: 150_000,
  }, async () => {
    const place = { cwd: mkdtempSync(`${tmpdir()}/cli-`) };
    const file = `${place.cwd}/.cluster/secret`;
    const up = startCommand(["up", "--port", "0", "--json"], place);
    try {
      await up.writes("out", "\n");
      const { url, members } = JSON.parse(up.out);
      assertEquals(statSync(file).mode & 0o777, 0o600);
      assert(!up.out.includes(readFileSync(file, "utf8").trim()));
      const page = await fetch(url, { headers: { accept: "text/html" } });
      assertStringIncludes(await page.text(), 'data-member="c"');
      assertStringIncludes(
        (await exits(1, ["up", "--port", new URL(url).port], place)).err,
        "is in use",
      );
      await exits(0, ["drain", "c"], place);

      process.kill(members[0].pid, "SIGKILL");
      await up.writes("err", "a has ended");
      assertStringIncludes((await exits(0, ["top", "--count", "1"], place)).out, "as b sees it");
      up.stdin.write("\n");
      await up.writes("err", "a starts again");

      up.signal("SIGINT");
      assertEquals((await up.ended).code, 0);
      assert(!existsSync(`${place.cwd}/.cluster/ports`));
    } finally {
      up.signal("SIGKILL");
      await up.ended;
      rmSync(place.cwd, { recursive: true });
    }
  });

  it("kills a program one second after SIGTERM", async () => {
    const app = fileURLToPath(new URL("./testdata/app_main.ts", import.meta.url));
    const members = new Members(
      ["127.0.0.1:0"],
      crypto.randomUUID(),
      { words: [app], ports: [0] },
      false,
    );
    const [{ pid }] = members.start();
    const [{ kill }, { setTimeout }] = [process, globalThis];
    const clock = new VirtualClock(0);
    const signals = [];
    process.kill = (to, signal) => signals.push([to, signal, clock.now()]);
    globalThis.setTimeout = (fire, ms) => void clock.setTimer(ms, fire);
    const ended = members.end();
    clock.run(60_000);
    [process.kill, globalThis.setTimeout] = [kill, setTimeout];
    process.kill(pid, "SIGKILL");
    await ended;
    assertEquals(signals, [[pid, "SIGTERM", 0], [pid, "SIGKILL", 1_000]]);
  });

  it("keeps the data for the same number of members, unless CK_DIR is false", {
    timeout: 150_000,
  }, async () => {
    const folder = mkdtempSync(`${tmpdir()}/cli-`);
    const app = fileURLToPath(new URL("./testdata/app_main.ts", import.meta.url));
    const visit = async (count, CK_DIR = "") => {
      const ports = CK_DIR ? ["--port=0", "--app-port=0"] : await portOptions();
      const args = ["up", app, ...ports, `--dir=${folder}`, "--json"];
      await using up = startCommand([...args, `--members=${count}`], { cwd: ".", env: { CK_DIR } });
      await up.writes("out", "\n");
      const [{ port }] = JSON.parse(up.out).members;
      await up.writes("err", ` on ${port}\n`);
      const text = await (await fetch(`http://127.0.0.1:${port}`)).text();
      up.signal("SIGINT");
      await up.endWithin(HANG_MS);
      return text;
    };
    try {
      const visits = [await visit(3), await visit(1), await visit(1, "false"), await visit(3)];
      assertEquals(visits, ["a 1", "a 1", "a 1", "a 2"]);

      const place = { cwd: ".", env: { CK_DIR: "", CK_CLUSTER_NAME: "other" } };
      const args = ["up", "--port=0", `--dir=${folder}`, "--members=1"];
      await using renamed = startCommand(args, place);
      await renamed.writes("err", `move its data in ${folder}/data-1 away`);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it("gives no copy a member's port as its PORT", async () => {
    const place = { cwd: mkdtempSync(`${tmpdir()}/cli-`) };
    const app = fileURLToPath(new URL("./testdata/app_main.ts", import.meta.url));
    const [port] = await freePorts(1);
    try {
      const args = ["up", app, "--members=1", `--port=${port}`, `--app-port=${port}`];
      const { err } = await exits(1, args, place);
      assertStringIncludes(err, `port ${port} is in use: give another --app-port`);
    } finally {
      rmSync(place.cwd, { recursive: true });
    }
  });

  it("runs copies of a program with a PORT each and prefixed logs, and ends them", {
    timeout: 150_000,
  }, async () => {
    const place = { cwd: mkdtempSync(`${tmpdir()}/cli-`) };
    const app = fileURLToPath(new URL("./testdata/app_main.ts", import.meta.url));
    // Deno looks for its import map from the working directory on.
    const args = ["up", app, ...await portOptions(), `--dir=${place.cwd}`, "--json"];
    const up = startCommand([...args, "--", "--greeting"], { cwd: "." });
    try {
      await up.writes("out", "\n");
      const { members } = JSON.parse(up.out);
      assert(members, up.out + up.err);
      for (const [at, { name, port }] of members.entries()) {
        await up.writes("err", `${name} | --greeting on ${port}\n`);
        assertEquals(await (await fetch(`http://127.0.0.1:${port}`)).text(), `${name} ${at + 1}`);
      }
      up.signal("SIGINT");
      assertEquals((await up.endWithin(HANG_MS)).code, 0);
      assertStringIncludes(up.err, "c | ignores SIGTERM\n");
      for (const { pid } of members) assertThrows(() => process.kill(pid, 0));
      assertStringIncludes((await exits(2, ["up", "absent.ts"], place)).err, "no file absent.ts");
    } finally {
      up.signal("SIGTERM");
      await up.ended;
      rmSync(place.cwd, { recursive: true });
    }
  });
});
