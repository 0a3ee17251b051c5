/**
 * Trials of the tutorial's server. `node trials.ts TRIAL RUNTIME` runs on Windows, in the tutorial's
 * project, so its kills and pipes are those of Windows. It imports no package.
 *
 * @module
 */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { endProgramsAtExit, eventually, Program } from "../../tests/support/program.ts";

/** Starts a file of the project on the runtime under test. */
type Start = (file: string, args?: readonly string[], env?: object) => Program;

const CLI = "node_modules/@ck/cluster/cli/bin.mjs";
const COPIES: readonly number[] = [0, 1, 2];
const PAGES: readonly string[] = Array.from({ length: 128 }, (_, i) => `page-${i}`);
const SECRET = { CK_SECRET: "the secret of the Windows trials" };

const memberAddr = (copy: number): string => `127.0.0.1:${7946 + copy}`;

async function get(url: string, connection: string = "close"): Promise<string> {
  const signal = AbortSignal.timeout(60_000);
  const response = await fetch(url, { signal, headers: { connection } });
  const text = await response.text();
  assert(response.ok, `${url} responded with ${response.status}: ${text}`);
  return text;
}

function visit(copy: number, page: string): Promise<string> {
  return get(`http://127.0.0.1:${3000 + copy}/${page}`);
}

async function count(copy: number, page: string): Promise<number> {
  return Number(/^visit (\d+)/.exec(await visit(copy, page))![1]);
}

async function visitAll(copy: number, expected: number): Promise<void> {
  await Promise.all(
    PAGES.map(async (page) => assert.equal(await count(copy, page), expected, page)),
  );
}

function healthy(size: number): Promise<void> {
  return eventually(`${size} members are healthy`, async () => {
    // A member takes `connection: close` for the sign of a proxy.
    const status = await get(`http://${memberAddr(0)}/cluster/status`, "keep-alive");
    const { health, members } = JSON.parse(status);
    return health.status === "healthy" && members.length === size;
  });
}

async function serve(start: Start, copy: number, env: object = {}): Promise<Program> {
  const program = start("app.mts", [], { PORT: String(3000 + copy), ...env });
  await program.writes("out", "ready");
  return program;
}

/** The settings of a member with seeds and a directory. */
function persistent(folder: string, copy: number): object {
  return {
    ...SECRET,
    CK_MEMBER: `member-${copy}`,
    CK_LISTEN: memberAddr(copy),
    CK_SEEDS: COPIES.map(memberAddr).join(),
    CK_DIR: join(folder, String(copy)),
  };
}

async function serveAll(start: Start, folder: string): Promise<Program[]> {
  const all = await Promise.all(COPIES.map((copy) => serve(start, copy, persistent(folder, copy))));
  await healthy(COPIES.length);
  return all;
}

async function tutorial(start: Start, runtime: string): Promise<string> {
  // Under Wine, Bun cannot open a relative path, such as the default of `--dir`. Node would find Deno's counter there.
  const dir = runtime === "deno" ? [] : ["--dir", resolve(`.${runtime}`)];
  const up = start(CLI, ["up", "app.mts", ...dir]);
  const ready = (times: number): Promise<boolean> =>
    up.waitFor("the copies are ready", () => up.out.match(/^[abc] \| ready/gm)?.length === times);
  await up.writes("out", "are up");
  await ready(3);
  assert.equal(await visit(0, "home"), "visit 1, served by a\n");
  assert.equal(await visit(1, "home"), "visit 2, served by b\n");
  assert.equal(await visit(2, "home"), "visit 3, served by c\n");
  process.kill(Number(/^c \| ready.* process (\d+)/m.exec(up.out)![1]), "SIGKILL");
  assert.equal(await visit(0, "home"), "visit 4, served by a\n");
  await up.writes("err", "Press Enter");
  up.stdin.write("\r\n");
  await ready(4);
  assert.equal(await visit(2, "home"), "visit 5, served by c\n");
  await healthy(3);
  return "five visits were counted through a kill and a restart";
}

/** Unconfigured copies find each other, and survive the kill of the one that began the cluster. */
async function failover(start: Start): Promise<string> {
  const first = await serve(start, 0);
  await Promise.all([serve(start, 1), serve(start, 2)]);
  await healthy(3);
  await visitAll(0, 1);
  await first.end();
  const sinceMs = performance.now();
  await visitAll(1, 2);
  const seconds = ((performance.now() - sinceMs) / 1_000).toFixed(1);
  await visitAll(2, 3);
  return `every key took a write within ${seconds} s of the kill`;
}

/** A directory is locked while its member runs. A kill of all members loses no acknowledged write. */
async function dir(start: Start): Promise<string> {
  const folder = mkdtempSync(resolve("data-"));
  const members = await serveAll(start, folder);
  const second = start("app.mts", [], { ...persistent(folder, 0), CK_LISTEN: memberAddr(3) });
  await second.writes("err", `as process ${members[0]!.pid}`);
  assert.match((await second.endWithin(60_000)).err, /uses it/);

  await visitAll(0, 1);
  const acknowledged = COPIES.map(() => 0);
  const writers = Promise.allSettled(COPIES.map(async (copy) => {
    while (true) acknowledged[copy] = await count(copy, `busy-${copy}`);
  }));
  await eventually("every member writes", () => acknowledged.every((value) => value >= 20));
  await Promise.all([...members.map((member) => member.end()), writers]);

  await serveAll(start, folder);
  await visitAll(1, 2);
  for (const [copy, value] of acknowledged.entries()) {
    const kept = await count(copy, `busy-${copy}`) - 1;
    assert(kept === value || kept === value + 1, `${value} were acknowledged, and ${kept} kept`);
  }
  return `${acknowledged.reduce((a, b) => a + b, PAGES.length)} writes survived`;
}

/** A second backup replaces the first one's file, and restores into a new cluster. */
async function backup(start: Start): Promise<string> {
  const folder = mkdtempSync(resolve("backups-"));
  const cli = async (command: string, file = join(folder, "shop.backup")): Promise<void> => {
    const args = [command, file, "--url", memberAddr(0)];
    const { code, output } = await start(CLI, args, SECRET).endWithin(120_000);
    assert.equal(code, 0, output);
  };
  const members = await serveAll(start, mkdtempSync(resolve("data-")));
  for (const round of [1, 2]) {
    await visitAll(0, round);
    await cli("backup");
  }
  await cli("backup", "-");
  assert.deepEqual(readdirSync(folder), ["shop.backup"]);
  await Promise.all(members.map((member) => member.end()));
  await serve(start, 0, { ...SECRET, CK_LISTEN: memberAddr(0) });
  await cli("restore");
  await visitAll(0, 3);
  return `${PAGES.length} keys were restored`;
}

/** Each returns a summary. */
export const TRIALS: Readonly<Record<string, (start: Start, runtime: string) => Promise<string>>> =
  {
    tutorial,
    failover,
    dir,
    backup,
  };

if (import.meta.main) {
  assert.equal(process.platform, "win32");
  const [trial, runtime] = process.argv.slice(2) as [string, string];
  const command = runtime === "deno" ? [runtime, "run", "-A"] : [runtime];
  const start: Start = (file, args = [], env = {}) =>
    new Program([...command, resolve(file), ...args], {
      env,
      echoErrors: true,
      onLine: console.log,
    });
  endProgramsAtExit();
  console.log(`passed: ${await TRIALS[trial]!(start, runtime)}`);
  process.exit(0);
}
