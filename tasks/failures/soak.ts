// deno-lint-ignore-file no-console
/**
 * `deno task soak:data [--rounds N] [--members N] [--seed S] [--memory] [--splits]`: members as processes on Deno, Bun and Node, under steady
 * reads and writes. In each round one joins, one is killed, one stands still, one closes, one leaves; then all are killed, and all close, unless
 * `--memory` takes their directories away. Exits with 1 unless what the clients were told is linearizable.
 * With `--splits` each member has a network namespace, and each round cuts some off: that needs Linux, root and `ip`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { SplitNetwork } from "../../tests/support/namespaces.ts";
import { type Event, Soak } from "../../tests/support/soak.ts";
import { fromSource, packages, runtime } from "../runtimes.ts";
import { help, understood, whole } from "../usage.ts";

help(import.meta.url);
const { values } = understood("soak", () =>
  parseArgs({
    args: Deno.args,
    options: {
      rounds: { type: "string", default: "1" },
      members: { type: "string", default: "3" },
      seed: { type: "string", default: "1" },
      memory: { type: "boolean", default: false },
      splits: { type: "boolean", default: false },
    },
  }));
const rounds = whole("soak", "rounds", values.rounds, 1);
const members = whole("soak", "members", values.members, 3);
const seed = whole("soak", "seed", values.seed);
const events: Event[] = ["join", "kill", "pause", "close", "leave"];
if (values.splits) events.push("split");
if (!values.memory) events.push("kill all", "close all");

await packages();
const commands = [
  [Deno.execPath(), "run", "-A", "--no-check"],
  [await runtime("bun")],
  await fromSource(),
];
const directory = values.memory ? undefined : await Deno.makeTempDir();
try {
  using network = values.splits ? new SplitNetwork() : undefined;
  await using soak = new Soak({ seed, commands, directory, members, network, leaseMs: 1_000 });
  await soak.start();
  for (let round = 0; round < rounds; round++) {
    for (const event of events) {
      await soak.play(event);
      console.log(`${(performance.now() / 1_000).toFixed(1).padStart(6)} s  ${event}`);
    }
  }
  await soak.check();
  console.log(
    `soak:data: ${
      rounds * events.length
    } passed, 0 failed (${soak.completed} operations, linearizable)`,
  );
} catch (error) {
  console.error(error, `\nagain: deno task soak:data ${Deno.args.join(" ")}`);
  Deno.exitCode = 1;
} finally {
  if (directory !== undefined) await Deno.remove(directory, { recursive: true });
}
