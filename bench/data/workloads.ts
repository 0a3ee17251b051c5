import { type Bench, Members, type Rows, together, WARM_MS } from "./harness.ts";

/** The write rate of a new cluster, from its first write. */
export async function partitions(bench: Bench): Promise<Rows> {
  const rows: Rows = {};
  for (const partitions of [64, 1_024]) {
    await using members = new Members(bench, { partitions });
    await members.add(3);
    const rate = async () =>
      (await together(members.all.map((one) => one.call("write", bench.callers, bench.ms))))[
        "a second"
      ]!;
    rows[`${partitions} partitions`] = { "at first": await rate(), "then": await rate() };
  }
  return rows;
}

/** Three members that all write one key. */
export async function contention(bench: Bench): Promise<Rows> {
  await using members = new Members(bench);
  await members.add(3);
  const rows: Rows = {};
  const names = { write: "`set`, many keys", increment: "`increment`", update: "`update`" };
  for (const name of ["write", "increment", "update"] as const) {
    await members.each((one) => one.call(name, bench.callers, WARM_MS / 2));
    const done = await members.each((one) => one.call(name, bench.callers, bench.ms));
    const counts = done.map(({ count }) => count);
    rows[names[name]] = {
      "a second": done.reduce((sum, { perSecond }) => sum + perSecond, 0),
      "smallest share of a member, %": 100 * Math.min(...counts) / counts.reduce((a, b) => a + b),
    };
  }
  return rows;
}

/** A cache for a tenth of the keys under a Zipf load from one member, beside exact LRU with as many entries. */
export async function lru(bench: Bench): Promise<Rows> {
  await using members = new Members(bench);
  await members.add(3);
  const rows: Rows = {};
  for (const from of ["leader", "nearest"] as const) {
    rows[`from: "${from}"`] = await members.all[0]!.call("hitRates", from);
  }
  return rows;
}

/** Seven members join three that hold 100,000 entries. Their processes are loaded beforehand. */
export async function scale(bench: Bench): Promise<Rows> {
  const rows: Rows = {};
  for (const partitions of [256, 1_024]) {
    await using members = new Members(bench, { partitions });
    await members.add(3);
    await members.each((one) => one.call("fillSmall", 100_000));
    const join = await members.prepare(7);
    const [, { moves, seconds }] = await Promise.all([
      join(),
      members.all[0]!.call("timeRebalance", 10),
    ]);
    rows[`${partitions} partitions`] = { moves, seconds, "moves a second": moves / seconds };
  }
  return rows;
}
