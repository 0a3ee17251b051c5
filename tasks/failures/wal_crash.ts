/**
 * `deno task wal:crash [--seeds N] [--from N]` repeatedly crashes and recovers the log on a
 * simulated disk. A failure prints its seed.
 *
 * @module
 */
import { runCrashSeed } from "../../raft/wal/_harness_log.ts";
import { help } from "../usage.ts";

function argument(name: string, or: number): number {
  const at = Deno.args.indexOf(`--${name}`);
  return at < 0 ? or : Number(Deno.args[at + 1]);
}

help(import.meta.url);
const from = argument("from", 1);
const seeds = argument("seeds", 20_000);
const all = { crashes: 0, torn: 0, poisoned: 0, segments: 0 };
for (let seed = from; seed < from + seeds; seed++) {
  const { crashes, torn, poisoned, segments } = runCrashSeed(seed);
  all.crashes += crashes;
  all.torn += torn;
  all.poisoned += poisoned;
  all.segments = Math.max(all.segments, segments);
}
console.log(`${seeds} seeds from ${from}: ${JSON.stringify(all)}`);
