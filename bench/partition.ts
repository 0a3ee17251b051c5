// deno-lint-ignore-file no-console
/**
 * Measures planning in CPU time, which other programs on the machine disturb least, and prints tables:
 * `node bench/partition.ts`. By the clock: `deno bench bench/partition_bench.ts`.
 */
import process from "node:process";
import { partitioner, plan } from "../cluster/coordination/placement/mod.ts";

const ROUNDS = 8;

/** The first and the best round, in milliseconds of CPU time of all threads. */
function cpuMs(work: () => void): readonly [first: number, best: number] {
  const rounds = Array.from({ length: ROUNDS }, () => {
    const before = process.cpuUsage();
    work();
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000;
  });
  return [rounds[0]!, Math.min(...rounds)];
}

const lines = [
  "# Partitions: measurements",
  "",
  `Measured by \`node bench/partition.ts\` on ${new Date().toISOString().slice(0, 10)}.`,
  "",
  `Node ${process.version}, ${process.arch}. CPU time of all threads; of ${ROUNDS} rounds the best, and the first, in which code is still compiled.`,
  "",
  "| plan | best | first |",
  "| --- | ---: | ---: |",
];
for (const [partitions, replicas, count] of [[1_024, 3, 51], [4_096, 7, 1_000]] as const) {
  const members = Array.from({ length: count + 1 }, (_, i) => ({ name: `node-${i}` }));
  const input = { partitions, replicas, members: members.slice(1) };
  const rows: (readonly [string, () => void])[] = [["all new", () => void plan(input)]];
  const current = plan(input).replicas.map((replicas) => ({ replicas }));
  rows.push(
    ["nothing to do", () => void plan({ ...input, current })],
    ["one joins", () => void plan({ ...input, members, current })],
    ["one leaves", () => void plan({ ...input, members: members.slice(2), current })],
  );
  for (const [name, work] of rows) {
    const [first, best] = cpuMs(work).map((ms) => `${ms.toFixed(1)} ms`);
    lines.push(`| ${partitions} × ${replicas} on ${count} members: ${name} | ${best} | ${first} |`);
  }
}

const KEYS = 200_000;
const keys = Array.from({ length: 8_192 }, (_, i) => `user:${i * 7_919}`);
lines.push("", "| `partition(key)` | a second |", "| --- | ---: |");
for (const hash of ["xxh64", "md5"] as const) {
  const partition = partitioner(64, hash);
  const [, best] = cpuMs(() => {
    for (let i = 0; i < KEYS; i++) partition(keys[i & 8_191]!);
  });
  lines.push(`| ${hash} | ${(KEYS / best / 1_000).toFixed(1)} million |`);
}
console.log(lines.join("\n"));
