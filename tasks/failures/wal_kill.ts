/**
 * `deno task wal:kill [--times N]` repeatedly kills a process that writes the log, and checks that
 * every acknowledged write survives. It also runs on Bun and Node: `bun
 * tasks/failures/wal_kill.ts`, `node tasks/failures/wal_kill.ts`.
 *
 * The page cache survives a kill, so this tests only the order of writes and acknowledgements.
 * `deno task wal:crash` tests power loss on a simulated disk.
 *
 * @module
 */
import process from "node:process";
import { killRepeatedly } from "../../raft/wal/_harness_kill.ts";
import { Streams } from "../../kit/pure/prng.ts";
import { help } from "../usage.ts";

help(import.meta.url);
const at = process.argv.indexOf("--times");
const times = at < 0 ? 500 : Number(process.argv[at + 1]);
let kills = 0;
const last = await killRepeatedly(times, new Streams(1).named("kill"), (index) => {
  if (++kills % 50 === 0) console.log(`${kills} kills, index ${index}`);
});
console.log(`${times} kills: nothing acknowledged was lost, last index ${last}`);
