/**
 * `deno task network` runs real members in network namespaces, drops their packets in the kernel,
 * and checks safety and recovery times. It needs root on Linux; see tasks/network/README.md.
 *
 *     NAME…                    named schedules; --all runs all of them
 *     --sample                 CI's schedules, which are skipped without the privileges
 *     --random N [--seed S]    the random schedules of seeds S to S + N - 1
 *     [OPTIONS] 'STEP; STEP'   a schedule of your own
 *
 *     --parallel K             runs K schedules at once
 *     --list                   prints the selected schedules, or the named ones, and runs none
 *     --keep                   also keeps the logs of schedules that pass
 *
 * Exit codes: 0 success, 1 failure, 2 usage error or missing requirement.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { parseArgs } from "node:util";
import { goTool } from "../../tests/interop/kinds.ts";
import { endProgramsAtExit, Program, thisRuntime } from "../../tests/support/program.ts";
import { UNSHARE } from "../prerequisites.ts";
import { allCommands, packages, rootFolder, run } from "../runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../usage.ts";
import type { RunConfig } from "./fleet.ts";
import { parseSchedule, SCHEDULE_FLAGS, type Setup } from "./schedule.ts";
import { NAMED, randomSchedule, SAMPLE } from "./schedules.ts";

const ACTION = "check the network";
const HERE = `${rootFolder}tasks/network`;
const CACHE = `${rootFolder}.runtimes/network`;

interface Selected {
  readonly name: string;
  readonly schedule: string;
  readonly seed: number;
}

help(import.meta.url);
const { values: flags, positionals, tokens } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    tokens: true,
    options: {
      ...SCHEDULE_FLAGS,
      all: { type: "boolean" },
      sample: { type: "boolean" },
      list: { type: "boolean" },
      keep: { type: "boolean" },
      random: { type: "string", default: "0" },
      seed: { type: "string", default: "1" },
      parallel: { type: "string" },
    },
  }));
const parallel = integerFlag(ACTION, "--parallel", flags.parallel ?? (flags.sample ? "2" : "1"), 1);

function select(): Selected[] {
  const seed = integerFlag(ACTION, "--seed", flags.seed);
  const length = integerFlag(ACTION, "--random", flags.random);
  const known = new Map(Object.entries({ ...NAMED, ...SAMPLE }));
  const words = [...positionals, ...flags.sample ? Object.keys(SAMPLE) : []];
  if (flags.all || flags.list && words.length + length === 0) words.push(...Object.keys(NAMED));
  const overrides = tokens.flatMap((token) =>
    token.kind === "option" && token.name in SCHEDULE_FLAGS
      ? [token.rawName, token.value ?? []].flat()
      : []
  );
  return [
    ...words.map((word) => ({
      name: known.has(word) ? word : "custom",
      schedule: known.get(word) ?? word,
      seed,
    })),
    ...Array.from({ length }, (_, at) => seed + at)
      .map((seed) => ({ name: `seed-${seed}`, schedule: randomSchedule(seed), seed })),
  ].map((one) => ({ ...one, schedule: [one.schedule, ...overrides].join(" ") }));
}

/** Exits unless this machine can run the setups. */
function checkRequirements(setups: readonly Setup[]): void {
  const requirePrivilege = (what: string, script: string) => {
    if (spawnSync("unshare", [...UNSHARE, "sh", "-ec", script]).status === 0) return;
    const reason = `this process may not create ${what}, which needs root on Linux`;
    if (!flags.sample) usage(`Cannot ${ACTION} as ${reason}`);
    console.log(`SKIPPED: ${reason}\nnetwork: 0 passed, 0 failed`);
    process.exit(0);
  };
  requirePrivilege("namespaces", "true");
  const packageOf: Record<string, string> = Object.assign(
    { ip: "iproute2", nft: "nftables" },
    ...setups.map(({ coordination, delay, tls }) => ({
      ...coordination === "etcd" && { etcd: "etcd-server" },
      ...coordination === "postgres" && { pg_config: "postgresql" },
      ...Number(delay) > 0 && { vde_switch: "vde-switch", wirefilter: "vde-wirefilter" },
      ...tls && { openssl: "openssl" },
    })),
  );
  const missing = Object.entries(packageOf)
    .flatMap(([program, name]) =>
      spawnSync("sh", ["-c", `command -v ${program}`]).status === 0 ? [] : name
    );
  if (missing.length > 0) {
    usage(`Cannot ${ACTION} as programs are missing: apt-get install ${missing.join(" ")}`);
  }
  requirePrivilege(
    "bridges and packet filters",
    "ip link add type bridge; ip link add type veth; nft add table ip t",
  );
}

/** Builds and downloads everything, since the namespaces reach no registry. */
async function prepare(): Promise<Pick<RunConfig, "porcupine" | "runtimes">> {
  const porcupine = `${CACHE}/porcupine`;
  if (!existsSync(`${rootFolder}node_modules`)) await packages();
  await run(
    await goTool(),
    ["build", "-buildvcs=false", "-o", porcupine, "."],
    `${HERE}/porcupine`,
  );
  await run(process.execPath, ["cache", "--quiet", `${HERE}/driver.ts`, `${HERE}/member.ts`]);
  return {
    porcupine,
    runtimes: await allCommands(),
  };
}

async function passes({ name, schedule, seed }: Selected): Promise<boolean> {
  const directory = mkdtempSync(`${tmpdir()}/ck-network-${name}-`);
  chmodSync(directory, 0o755); // PostgreSQL runs as another user
  mkdirSync(`${directory}/data`);
  const config: RunConfig = { ...tools, schedule, seed, directory };
  const title = `--- ${name}: ${schedule}`;
  if (parallel === 1) console.log(title);
  const { code, output } = await new Program(
    ["unshare", ...UNSHARE, ...thisRuntime(), `${HERE}/driver.ts`, JSON.stringify(config)],
    {
      env: {
        NODE_COMPILE_CACHE: `${CACHE}/node`,
        DENO_NO_UPDATE_CHECK: "1",
        NO_PROXY: "*",
        no_proxy: "*",
      },
      timeoutMs: 900_000,
      ...parallel === 1 && { onLine: console.log, echoErrors: true },
    },
  ).ended;
  if (parallel > 1) console.log(`${title}\n${output.trimEnd()}`);
  const isKept = code !== 0 || flags.keep;
  writeFileSync(`${directory}/report.txt`, `${title}\n${output}`);
  rmSync(isKept ? `${directory}/data` : directory, { recursive: true });
  console.log(
    `${code === 0 ? "ok" : "FAILED"} ${name}${isKept ? `; logs are in ${directory}` : ""}\n`,
  );
  return code === 0;
}

const selected = select();
if (selected.length === 0) usage(`Cannot ${ACTION} as no schedule is selected: see --help`);
const setups = selected.map(({ schedule }) =>
  parseOrExit(ACTION, () => parseSchedule(schedule).setup)
);
if (flags.list) {
  for (const { name, schedule } of selected) console.log(name.padEnd(22), schedule);
  process.exit(0);
}
checkRequirements(setups);
const tools = await prepare();
endProgramsAtExit();
const waiting = selected.values();
const failed: string[] = [];
await Promise.all(Array.from({ length: parallel }, async () => {
  for (const one of waiting) if (!await passes(one)) failed.push(one.name);
}));
if (failed.length > 0) console.log(`failed: ${failed.join(" ")}`);
console.log(`network: ${selected.length - failed.length} passed, ${failed.length} failed`);
process.exit(failed.length === 0 ? 0 : 1);
