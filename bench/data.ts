// deno-lint-ignore-file no-console
/**
 * `deno task bench:data [PART…] [--runtime node|bun|deno] [--callers N] [--seconds N] [--rounds N] [--megabytes N] [--release NAME]…`: figures of
 * `cluster.store()`. The parts: `memory`, `disk`, `reads`, `backup` and `capacity` (a million entries), beside Redis, which need `redis-server`;
 * `mixed`, default reads with 5 % writes and a Hono route that reads twice, beside one Redis;
 * `queue`, beside BullMQ on it; `queue-clients`, only its rows for client workers; `queue-limits`, the cost of limits per key;
 * `partitions`, 64 against 1,024; `contention` on one key; `observed`, the cost of metrics and tracing;
 * `encryption`, writes with and without it;
 * `mounted` in a default server, beside `join()`; `lru`, hit rates; `scale`, from 3 to 10 members; `http`, a plain route; `sync`,
 * that example over HTTP; `move`, data goes to a new member under writes; `kill`, how long writes pause;
 * `restart`, a killed member takes back 300,000 BullMQ jobs, three times with adds and three without. With `persist`, on a PostgreSQL
 * that they start: `postgres-writes`, `postgres-reads`, `postgres-queues`, `postgres-recovery` and `postgres-idle`, the
 * traffic of idle members.
 *
 * `memory`, `disk` and `restart` run the built package, and take each `--release`, such as 0.3.0, as a further side. In the first two and in
 * `reads`, `mounted` and `encryption`, the sides take turns in slices of 400 ms until each has run for `--seconds`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { packages } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { commands } from "./commands.ts";
import { backup } from "./data/backup.ts";
import type { Bench, Rows } from "./data/harness.ts";
import { capacity } from "./data/capacity.ts";
import { encryption } from "./data/encryption.ts";
import { plainRoute } from "./data/http.ts";
import { mounted } from "./data/mounted.ts";
import { observed } from "./data/observed.ts";
import { besideBullmq, clientWorkers, limitsPerKey } from "./data/queue.ts";
import { readMostly } from "./data/read_mostly.ts";
import { reads } from "./data/reads.ts";
import { restart } from "./data/restart.ts";
import { syncExample } from "./data/sync_example.ts";
import { kill, move } from "./data/under_writes.ts";
import { contention, lru, partitions, scale } from "./data/workloads.ts";
import {
  postgresIdle,
  postgresQueues,
  postgresReads,
  postgresRecovery,
  postgresWrites,
} from "./data/postgres/parts.ts";
import { writes } from "./data/writes.ts";
import { installedProjects, releasesNamed } from "./installed.ts";

const parts = new Map<string, (bench: Bench) => Promise<Rows>>([
  ["memory", (bench) => writes(bench, false)],
  ["disk", (bench) => writes(bench, true)],
  ["mounted", mounted],
  ["encryption", encryption],
  ["reads", reads],
  ["mixed", readMostly],
  ["capacity", capacity],
  ["backup", backup],
  ["queue", besideBullmq],
  ["queue-clients", clientWorkers],
  ["queue-limits", limitsPerKey],
  ["partitions", partitions],
  ["contention", contention],
  ["observed", observed],
  ["lru", lru],
  ["scale", scale],
  ["http", plainRoute],
  ["sync", syncExample],
  ["move", move],
  ["restart", restart],
  ["kill", kill],
  ["postgres-writes", postgresWrites],
  ["postgres-reads", postgresReads],
  ["postgres-queues", postgresQueues],
  ["postgres-recovery", postgresRecovery],
  ["postgres-idle", postgresIdle],
]);

help(import.meta.url);
const { values, positionals } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      runtime: { type: "string", default: "node" },
      callers: { type: "string", default: "200" },
      seconds: { type: "string", default: "3" },
      rounds: { type: "string", default: "3" },
      megabytes: { type: "string", default: "1000" },
      release: { type: "string", multiple: true, default: [] },
    },
  }));
if (positionals.some((name) => !parts.has(name))) {
  usage(`Cannot measure as PART must be of ${[...parts.keys()]}: current value is ${positionals}`);
}
if (!commands.has(values.runtime)) {
  usage(
    `Cannot measure as 'runtime' must be node, bun or deno: current value is ${values.runtime}`,
  );
}
const count = integerFlag("measure", "rounds", values.rounds, 1);
const releases = releasesNamed("measure", values.release);
await packages();
let projects: ReturnType<Bench["projects"]> | undefined;
const bench: Bench = {
  projects: () => projects ??= installedProjects(releases),
  callers: integerFlag("measure", "callers", values.callers, 1),
  ms: 1_000 * integerFlag("measure", "seconds", values.seconds, 1),
  megabytes: integerFlag("measure", "megabytes", values.megabytes, 1),
  command: await commands.get(values.runtime)!(),
};

for (const name of positionals.length > 0 ? positionals : parts.keys()) {
  const rounds: Rows[] = [];
  while (rounds.length < count) rounds.push(await parts.get(name)!(bench));
  const columns = Object.keys(Object.values(rounds[0]!)[0]!);
  console.log(
    `\n${name}: ${values.runtime}, medians of ${count}, load ${Deno.loadavg()[0]!.toFixed(1)}`,
  );
  console.log(`| | ${columns.join(" | ")} |\n| --- |${" ---: |".repeat(columns.length)}`);
  Object.keys(rounds[0]!).forEach((row, i) => {
    const figures = columns.map((column) =>
      median(rounds.map((one) => Object.values(one)[i]![column]!))
    )
      .map((one) => one.toLocaleString("en", { maximumFractionDigits: one < 100 ? 1 : 0 }));
    console.log(`| ${row} | ${figures.join(" | ")} |`);
  });
}
