import { setTimeout } from "node:timers/promises";
import { type Bench, Members, type Rows, together, WARM_MS } from "./harness.ts";

const ENTRY_BYTES = 10_000;
const WRITES_PER_SECOND = 500;

/** Two members hold everything, and a third joins and gets it all, while writes go on. */
export async function move(bench: Bench): Promise<Rows> {
  await using members = new Members(bench, { maxDataBytes: 2 * bench.megabytes * 1e6 + 1e8 });
  await members.add(2);
  const count = bench.megabytes * 1e6 / ENTRY_BYTES;
  await Promise.all(members.all.map((one) => one.call("fill", count, ENTRY_BYTES)));
  const writer = members.all[0]!;
  const during = async (act: () => Promise<unknown>) => {
    const sinceMs = performance.now();
    await writer.call("writeSteadily", WRITES_PER_SECOND);
    await act();
    const seconds = (performance.now() - sinceMs) / 1_000;
    return { ...await together([writer.call("stop")]), seconds };
  };
  const join = await members.prepare(1);
  await during(() => setTimeout(WARM_MS));
  const before = await during(() => setTimeout(3 * bench.ms));
  const meanwhile = await during(join);
  const after = await during(() => setTimeout(3 * bench.ms));
  const megabytes = Math.floor(await members.all[2]!.call("heldBytes") / 1e6);
  if (megabytes < bench.megabytes) throw new Error(`Only ${megabytes} MB have arrived`);
  return { "before": before, [`while ${megabytes} MB move`]: meanwhile, "after": after };
}

/** The longest that a write takes when one of three members is killed. A write that fails ends the benchmark. */
export async function kill(bench: Bench): Promise<Rows> {
  const rows: Rows = {};
  for (const leaseMs of [2_500, 500]) {
    for (const isController of [false, true]) {
      await using members = new Members(bench, { leaseMs });
      await members.add(3);
      const roles = await Promise.all(members.all.map((one) => one.call("isController")));
      const victim = members.all[roles.indexOf(isController)]!;
      const writer = members.all.find((one) => one !== victim)!;
      await writer.call("write", 10, 1_000);
      await writer.call("writeSteadily", WRITES_PER_SECOND);
      await setTimeout(500 + Math.random() * leaseMs / 4);
      await victim.end();
      await setTimeout(2 * leaseMs);
      const { mostMs } = await writer.call("stop");
      const who = isController ? "the controller" : "another member";
      rows[`\`leaseMs: ${leaseMs}\`, ${who}`] = { "longest write, ms": mostMs };
    }
  }
  return rows;
}
