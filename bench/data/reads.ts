import type { Remote } from "../../tests/support/remote.ts";
import { type Bench, Members, ratesByCallers, type Rows, WARM_MS } from "./harness.ts";
import type { Done } from "./load.ts";
import { startRedis } from "./redis.ts";

/** Three processes that read. */
type Side = readonly Remote<{ read(callers: number, ms: number): Promise<Done> }>[];

/** Reads from a replica: the member's own, or one of Redis. */
export async function reads(bench: Bench): Promise<Rows> {
  await using members = new Members(bench);
  await members.add(3);
  await members.each((one) => one.call("write", bench.callers, WARM_MS));
  await using servers = await startRedis(bench, false);
  const sides: Record<string, Side> = {
    "`get` from the nearest": members.all,
    "Redis: `GET` on a replica": servers.clients,
  };
  const all = await ratesByCallers(bench, sides, (one, ...load) => one.call("read", ...load));
  const rows: Rows = {};
  for (const [load, rates] of Object.entries(all)) {
    for (const [name, rate] of Object.entries(rates)) (rows[name] ??= {})[load] = rate;
  }
  return rows;
}
