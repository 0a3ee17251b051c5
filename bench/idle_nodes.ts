// deno-lint-ignore-file no-console
/**
 * `deno task bench:idle [SUBJECT…] [--nodes N] [--seconds N] [--dist FOLDER] [--import NAME]`: the
 * memory and traffic of an idle node in a large cluster, mounted in a default server. The subjects
 * are `ckit`, which needs Go, and our node on `deno`, `bun` and `node`. Three nodes are measured,
 * each in its own process; the others are ours and share one, so that a small machine is not
 * overloaded. It needs Linux, and builds `dist/` first unless `--dist` names another build. Wire
 * bytes are those of the loopback interface, so nothing else may use that.
 *
 * @module
 */
import { delay } from "@std/async";
import { cpSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { build, rootFolder, runtime, type RuntimeName } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { goTool } from "../tests/interop/kinds.ts";
import { commandFor, endProgramsAtExit, eventually, Program } from "../tests/support/program.ts";

type Subject = "ckit" | RuntimeName;

const SUBJECTS: readonly string[] = ["ckit", "deno", "bun", "node"];
/** Time for the gossip and the extra state exchanges of the joins to end. */
const SETTLE_MS = 45_000;
/** The number of measured nodes, and of bare servers. */
const SAMPLES = 3;

interface Server {
  readonly port: number;
  readonly pid: number;
}

interface Stats {
  readonly peers: number;
  /** The server of ckit reports neither count. */
  readonly bytesSent?: number;
  readonly connectionBytesSent?: number;
}

const statsOf = async ({ port }: Server): Promise<Stats> =>
  await (await fetch(`http://127.0.0.1:${port}/stats`, { headers: { connection: "close" } }))
    .json();
const numberIn = (path: string, pattern: RegExp): number =>
  Number(pattern.exec(Deno.readTextFileSync(path))![1]);
const wireBytes = (): number => numberIn("/proc/net/dev", /\blo:\s*(\d+)/);
const memoryMb = (servers: readonly Server[], field: "VmRSS" | "RssAnon"): number =>
  median(servers.map(({ pid }) => numberIn(`/proc/${pid}/status`, RegExp(`${field}:\\s+(\\d+)`)))) *
  1_024 / 1e6;

/** Lays out a user's project. Outside `node_modules`, Deno would keep its own parse of each file. */
function install(folder: string, dist: string): void {
  const copy = (from: string, to = from) =>
    cpSync(resolve(rootFolder, from), resolve(folder, to), { recursive: true });
  copy("bench/footprint", ".");
  copy("node_modules/hono");
  copy("node_modules/@hono/node-server");
  copy(dist, "node_modules/@ck/cluster/dist");
  copy("package.json", "node_modules/@ck/cluster/package.json");
  Deno.writeTextFileSync(`${folder}/package.json`, "{}");
}

/** Builds the server with a node of ckit in `folder`, and returns its command. */
async function buildCkit(folder: string): Promise<readonly string[]> {
  const file = `${folder}/ckit`;
  const { code, output } = await new Program([await goTool(), "build", "-o", file, "."], {
    cwd: `${rootFolder}bench/ckit`,
  }).ended;
  if (code !== 0) throw new Error(`Cannot build bench/ckit: ${output}`);
  return [file];
}

async function measure(name: Subject, count: number, seconds: number): Promise<number[]> {
  await using programs = new AsyncDisposableStack();
  const cwd = Deno.makeTempDirSync();
  programs.defer(() => rmSync(cwd, { recursive: true }));
  install(cwd, values.dist ?? "dist");
  const host = name === "ckit" ? "deno" : name;
  const run = commandFor(await runtime(host), true);
  const command = name === "ckit" ? await buildCkit(cwd) : [...run, "server.mjs"];
  const start = async (...args: string[]): Promise<Server> => {
    const program = programs.use(new Program([...command, ...args], { cwd }));
    const line = () => /^\{"port".*$/m.exec(program.output)?.[0];
    await eventually("a server has started", line);
    const server: Server = JSON.parse(line()!);
    await (await fetch(`http://127.0.0.1:${server.port}/`)).text();
    return server;
  };
  const bare = await Promise.all(Array.from({ length: SAMPLES }, () => start()));
  const nodes: Server[] = [];
  while (nodes.length < Math.min(count, SAMPLES)) {
    const seeds = nodes.slice(0, 1).map(({ port }) => `127.0.0.1:${port}`);
    nodes.push(await start(values.import, ...seeds));
  }
  const args = [`${count - nodes.length}`, `127.0.0.1:${nodes[0]!.port}`];
  const peers = new Program([...run, "peers.mjs", ...args], { cwd });
  await programs.use(peers).waitFor(
    "all join",
    () => peers.out.includes("all have joined"),
    60_000 + 3_000 * count,
  );
  // Each request has a measured node at one end, or rarely at both.
  const wireShare = (count - 1) / (2 * count - nodes.length - 1) || 0;
  const stats = () => Promise.all(nodes.map(statsOf));
  await delay(SETTLE_MS);
  const [before, wireBefore] = [await stats(), wireBytes()];
  await delay(1_000 * seconds);
  const [wireAfter, after] = [wireBytes(), await stats()];
  const growth = (field: keyof Stats) =>
    after.reduce((sum, one, at) => sum + (one[field] ?? NaN) - (before[at]![field] ?? NaN), 0);
  return [
    Math.min(...[...before, ...after].map(({ peers }) => peers)),
    ...(["VmRSS", "RssAnon"] as const).flatMap((field) => {
      const totalMb = memoryMb(nodes, field);
      return [totalMb, totalMb - memoryMb(bare, field)];
    }),
    ...[growth("bytesSent"), growth("connectionBytesSent"), (wireAfter - wireBefore) * wireShare]
      .map((bytes) => bytes / nodes.length / seconds),
  ];
}

help(import.meta.url);
const { values, positionals } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      nodes: { type: "string", default: "151" },
      dist: { type: "string" },
      import: { type: "string", default: "@ck/cluster/membership" },
      seconds: { type: "string", default: "120" },
    },
  }));
if (positionals.some((name) => !SUBJECTS.includes(name))) {
  usage(
    `Cannot measure as SUBJECT must be ckit, deno, bun or node: current value is ${positionals}`,
  );
}
const count = integerFlag("measure", "nodes", values.nodes, 1);
const seconds = integerFlag("measure", "seconds", values.seconds, 1);
if (values.dist === undefined) await build();
endProgramsAtExit();
console.log(
  "| subject | smallest view | resident, MB | of that added by the node | " +
    "private, MB | of that added by the node | " +
    `packets, B/s | state exchanges, B/s | on the wire, B/s |\n| --- |${" ---: |".repeat(8)}`,
);
for (const name of positionals.length > 0 ? positionals : SUBJECTS) {
  const figures = await measure(name as Subject, count, seconds);
  const cells = figures.map((one) => Number.isNaN(one) ? "" : Number(one.toFixed(1)));
  console.log(`| ${name} | ${cells.join(" | ")} |`);
}
