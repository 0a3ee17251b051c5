// deno-lint-ignore-file no-console
/**
 * `deno task bench:client [calls|watch|etcd|migration|limits] [deno|bun|node]` measures a routed
 * call against a direct one, the propagation of a change to 1,000 clients and to 100 that read
 * etcd, migration against plain HTTP, and the accuracy of its limits. The last two need Go.
 *
 * @module
 */
import { median } from "../kit/pure/median.ts";
import { startEtcd } from "../cluster/coordination/etcd/client/_harness.ts";
import { commandOf, goClient, type Moved, startMember } from "../tests/interop/grpc/processes.ts";
import { rootFolder, type RuntimeName } from "../tasks/runtimes.ts";
import { help, usage } from "../tasks/usage.ts";

async function* outside(what: string, name: RuntimeName): AsyncGenerator<string> {
  await using etcd = what === "etcd" ? await startEtcd() : undefined;
  await using member = await startMember(name, etcd && { endpoints: etcd.endpoints });
  const [command, ...flags] = await commandOf(name);
  const { stdout, success } = await new Deno.Command(command!, {
    args: [
      ...flags,
      `${rootFolder}bench/client/caller.ts`,
      what,
      etcd?.endpoints[0] ?? member.addr,
    ],
    env: { BUN_CONFIG_MAX_HTTP_REQUESTS: "2000" }, // 256 by default
    stderr: "inherit",
  }).output();
  if (!success) throw new Error(`Cannot measure as the caller failed on ${name}`);
  yield new TextDecoder().decode(stdout).trim();
}

function secondsOf({ status, message, seconds }: Moved): number {
  if (status !== "OK") throw new Error(`Cannot measure as a transfer failed: ${message}`);
  return seconds;
}

async function* migration(name: RuntimeName): AsyncGenerator<string> {
  const go = await goClient();
  await using member = await startMember(name);
  for (const [entries, bytes] of [[1_500, 64_000], [30_000, 1_000]] as const) {
    const rates = {
      pull: [] as number[],
      get: [] as number[],
      push: [] as number[],
      put: [] as number[],
    };
    for (let round = 0; round < 3; round++) {
      for (const verb of ["push", "put", "pull", "get"] as const) {
        const addr = verb === "push" || verb === "pull" ? member.grpc : `${member.http}/bytes`;
        rates[verb].push(
          entries * bytes / 1e6 / secondsOf(await go(verb, addr, { entries, bytes })),
        );
      }
    }
    yield [`${bytes / 1_000} kB`, ...Object.values(rates).map((all) => median(all).toFixed(0))]
      .join(" | ");
  }
}

async function* limits(name: RuntimeName): AsyncGenerator<string> {
  const go = await goClient();
  const cells: string[] = [];
  for (const limit of [{ entriesPerSecond: 1_000 }, { bytesPerSecond: 10_000_000 }]) {
    await using member = await startMember(name, { limits: limit });
    const load = { entries: 3_000, bytes: 10_000 - 8 }; // with its keys, three seconds by either limit
    for (const verb of ["push", "pull"] as const) {
      cells.push((3 / secondsOf(await go(verb, member.grpc, load))).toFixed(2));
    }
  }
  yield cells.join(" | ");
}

const tables: Record<
  string,
  readonly [heads: string, rows: (name: RuntimeName) => AsyncIterable<string>]
> = {
  calls: [
    "direct, µs | `client.call()` | `client.fetch()` | direct with a timeout",
    (name) => outside("calls", name),
  ],
  watch: [
    "one client | median of 1,000 | last of 1,000 | last, worst change",
    (name) => outside("watch", name),
  ],
  etcd: [
    "one client | median of 100 | last of 100 | last, worst change",
    (name) => outside("etcd", name),
  ],
  migration: ["value | gRPC out | HTTP out | gRPC in | HTTP in", migration],
  limits: ["entries in | entries out | bytes in | bytes out", limits],
};
const runtimes = ["deno", "bun", "node"] as const;

function chosen<T extends string>(all: readonly T[]): readonly T[] {
  const named = all.filter((one) => Deno.args.includes(one));
  return named.length > 0 ? named : all;
}

help(import.meta.url);
const unknown = Deno.args.find((word) => ![...Object.keys(tables), ...runtimes].includes(word));
if (unknown !== undefined) usage(`Cannot measure ${unknown}: see --help`);
for (const what of chosen(Object.keys(tables))) {
  const [heads, rows] = tables[what]!;
  console.log(
    `\n| runtime | ${heads} | load |\n| - |${" -: |".repeat(heads.split("|").length + 1)}`,
  );
  for (const name of chosen(runtimes)) {
    for await (const row of rows(name)) {
      console.log(`| ${name} | ${row} | ${Deno.loadavg()[0]!.toFixed(1)} |`);
    }
  }
}
