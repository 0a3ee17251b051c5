// deno-lint-ignore-file no-console
/**
 * `deno task bench:size [--members N] [--processes N] [--lease-ms N] [--partitions N] [--megabytes N] [--timeout-s N] [--runtime node|bun|deno]`: a large
 * cluster over real sockets, with the five voters alone and all others in `--processes`. Every member calls a store and an object on every other, so that all
 * streams are open. Then one member, which holds `--megabytes`, closes, and the counts are checked. Exits with 1 if a call fails, a count is
 * wrong, or the cluster does not become healthy. Each process needs about 7 × members² / processes file descriptors.
 *
 * @module
 */
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { startRemote } from "../tests/support/remote.ts";
import { packages } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { commands } from "./commands.ts";
import type { functions } from "./size/members.ts";

const IDLE_S = 20;
const REPLICAS = 3;
/** Each has its own process, as Raft's timeouts do not grow with a long lease. */
const VOTERS = 5;

help(import.meta.url);
const { values } = parseOrExit("measure", () =>
  parseArgs({
    options: {
      members: { type: "string", default: "100" },
      processes: { type: "string", default: "10" },
      "lease-ms": { type: "string", default: "20000" },
      partitions: { type: "string", default: "256" },
      megabytes: { type: "string", default: "1" },
      "timeout-s": { type: "string", default: "300" },
      runtime: { type: "string", default: "node" },
    },
  }));
if (!commands.has(values.runtime)) {
  usage(
    `Cannot measure as 'runtime' must be node, bun or deno: current value is ${values.runtime}`,
  );
}
const count = integerFlag("measure", "members", values.members, REPLICAS + 1);
const megabytes = integerFlag("measure", "megabytes", values.megabytes);
const settings = {
  leaseMs: integerFlag("measure", "lease-ms", values["lease-ms"], 500),
  partitions: integerFlag("measure", "partitions", values.partitions, count),
  timeoutMs: 1_000 * integerFlag("measure", "timeout-s", values["timeout-s"], 1),
};
await packages();
const command = await commands.get(values.runtime)!();
const remotes = Array.from(
  { length: Math.min(count, VOTERS + integerFlag("measure", "processes", values.processes, 1)) },
  () => startRemote<typeof functions>(command, new URL("./size/members.ts", import.meta.url)),
);
const first = remotes[0]!;
const onAll = <T>(call: (remote: typeof first) => Promise<T>) => Promise.all(remotes.map(call));

async function timed(what: string, act: () => Promise<unknown>): Promise<void> {
  const sinceMs = performance.now();
  await act();
  console.log(`| ${what} | ${((performance.now() - sinceMs) / 1_000).toFixed(1)} s |`);
}

async function perMember(): Promise<Readonly<Record<"cpuMs" | "bytes" | "files", number>>> {
  const all = await onAll((remote) => remote.call("usage"));
  const mean = (field: "cpuMs" | "bytes" | "files") =>
    all.reduce((sum, one) => sum + one[field], 0) / count;
  return { cpuMs: mean("cpuMs"), bytes: mean("bytes"), files: mean("files") };
}

try {
  console.log(`| ${count} members in ${remotes.length} processes on ${values.runtime} | |`);
  console.log("| --- | ---: |");
  await timed("all have joined, and are balanced", async () => {
    const seeds = [await first.call("join", "m0", [], settings)];
    let joined = 1;
    for (let batch = remotes.slice(1, VOTERS); joined < count; batch = remotes.slice(VOTERS)) {
      await Promise.all(
        batch.slice(0, count - joined)
          .map((remote) => remote.call("join", `m${joined++}`, seeds, settings)),
      );
      console.error(`${joined} members after ${Math.round(performance.now() / 1_000)} s`);
    }
    await onAll((remote) => remote.call("settled", count));
  });
  const keys = await first.call("keys");
  for (const streams of ["opening the streams", "on open streams"]) {
    await timed(
      `${2 * count * keys.length} calls, from each member to each, ${streams}`,
      () => onAll((remote) => remote.call("increment", keys)),
    );
  }
  const before = await perMember();
  await setTimeout(IDLE_S * 1_000);
  const { cpuMs, bytes, files } = await perMember();
  console.log(`| idle CPU per member | ${((cpuMs - before.cpuMs) / IDLE_S).toFixed(1)} ms/s |`);
  console.log(`| memory per member | ${(bytes / 1e6).toFixed(0)} MB |`);
  console.log(`| file descriptors per member | ${files.toFixed(0)} |`);
  await first.call("fill", megabytes * 1e6 * count / REPLICAS);
  await timed(`a member with ${megabytes} MB closes`, () => remotes.at(-1)!.call("close"));
  await onAll((remote) => remote.call("settled", count - 1));
  await first.call("verify", keys, 2 * count);
  console.log("\nAll counts are right.");
} finally {
  const reports = await Promise.allSettled(remotes.map((remote) => remote.call("usage")));
  const warnings = reports.flatMap((one) => one.status === "fulfilled" ? one.value.warnings : []);
  for (
    const [message, times] of Map.groupBy(warnings, ([message]) => message.replace(/\d+/g, "N"))
  ) {
    console.log(`logged ${times.reduce((sum, [, n]) => sum + n, 0)} times: ${message}`);
  }
  await onAll((remote) => remote.end());
}
