/**
 * `deno task containers:check [deno|bun]… [--tarball FILE]` types the commands of
 * `docs/operating/containers.md` under writes, with podman as the engine. It builds and starts the
 * files of `examples/deploy/`, takes a backup, replaces each container, runs `down` and `up`, kills
 * one, restores, and scales one service from 3 to 6 and back. No acknowledged write may be lost.
 * The default is both runtimes. `--tarball` names a package to install instead of these sources.
 *
 * It needs root on Linux, Debian's `podman`, `runc`, `netavark`, `aardvark-dns` and `iptables`, and
 * npm's registry. It takes Docker's `docker-compose` from the folder in `COMPOSE_BIN`, or from
 * `PATH`. Its containers have a network of their own, and it uses no existing engine or image. The
 * logs stay in a temporary folder if a step fails.
 *
 * @module
 */
import { copyFileSync, cpSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, resolve } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { endProgramsAtExit, Program, thisRuntime } from "../../tests/support/program.ts";
import { packed } from "../packed.ts";
import { requireNamespaces, requirePrograms, UNSHARE } from "../prerequisites.ts";
import { rootFolder, run, runtime } from "../runtimes.ts";
import { choice, help, parseOrExit, usage } from "../usage.ts";
import { importBaseImage } from "./base_image.ts";
import { Engine } from "./engine.ts";
import { Terminal } from "./terminal.ts";

const ACTION = "check containers";
const RUNTIMES = ["deno", "bun"] as const;
/** A shell as process 1 reaps the monitors of containers, which podman orphans. */
const INIT = ["sh", "-c", '"$@"; exit $?', "init"];

help(import.meta.url);
const { values: flags, positionals } = parseOrExit(
  ACTION,
  () => parseArgs({ allowPositionals: true, options: { tarball: { type: "string" } } }),
);
const chosen = positionals.map((name) => choice(ACTION, "RUNTIME", name, RUNTIMES));
if (flags.tarball !== undefined && !existsSync(flags.tarball)) {
  usage(`Cannot ${ACTION} as 'tarball' must be a file: current value is ${flags.tarball}`);
}

const { COMPOSE_BIN, PATH } = process.env;
if (COMPOSE_BIN) process.env.PATH = `${resolve(COMPOSE_BIN)}:${PATH}`;
requireNamespaces(ACTION);
requirePrograms(
  ACTION,
  ["podman", "runc", "iptables", "ip", "curl", "openssl"],
  "install podman, runc, netavark, aardvark-dns, iptables, iproute2, curl and openssl",
);
requirePrograms(
  ACTION,
  ["docker-compose"],
  "set COMPOSE_BIN to its folder. The conda-forge package is docker-compose",
);

// No registry is reachable from the namespaces.
const driver = `${rootFolder}tasks/containers/driver.ts`;
await run(Deno.execPath(), ["cache", "--quiet", driver]);
const tarball = flags.tarball ?? await packed();
endProgramsAtExit();

async function check(name: typeof RUNTIMES[number], folder: string): Promise<boolean> {
  const clone = `${folder}/cluster-src`;
  cpSync(`${rootFolder}examples/deploy`, `${clone}/examples/deploy`, { recursive: true });
  copyFileSync(tarball, `${clone}/${basename(tarball)}`);
  const terminal = new Terminal(folder);
  await terminal.type("Create the project");
  if (name === "bun") await terminal.type("Choose the runtime");

  await using builder = new Engine(folder, "builder");
  // podman mounts its storage, which must end with the command.
  const isolated = ["unshare", ...UNSHARE.filter((flag) => flag !== "--net")];
  const command = await runtime(name);
  await importBaseImage([...isolated, ...builder.podman], folder, { name, command });
  await builder.start([...isolated, ...INIT]);
  const { code } = await new Program(
    ["unshare", ...UNSHARE, ...INIT, ...thisRuntime(), driver, folder, name],
    {
      env: { DENO_NO_UPDATE_CHECK: "1", NO_PROXY: "*", no_proxy: "*" },
      onLine: console.log,
      echoErrors: true,
    },
  ).ended;
  return code === 0;
}

const names = chosen.length > 0 ? chosen : RUNTIMES;
let failed = 0;
for (const name of names) {
  // Under the repository, npm and Deno would find its packages.
  const folder = mkdtempSync(`${tmpdir()}/containers-`);
  const hasPassed = await check(name, folder).catch((error) => {
    console.log(`FAILED ${name}\n`, error);
    return false;
  });
  rmSync(hasPassed ? folder : `${folder}/storage`, { recursive: true, force: true });
  if (!hasPassed) {
    failed++;
    console.log(`The logs are in ${folder}`);
  }
}
console.log(`containers: ${names.length - failed} passed, ${failed} failed`);
process.exit(failed > 0 ? 1 : 0);
