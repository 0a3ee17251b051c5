/**
 * `deno task install:check` installs the npm package into empty folders outside the repository,
 * from the `npm pack` tarball and from a git URL. In each it runs the overview's cron job, an import
 * of every export, the CLI and a strict type check. It also checks the JSR package, as `deno pack`
 * emulates it; `--jsr` checks only that. `--hosts` checks only a linked copy, the oldest
 * runtimes, Elysia and `@hono/node-server` 1.x; `--linked` only the first of those. `--runtimes`
 * only compares the runtimes' packages for each system and processor with the registry.
 *
 * @module
 */
import { basename, dirname } from "node:path";
import { startCommand } from "../cli/_harness.ts";
import { withOtherHosts } from "./install_hosts.ts";
import { withLinkedCopy } from "./install_linked.ts";
import { withRuntimePackages } from "./install_runtimes.ts";
import { manifest } from "./package_copy.ts";
import { packed } from "./packed.ts";
import { packAsJsr } from "./publish.ts";
import { packages, rootFolder, run, runtime } from "./runtimes.ts";
import { help } from "./usage.ts";

help(import.meta.url);
await packages();
const { exports, version } = await manifest();
const tempDir = await Deno.makeTempDir({ prefix: "install-" });
const bun = await runtime("bun");
const node = await runtime("node");
const deno = [Deno.execPath(), "run", "-A"];
/** A `bin` runs on the first `node` in the path, which may be too old. */
const withNode = node === "node" ? [] : ["env", `PATH=${dirname(node)}:${Deno.env.get("PATH")}`];
const tsc = `${tempDir}/tools/node_modules/typescript/bin/tsc`;
const hono = "hono@5";
const NPM_MAJORS = [11, 12];
/** The exports that import an optional peer. All others must load without it. */
const PEERS: Readonly<Record<string, string>> = {
  "./adapters/bullmq": "bullmq@6",
  "./adapters/express-session": "express-session@1",
  "./adapters/rate-limiter-flexible": "rate-limiter-flexible@11",
  "./adapters/socket.io": "socket.io-adapter@2",
};
const withoutPeers = Object.keys(exports).filter((name) => !(name in PEERS));

/** Keeps these installs out of the user's package caches. */
const env = {
  BUN_INSTALL_CACHE_DIR: `${tempDir}/bun-cache`,
  CLUSTER_URL: "",
  NO_COLOR: "1",
  npm_config_audit: "false",
  npm_config_fund: "false",
  npm_config_update_notifier: "false",
};

let passed = 0;
let failed = 0;

/** Runs a command, and prints its output if it fails or does not match `expected`. */
async function step(
  what: string,
  command: readonly string[],
  cwd: string,
  expected = /(?:)/,
): Promise<boolean> {
  const from = performance.now();
  const { code, stdout, stderr } = await new Deno.Command(command[0]!, {
    args: command.slice(1),
    cwd,
    env,
    stdin: "null",
    signal: AbortSignal.timeout(300_000),
  }).output();
  const printed = new TextDecoder().decode(stdout);
  const isOk = code === 0 && expected.test(printed);
  if (isOk) passed += 1;
  else failed += 1;
  const seconds = ((performance.now() - from) / 1000).toFixed(1);
  console.log(`${isOk ? "ok    " : "FAILED"} ${what} (${seconds} s)`);
  if (!isOk) console.log(printed + new TextDecoder().decode(stderr));
  return isOk;
}

/** The overview's cron job, changed to use a free port and to exit after its first run. */
async function cronProgram(): Promise<string> {
  const page = await Deno.readTextFile(`${rootFolder}docs/overview.md`);
  return page.split(/^```.*\n/m).find((block) => block.includes("once(cluster"))!
    .replace("Cluster.join()", 'Cluster.join({ listen: "127.0.0.1:0" })')
    .replace("console.log(", "void cluster.close();\n$&");
}

/**
 * A program that imports every export, and fails if a class is bundled twice, which would break
 * `instanceof`.
 */
function everyExport(paths: readonly string[]): string {
  const names = paths.map((name) => `@ck/cluster${name.slice(1)}`);
  return names.map((name, i) => `import * as m${i} from "${name}";\n`).join("") +
    `const modules: object[] = [${names.map((_, i) => `m${i}`).join(", ")}];\n` +
    `if (m${
      names.indexOf("@ck/cluster/membership")
    }.Node !== m0.Node) throw new Error("two Nodes");\n` +
    `console.log(modules.filter((module) => Object.keys(module).length > 0).length, "modules");\n`;
}

/** The strictest settings of `tsc`, the library's declarations included. */
const strict = {
  strict: true,
  skipLibCheck: false,
  exactOptionalPropertyTypes: true,
  noFallthroughCasesInSwitch: true,
  noImplicitOverride: true,
  noImplicitReturns: true,
  noPropertyAccessFromIndexSignature: true,
  noUncheckedIndexedAccess: true,
  noUncheckedSideEffectImports: true,
  noUnusedLocals: true,
  noUnusedParameters: true,
  isolatedModules: true,
  verbatimModuleSyntax: true,
  target: "es2022",
  noEmit: true,
};

const files = {
  "package.json": JSON.stringify({ name: "user", type: "module" }),
  "first.ts": await cronProgram(),
  "all.ts": everyExport(withoutPeers),
  "nodenext.json": JSON.stringify({ compilerOptions: { ...strict, module: "nodenext" } }),
  "bundler.json": JSON.stringify({
    compilerOptions: { ...strict, module: "esnext", moduleResolution: "bundler" },
  }),
};

/** Creates a folder with a user's files. */
async function project(name: string, more: Readonly<Record<string, string>> = {}): Promise<string> {
  const folder = `${tempDir}/${name.replaceAll(" ", "-")}`;
  await Deno.mkdir(folder);
  for (const [file, text] of Object.entries({ ...files, ...more })) {
    await Deno.writeTextFile(`${folder}/${file}`, text);
  }
  return folder;
}

const count = withoutPeers.length;

/** Runs the cron job and the import of every export on one runtime. */
async function programs(name: string, command: readonly string[], folder: string): Promise<void> {
  await step(
    `${name}: the cron job`,
    [...command, "first.ts"],
    folder,
    /writes the report/,
  );
  const all = new RegExp(`^${count} modules`, "m");
  await step(`${name}: all ${count} exports`, [...command, "all.ts"], folder, all);
}

/** Runs the package's `bin` through its launcher, and then `up` until `status` reports healthy. */
async function commandLine(
  name: string,
  { launcher, runs }: Readonly<Record<"launcher" | "runs", readonly string[]>>,
  folder: string,
  main = "node_modules/@ck/cluster/cli/bin.mjs",
): Promise<void> {
  await step(`${name}: the command line`, [...launcher, "help"], folder, /^Usage: ck-cluster/);
  const bin = [...runs, main];
  const up = startCommand(["up", "--port=0", "--members=1"], { cwd: folder, env }, bin);
  try {
    await up.writes("out", "Ctrl-C");
    await step(`${name}: up, and status`, [...bin, "status", "--wait"], folder, /is healthy/);
  } finally {
    up.signal("SIGTERM");
    await up.ended;
  }
}

async function types(name: string, folder: string): Promise<void> {
  for (const resolution of ["nodenext", "bundler"]) {
    await step(`${name}: tsc, ${resolution}`, [node, tsc, "-p", `${resolution}.json`], folder);
  }
}

/** Commits the work tree to a temporary repository, for installs from a git URL. */
async function repository(): Promise<{ readonly url: string; readonly commit: string }> {
  const folder = `${tempDir}/repository`;
  const git = async (cwd: string, ...args: string[]) => {
    const { stdout, success } = await new Deno.Command("git", { args, cwd, stderr: "inherit" })
      .output();
    if (!success) throw new Error(`Cannot continue: 'git ${args.join(" ")}' failed`);
    return new TextDecoder().decode(stdout);
  };
  const listed = await git(rootFolder, "ls-files", "-co", "--exclude-standard", "-z");
  for (const path of listed.split("\0").filter(Boolean)) {
    await Deno.mkdir(dirname(`${folder}/${path}`), { recursive: true });
    await Deno.copyFile(rootFolder + path, `${folder}/${path}`);
  }
  await git(folder, "init", "--quiet");
  await git(folder, "add", "--all");
  const who = ["-c", "user.name=install", "-c", "user.email=install@localhost"];
  await git(folder, ...who, "commit", "--quiet", "--message=Work tree");
  return { url: `git+file://${folder}`, commit: (await git(folder, "rev-parse", "HEAD")).trim() };
}

/** The packages to install: a file in the parent folder, or a commit at a URL. */
interface Packages {
  readonly file: string;
  readonly url: string;
  readonly commit: string;
}

async function withNpm({ file, url }: Packages): Promise<void> {
  const fromFile = await project("npm file");
  if (await step("npm, file", ["npm", "install", file, hono], fromFile)) {
    await programs("Node, npm, file", [node], fromFile);
    await programs("Deno, npm's node_modules", deno, fromFile);
    await commandLine(
      "Node, npm, file",
      { launcher: [...withNode, "npx", "--no", "@ck/cluster"], runs: [node] },
      fromFile,
    );
    await commandLine("Deno, npm's node_modules", {
      launcher: [...deno, "npm:@ck/cluster"],
      runs: deno,
    }, fromFile);
    await types("npm, file", fromFile);
  }
  const all = Object.keys(exports);
  // The declarations of socket.io-adapter need Node's.
  const peers = await project("npm peers", {
    "all.ts": `/// <reference types="node" />\n${everyExport(all)}`,
  });
  if (
    await step(
      "npm, optional peers",
      ["npm", "install", file, hono, "@types/node@26", ...Object.values(PEERS)],
      peers,
    )
  ) {
    for (const [name, command] of Object.entries({ Node: [node], Bun: [bun], Deno: deno })) {
      await step(
        `${name}, optional peers: all ${all.length} exports`,
        [...command, "all.ts"],
        peers,
      );
    }
    await types("npm, optional peers", peers);
  }
  const readme = await Deno.readTextFile(`${rootFolder}README.md`);
  const args = /^npm (.*git\+URL.*)/m.exec(readme)![1]!.split(" ")
    .map((word) => word === "git+URL" ? url : word);
  for (const major of NPM_MAJORS) {
    const npm = [node, `${tempDir}/tools/node_modules/npm${major}/bin/npm-cli.js`];
    const fromGit = await project(`npm ${major} git`);
    if (await step(`npm ${major}, the README's command`, [...npm, ...args], fromGit)) {
      await programs(`Node, npm ${major}, git URL`, [node], fromGit);
    }
  }
}

async function withPnpm({ file, url, commit }: Packages): Promise<void> {
  const pnpm = [
    node,
    `${tempDir}/tools/node_modules/pnpm/bin/pnpm.mjs`,
    `--store-dir=${tempDir}/store`,
  ];
  const fromFile = await project("pnpm file");
  if (await step("pnpm, file", [...pnpm, "add", file, hono], fromFile)) {
    await programs("Node, pnpm, file", [node], fromFile);
    await types("pnpm, file", fromFile);
  }
  const fromGit = await project("pnpm git", {
    "pnpm-workspace.yaml": `allowBuilds:\n  "@ck/cluster@${url}#${commit}": true\n`,
  });
  if (await step("pnpm, git URL", [...pnpm, "add", url, hono], fromGit)) {
    await programs("Node, pnpm, git URL", [node], fromGit);
  }
}

async function withBun({ file, url }: Packages): Promise<void> {
  const fromFile = await project("bun file");
  if (await step("Bun, file", [bun, "add", file, hono], fromFile)) {
    await programs("Bun, file", [bun], fromFile);
  }
  const fromGit = await project("bun git");
  if (await step("Bun, git URL", [bun, "add", "--trust", url, hono], fromGit)) {
    await programs("Bun, git URL", [bun], fromGit);
    const launcher = [bun, "x", "--no-install", "--bun", "@ck/cluster"];
    await commandLine("Bun, git URL", { launcher, runs: [bun] }, fromGit);
    await types("Bun, git URL", fromGit);
  }
}

async function withDeno({ file }: Packages): Promise<void> {
  const unpacked = await project("deno unpacked", {
    "deno.json": JSON.stringify({
      nodeModulesDir: "auto",
      links: ["./package"],
      imports: { "@ck/cluster": `npm:@ck/cluster@^${version}`, hono: `npm:${hono}` },
    }),
  });
  await run("tar", ["-xzf", file], unpacked);
  await programs("Deno, unpacked", [...deno, "--check"], unpacked);
}

/** JSR's form is not bundled, and has no `bin` and no peers. It runs here with the oldest Hono. */
async function withJsr(): Promise<void> {
  const all = Object.keys(exports);
  const folder = await project("jsr", {
    "all.ts": everyExport(all),
    "mount.ts": `import type { Cluster, Node } from "@ck/cluster";
      import type { RaftNode } from "@ck/cluster/raft";
      import { Hono } from "hono";
      export const mount = (member: Cluster | Node | RaftNode) => new Hono().route("/", member.routes());`,
  });
  if (!await packAsJsr(`${folder}/jsr.tgz`)) throw new Error("Cannot continue: 'deno pack' failed");
  if (!await step("JSR", ["npm", "install", "./jsr.tgz", "hono@5.0.0"], folder)) return;
  await step("JSR: one Hono", ["npm", "ls", "--parseable", "hono"], folder, /^.*hono\n$/);
  // JSR would install `@std`, which `deno pack` omits as it is linked.
  await Deno.symlink(`${rootFolder}tasks/links`, `${folder}/node_modules/@std`);

  const main = "node_modules/@ck/cluster/cli/mod.js";
  for (const [name, runs] of Object.entries({ "Node, JSR": [node], "Bun, JSR": [bun] })) {
    await step(`${name}: all ${all.length} exports`, [...runs, "all.ts"], folder);
    await commandLine(name, { launcher: [...runs, main], runs }, folder, main);
  }
  await step("JSR: tsc", [node, tsc, "-p", "nodenext.json", "--skipLibCheck"], folder);
}

/** Counts an error outside any step as a failure. */
function recordError(error: unknown): void {
  failed += 1;
  console.log(error);
}

async function check(): Promise<void> {
  if (Deno.args.includes("--linked")) return await withLinkedCopy({ step, project }, rootFolder);
  if (Deno.args.includes("--runtimes")) return await withRuntimePackages({ step });
  const tools = `${tempDir}/tools`;
  await Deno.mkdir(tools);
  const npms = NPM_MAJORS.map((major) => `npm${major}@npm:npm@${major}`);
  await run(
    "npm",
    ["install", "--silent", "--prefix=.", "pnpm@12", "typescript@7", ...npms],
    tools,
  );
  if (Deno.args.includes("--jsr")) return await withJsr();
  const tarball = await packed(), file = basename(tarball);
  await Deno.copyFile(tarball, `${tempDir}/${file}`);
  const packages = { file: `../${file}`, ...await repository() };
  const installers = Deno.args.includes("--hosts")
    ? []
    : [withNpm, withPnpm, withBun, withDeno, withJsr, () => withRuntimePackages({ step })];
  const installs = [
    ...installers.map((install) => install(packages)),
    withLinkedCopy({ step, project }, `${tempDir}/repository`),
    withOtherHosts({ step, project }, packages.file),
  ];
  for (const ended of await Promise.allSettled(installs)) {
    if (ended.status === "rejected") recordError(ended.reason);
  }
}

try {
  await check();
} catch (error) {
  recordError(error);
} finally {
  await Deno.remove(tempDir, { recursive: true });
}
console.log(`install: ${passed} passed, ${failed} failed`);
if (failed > 0) Deno.exit(1);
