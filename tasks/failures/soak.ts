// deno-lint-ignore-file no-console
/**
 * `deno task soak:data [--rounds N] [--members N] [--seed S] [--memory] [--splits]` runs members as
 * processes on Deno, Bun and Node under steady reads and writes. In each round one joins, one is
 * killed, one pauses, one closes and one leaves. Then all are killed and all are closed, unless
 * `--memory` disables persistence. Exits with 1 unless the clients' history is linearizable.
 *
 * `--splits` gives each member a network namespace and adds a network partition to each round. It
 * needs Linux, root and `ip`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { SplitNetwork } from "../../tests/support/namespaces.ts";
import { type Event, Soak } from "../../tests/support/soak.ts";
import { allCommands, packages } from "../runtimes.ts";
import { help, integerFlag, parseOrExit } from "../usage.ts";

help(import.meta.url);
const { values } = parseOrExit("soak", () =>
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
const rounds = integerFlag("soak", "rounds", values.rounds, 1);
const members = integerFlag("soak", "members", values.members, 3);
const seed = integerFlag("soak", "seed", values.seed);
const events: Event[] = ["join", "kill", "pause", "close", "leave"];
if (values.splits) events.push("split");
if (!values.memory) events.push("kill all", "close all");

await packages();
const commands = Object.values(await allCommands());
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
  console.error(error, `\nto reproduce: deno task soak:data ${Deno.args.join(" ")}`);
  Deno.exitCode = 1;
} finally {
  if (directory !== undefined) await Deno.remove(directory, { recursive: true });
}
