/**
 * `deno task bench:large [bytes|page|japanese]… [--runtime deno|node|bun]… [--client] [--dir] [--rounds N]`: one process
 * writes ten of the largest values at once to three members that have a secret, while each member writes small values to
 * other partitions. Each round has a fresh cluster.
 *
 *     --client   a client writes the large values, and not a member
 *     --dir      the members save to disk
 *
 * @module
 */
import { parseArgs } from "node:util";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { startRemote } from "../tests/support/remote.ts";
import { commands } from "./commands.ts";
import type { Rows } from "./data/harness.ts";
import { printMedians } from "./subjects.ts";
import type { functions, Kind } from "./values/large_process.ts";

const KINDS: readonly Kind[] = ["bytes", "page", "japanese"];
const PROGRAM = new URL("./values/large_process.ts", import.meta.url);
const MIB = 1024 * 1024;

help(import.meta.url);
const { values, positionals } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      runtime: { type: "string", multiple: true, default: ["deno", "bun"] },
      client: { type: "boolean", default: false },
      dir: { type: "boolean", default: false },
      rounds: { type: "string", default: "3" },
    },
  }));
const kinds = positionals.length > 0 ? positionals as Kind[] : KINDS;
if (kinds.some((kind) => !KINDS.includes(kind))) {
  usage(`Cannot measure as a kind must be of ${KINDS}: current value is ${kinds}`);
}
if (values.runtime.some((name) => !commands.has(name))) {
  usage(
    `Cannot measure as 'runtime' must be node, bun or deno: current value is ${values.runtime}`,
  );
}
const count = integerFlag("measure", "rounds", values.rounds, 1);

async function measure(command: readonly string[], kind: Kind): Promise<Rows[string]> {
  await using cleanup = new AsyncDisposableStack();
  const dir = values.dir ? await Deno.makeTempDir() : undefined;
  if (dir !== undefined) cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const start = () => cleanup.use(startRemote<typeof functions>(command, PROGRAM));
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = seeds.map(start);
  await Promise.all(
    members.map((one, i) => one.call("join", seeds[i]!, seeds, dir && `${dir}/${i}`)),
  );
  const writer = values.client ? start() : members[0]!;
  if (values.client) await writer.call("connect", seeds);
  await writer.call("prepare", kind);
  const before = await writer.call("report");
  const [delays, writesMs] = await Promise.all([
    Promise.all(members.map((one) => one.call("probe"))),
    writer.call("write").finally(() => Promise.all(members.map((one) => one.call("stop")))),
  ]);
  const reports = await Promise.all([writer, ...members].map((one) => one.call("report")));
  return {
    "ten writes, ms": writesMs,
    "longest small write, ms": Math.max(...delays),
    "lost leases": Math.max(...reports.map(({ lostLeases }) => lostLeases)),
    "writer before, MiB": before.peakBytes / MIB,
    "writer's peak, MiB": reports[0]!.peakBytes / MIB,
    "another member's peak, MiB": reports.at(-1)!.peakBytes / MIB,
  };
}

for (const runtime of values.runtime) {
  const command = await commands.get(runtime)!();
  const rounds: Rows[] = [];
  while (rounds.length < count) {
    const rows: Rows = {};
    for (const kind of kinds) rows[kind] = await measure(command, kind);
    rounds.push(rows);
  }
  printMedians(`Large values on ${runtime}`, rounds);
}
