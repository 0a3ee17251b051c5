// deno-lint-ignore-file no-console
/**
 * `deno task bench:channels [--runtime deno|node|bun] [--seconds N] [--rounds N]`: three members beside three processes with ioredis and
 * `redis-server`. Each process publishes to one channel, and receives and decodes all messages. CPU time is that of all processes, Redis included.
 * A lost or reordered message ends the run.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { packages } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { commands } from "./commands.ts";
import type { Load } from "./channels/load.ts";
import type { functions as memberFunctions } from "./channels/member.ts";
import type { functions as clientFunctions } from "./channels/redis_client.ts";
import { installPeers } from "./objects/peers/packages.ts";
import { endProgramsAtExit } from "../tests/support/program.ts";
import { startRedis } from "./objects/redis.ts";
import { type Remote, startRemote } from "../tests/support/remote.ts";

/** Concurrent publishers in each process. */
const PUBLISHERS = [200, 8, 1];
const WARM_MS = 3_000;

interface System {
  readonly processes: readonly Remote<Load>[];
  readonly serverCpuMs: () => number;
  /** Messages published so far. */
  total: number;
}

async function measure(system: System, publishers: number, ms: number) {
  const sum = async (call: (one: Remote<Load>) => Promise<number>) =>
    (await Promise.all(system.processes.map(call))).reduce((a, b) => a + b);
  const cpuMs = async () => system.serverCpuMs() + await sum((one) => one.call("cpuMs"));
  const before = { total: system.total, cpuMs: await cpuMs(), ms: performance.now() };
  system.total = await sum((one) => one.call("publish", publishers, ms));
  await Promise.all(system.processes.map((one) => one.call("received", system.total)));
  const delivered = (system.total - before.total) * system.processes.length;
  return {
    perSecond: 1_000 * delivered / (performance.now() - before.ms),
    perCpuSecond: 1_000 * delivered / (await cpuMs() - before.cpuMs),
  };
}

help(import.meta.url);
const { values } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    options: {
      runtime: { type: "string", default: "deno" },
      seconds: { type: "string", default: "2" },
      rounds: { type: "string", default: "3" },
    },
  }));
if (!commands.has(values.runtime)) {
  usage(
    `Cannot measure as 'runtime' must be node, bun or deno: current value is ${values.runtime}`,
  );
}
const rounds = integerFlag("measure", "rounds", values.rounds, 1);
const ms = 1_000 * integerFlag("measure", "seconds", values.seconds, 1);
if (values.runtime !== "deno") await packages();
installPeers();
endProgramsAtExit();
const command = await commands.get(values.runtime)!();

await using redis = await startRedis(false);
const ports = await freePorts(3);
const program = (name: string) => new URL(`./channels/${name}.ts`, import.meta.url);
const members = ports.map(() => startRemote<typeof memberFunctions>(command, program("member")));
const clients = ports.map(() =>
  startRemote<typeof clientFunctions>(command, program("redis_client"))
);
try {
  await Promise.all(members.map((one, i) => one.call("join", { port: ports[i]!, seeds: ports })));
  await Promise.all(members.map((one) => one.call("settled", 3)));
  await Promise.all(clients.map((one) => one.call("connect", redis.port)));
  const systems = [
    { processes: members, serverCpuMs: () => 0, total: 0 },
    { processes: clients, serverCpuMs: () => redis.usage().cpuMs, total: 0 },
  ] as readonly unknown[] as readonly System[];
  for (const system of systems) {
    await Promise.all(system.processes.map((one, i) => one.call("subscribe", i)));
    await measure(system, PUBLISHERS[0]!, WARM_MS);
  }

  const load = Deno.loadavg()[0]!.toFixed(1);
  console.log(`Delivered messages: ${values.runtime}, medians of ${rounds}, load ${load}\n`);
  console.log(
    "| publishers | `channel`, per CPU second | Redis, per CPU second | ratio | `channel`, per second | Redis, per second |",
  );
  console.log(`|${" ---: |".repeat(6)}`);
  for (const publishers of PUBLISHERS) {
    const results = systems.map((): Awaited<ReturnType<typeof measure>>[] => []);
    for (let round = 0; round < rounds; round++) {
      for (const [i, system] of systems.entries()) {
        results[i]!.push(await measure(system, publishers, ms));
      }
    }
    const medians = (name: "perSecond" | "perCpuSecond") =>
      results.map((all) => Math.round(median(all.map((one) => one[name]))));
    const [ours, theirs] = medians("perCpuSecond") as [number, number];
    const cells = [
      3 * publishers,
      ours,
      theirs,
      (ours / theirs).toFixed(2),
      ...medians("perSecond"),
    ];
    console.log(`| ${cells.map((cell) => cell.toLocaleString("en")).join(" | ")} |`);
  }
} finally {
  await Promise.all([...members, ...clients].map((one) => one.end()));
}
