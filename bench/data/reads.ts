import type { Remote } from "../../tests/support/remote.ts";
import { alternate } from "../slices.ts";
import { type Bench, Members, type Rows, SLICE_MS, together, turnsOf, WARM_MS } from "./bench.ts";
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
  const rates = (processes: number, callers: number, turns: number) =>
    alternate(
      sides,
      turns,
      (side) =>
        together(side.slice(0, processes).map((one) => one.call("read", callers, SLICE_MS))),
    );
  await rates(3, bench.callers, WARM_MS / SLICE_MS);
  const rows: Rows = {};
  for (const [processes, callers] of [[3, bench.callers], [3, 8], [1, 1]] as const) {
    for (const [name, mean] of Object.entries(await rates(processes, callers, turnsOf(bench)))) {
      (rows[name] ??= {})[`callers: ${processes * callers}`] = mean["a second"]!;
    }
  }
  return rows;
}
