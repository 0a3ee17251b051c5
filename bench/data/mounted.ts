import { alternate } from "../slices.ts";
import { type Bench, Members, type Rows, SLICE_MS, together, turnsOf, WARM_MS } from "./harness.ts";

/** Writes a second by members from `join()`, and by members in the runtime's default server. */
export async function mounted(bench: Bench): Promise<Rows> {
  const secret = crypto.randomUUID();
  await using joined = new Members(bench, { secret });
  await using embedded = new Members(bench, { secret, isMounted: true });
  const rate = async ({ all }: Members, processes: number, callers: number, ms: number) => {
    const writes = all.slice(0, processes).map((one) => one.call("write", callers, ms));
    return (await together(writes))["a second"]!;
  };
  await Promise.all([joined.add(3), embedded.add(3)]);
  for (const members of [joined, embedded]) await rate(members, 3, bench.callers, WARM_MS);
  const rows: Rows = {};
  for (const [processes, callers] of [[3, bench.callers], [3, 8], [1, 1]] as const) {
    const { joined: { perSecond: byJoin }, embedded: { perSecond: byMount } } = await alternate(
      { joined, embedded },
      turnsOf(bench),
      async (members) => ({ perSecond: await rate(members, processes, callers, SLICE_MS) }),
    );
    rows[`callers: ${processes * callers}`] = {
      "`join()`": byJoin,
      "mounted": byMount,
      "share, %": 100 * byMount / byJoin,
    };
  }
  return rows;
}
