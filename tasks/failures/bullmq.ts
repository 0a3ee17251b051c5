// deno-lint-ignore-file no-console
/**
 * `deno task bullmq:failures [--only WORD]`: BullMQ adds and runs jobs and flows in two of three members
 * and in a client, while members are killed, deployed and partitioned. The processes use all three
 * runtimes, each in a network namespace. Needs root on Linux, iproute2, nftables, PostgreSQL, and
 * about five minutes. Exit codes: 0 success, 1 failure, 2 usage error or missing requirement.
 */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { parseArgs } from "node:util";
import { endProgramsAtExit, Program, thisRuntime } from "../../tests/support/program.ts";
import { allCommands, run } from "../runtimes.ts";
import { help, parseOrExit, usage } from "../usage.ts";
import type { TrialConfig } from "./bullmq/deployment.ts";
import { TRIALS } from "./bullmq/trials.ts";

const ACTION = "try failures under BullMQ";
const UNSHARE = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const TIMEOUT_MS = 400_000;

help(import.meta.url);
const { only = "" } =
  parseOrExit(ACTION, () => parseArgs({ options: { only: { type: "string" } } })).values;
const names = Object.keys(TRIALS).filter((name) => name.includes(only));
if (names.length === 0) {
  usage(`Cannot ${ACTION} as it has only these: ${Object.keys(TRIALS).join("; ")}`);
}
const probe = "ip link add type bridge; nft add table ip t; pg_config";
if (spawnSync("unshare", [...UNSHARE, "sh", "-ec", probe]).status !== 0) {
  usage(`Cannot ${ACTION} as it needs root, and: apt-get install iproute2 nftables postgresql`);
}
// The namespaces reach no registry.
const programs = ["driver", "process"].map((name) => `${import.meta.dirname}/bullmq/${name}.ts`);
await run(process.execPath, ["cache", "--quiet", ...programs]);
const commands = await allCommands();
endProgramsAtExit();
let passed = 0;
for (const trial of names) {
  const directory = mkdtempSync(`${tmpdir()}/ck-bullmq-`);
  chmodSync(directory, 0o755); // PostgreSQL runs as another user
  const config: TrialConfig = { trial, directory, commands };
  const driver = new URL("./bullmq/driver.ts", import.meta.url);
  const { code, output } = await new Program(
    ["unshare", ...UNSHARE, ...thisRuntime(), driver, JSON.stringify(config)],
    { env: { DENO_NO_UPDATE_CHECK: "1", NO_PROXY: "*", no_proxy: "*" }, timeoutMs: TIMEOUT_MS },
  ).ended;
  console.log(`${code === 0 ? "ok" : "FAILED"} ${trial}: ${output.trimEnd()}`);
  if (code !== 0) console.log(`The logs are in ${directory}`);
  else rmSync(directory, { recursive: true });
  passed += Number(code === 0);
}
console.log(`bullmq:failures: ${passed} passed, ${names.length - passed} failed`);
process.exit(passed === names.length ? 0 : 1);
