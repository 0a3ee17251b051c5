// deno-lint-ignore-file no-console
/**
 * `deno task bench:collections [cost|memory|turns]… [--runtime node|bun|deno]`: lists and sets on three members with a secret.
 *
 * `cost` is the processor time of a call on one item, summed over the members, beside a store's call on the same key. Each member has
 * 8 callers, and the calls take turns in slices of 150 ms. `memory` is a member's heap and buffers for 100,000 sets of five UUIDs.
 * `turns` is the longest turn of any member's event loop, for a list and a set of a million items each.
 *
 * @module
 */
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { packages } from "../tasks/runtimes.ts";
import { help, parseOrExit, usage } from "../tasks/usage.ts";
import type { Program } from "../tests/support/program.ts";
import { commands } from "./commands.ts";
import type { CallName } from "./data/collection_calls.ts";
import { Members } from "./data/harness.ts";
import { alternate } from "./slices.ts";

const CALLERS = 8;
const SLICE_MS = 150;
const WARM_TURNS = 4;
const TURNS = 10;
const MILLION = 1_000_000;

/** The call of a store that each call is compared with. */
const BASELINES: Readonly<Record<CallName, CallName>> = {
  "store.set": "store.set",
  "capped push": "store.set",
  "add with a new score": "store.set",
  "add or remove": "store.set",
  "store.get from the leader": "store.get from the leader",
  "has": "store.get from the leader",
  "range of a set": "store.get from the leader",
  "range of a list": "store.get from the leader",
};

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b);
const printRow = (...cells: readonly string[]) => console.log(`| ${cells.join(" | ")} |`);

function printHead(...cells: readonly string[]): void {
  console.log();
  printRow(...cells);
  printRow(...cells.map((_, i) => i === 0 ? "---" : "---:"));
}

async function cost(members: Members): Promise<void> {
  const names = Object.keys(BASELINES) as CallName[];
  const sides = Object.fromEntries(names.map((name) => [name, name])) as typeof BASELINES;
  const cpuMs = async () => sum(await members.each((one) => one.call("cpuMs")));
  for (const size of [100, 500_000]) {
    const key = String(size);
    const slice = async (name: CallName) => {
      const beforeMs = await cpuMs();
      const counts = await members.each((one) =>
        one.call("callCollections", name, key, size, CALLERS, SLICE_MS)
      );
      return { cpuMs: await cpuMs() - beforeMs, calls: sum(counts) };
    };
    await members.all[0]!.call("fillCollections", key, size);
    await alternate(sides, WARM_TURNS, slice);
    const means = await alternate(sides, TURNS, slice);
    const costUs = (name: CallName) => 1_000 * means[name].cpuMs / means[name].calls;
    printHead(`${size.toLocaleString("en")} items`, "µs a call", "times the store's");
    for (const name of names) {
      printRow(name, costUs(name).toFixed(1), (costUs(name) / costUs(BASELINES[name])).toFixed(2));
    }
  }
}

async function memory(members: Members): Promise<void> {
  const liveBytes = () =>
    members.each((one) => (one as Program).call("liveBytes") as Promise<number>);
  const before = await liveBytes();
  await members.all[0]!.call("fillSmallSets", 100_000, 5);
  const addedBytes = Math.max(...(await liveBytes()).map((bytes, i) => bytes - before[i]!));
  printHead("heap and buffers", "MB");
  printRow("100,000 sets of five", (addedBytes / 1e6).toFixed(1));
}

async function turns(members: Members): Promise<void> {
  const key = "large";
  const longestTurns = () => members.each((one) => one.call("longestTurnMs"));
  const measure = async (name: string, run: () => Promise<unknown>) => {
    await longestTurns();
    await run();
    printRow(name, Math.max(...await longestTurns()).toFixed(0));
  };
  const entryCount = async () => Math.max(...await members.each((one) => one.call("entryCount")));
  const fill = () => members.all[0]!.call("fillCollections", key, MILLION);

  printHead("a million items", "longest turn, ms");
  await measure("filling", fill);
  await measure("taking over", async () => {
    const index = (await members.each((one) => one.call("leads", key))).indexOf(true);
    const leader = members.all[index]!;
    await leader.call("leave");
    members.all.splice(index, 1);
    await leader.end();
    await members.all[0]!.call("sizeOfSet", key);
  });
  const joined = (await members.prepare(1))();
  const loaded = async (count: number) => {
    const newest = members.all.at(-1)!;
    while (await newest.call("entryCount").catch(() => 0) < count) await setTimeout(50);
  };
  // The start of a member compiles its modules in one long turn.
  await Promise.race([loaded(1), joined]);
  await measure("loading a new member", async () => {
    await Promise.all([joined, loaded(2 * MILLION)]);
    await members.all[0]!.call("sizeOfSet", key);
  });
  const empty = async (method: "endCollections" | "trimCollections", leftEntries: number) => {
    await members.all[0]!.call(method, key);
    while (await entryCount() > leftEntries) await setTimeout(100);
  };
  await measure("deleting the list while the set expires", () => empty("endCollections", 0));
  await fill();
  await measure("trimming both", () => empty("trimCollections", 2));
}

const parts = new Map([["cost", cost], ["memory", memory], ["turns", turns]]);

help(import.meta.url);
const { values: { runtime }, positionals } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: { runtime: { type: "string", default: "node" } },
  }));
if (positionals.some((name) => !parts.has(name))) {
  usage(`Cannot measure as PART must be of ${[...parts.keys()]}: current value is ${positionals}`);
}
if (!commands.has(runtime)) {
  usage(`Cannot measure as 'runtime' must be node, bun or deno: current value is ${runtime}`);
}
await packages();
const command = await commands.get(runtime)!();
console.log(`${runtime}, load ${Deno.loadavg()[0]!.toFixed(1)}`);
for (const name of positionals.length > 0 ? positionals : parts.keys()) {
  await using members = new Members({ command }, { secret: crypto.randomUUID() });
  await members.add(3);
  await parts.get(name)!(members);
}
