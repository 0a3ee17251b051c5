import { setTimeout } from "node:timers/promises";
import { type Bench, Members, type Rows } from "./harness.ts";
import { startRedis } from "./redis.ts";

const ENTRY_BYTES = 1_000;
const WRITES_PER_SECOND = 500;

/** A backup under writes, during which a member is killed, and its restore into more partitions; beside Redis's dump and load. */
export async function backup(bench: Bench): Promise<Rows> {
  const count = bench.megabytes * 1e6 / ENTRY_BYTES;
  const maxDataBytes = 2 * bench.megabytes * 1e6 + 1e8;
  const file = await Deno.makeTempFile();
  const rows: Rows = {};
  const time = async (row: string, act: () => Promise<unknown>) => {
    const sinceMs = performance.now();
    await act();
    rows[row] = { seconds: (performance.now() - sinceMs) / 1_000 };
  };
  try {
    {
      await using members = new Members(bench, { maxDataBytes });
      await members.add(3);
      await members.each((one) => one.call("fillRandom", count, ENTRY_BYTES));
      const [caller, writer, victim] = members.all;
      await writer!.call("writeSteadily", WRITES_PER_SECOND);
      await time("backup", () => caller!.call("backUp", file));
      await time(
        "backup, a member is killed after 1 s",
        () =>
          Promise.all([caller!.call("backUp", file), setTimeout(1_000).then(() => victim!.end())]),
      );
      await writer!.call("stop");
    }
    await using members = new Members(bench, { maxDataBytes, partitions: 256 });
    await members.add(3);
    await time("restore to three replicas", () => members.all[0]!.call("restore", file));
    const found = await members.all[1]!.call("count", "random");
    if (found !== count) throw new Error(`${found} of ${count} entries were restored`);
  } finally {
    await Deno.remove(file);
  }
  await using redis = await startRedis(bench, false);
  const client = redis.clients[0]!;
  await client.call("fillRandom", count, ENTRY_BYTES);
  await time("Redis: `SAVE`", () => client.call("command", "SAVE"));
  await time(
    "Redis: load on one server",
    () => client.call("command", "DEBUG", "RELOAD", "NOSAVE"),
  );
  return rows;
}
