/** Kills a process while it writes a log, then verifies the log. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { assert, assertEquals } from "@std/assert";
import type { Prng } from "../../kit/pure/prng.ts";
import { between } from "../../sim/draw.ts";
import type { SnapshotMeta } from "../core/entry.ts";
import { entryAt, plain, snapshotAt } from "./_conformance.ts";
import { FileLogStore } from "./file_log_store.ts";
import { Program, thisRuntime } from "../../tests/support/program.ts";

/** The number of entries between snapshot marks. */
export const SNAPSHOT_EVERY = 300;

/** Returns every snapshot that the writer may have marked. */
export function snapshotsUpTo(last: number): SnapshotMeta[] {
  return Array.from(
    { length: Math.floor(last / SNAPSHOT_EVERY) },
    (_, i) => snapshotAt((i + 1) * SNAPSHOT_EVERY, 1),
  );
}

/** Runs the writer until it has acknowledged `acknowledgements` batches, and kills it. @returns The last acknowledged index. */
async function killedAfter(
  acknowledgements: number,
  directory: string,
  maxIndex: number,
): Promise<number> {
  const main = new URL("./testdata/kill_main.ts", import.meta.url);
  const lines: string[] = [];
  await using writer = new Program([...thisRuntime(), main, directory, `${maxIndex}`], {
    onLine: (line) => lines.push(line),
  });
  await writer.waitFor("it has written enough", () => lines.length > acknowledgements);
  await writer.end();
  return Math.max(0, ...lines.slice(1).map(Number));
}

/**
 * Repeatedly kills the writer on one directory, and verifies that all acknowledged entries survive
 * intact and in order.
 *
 * @returns The last index.
 */
export async function killRepeatedly(
  times: number,
  random: Prng,
  each: (last: number) => void = () => {},
): Promise<number> {
  const directory = await mkdtemp(`${tmpdir()}/wal-kill-`);
  let last = 0;
  try {
    for (let time = 0; time < times; time++) {
      const maxIndex = last + 100_000;
      const acknowledged = Math.max(
        last,
        await killedAfter(between(random, 0, 400), directory, maxIndex),
      );
      const store = new FileLogStore({
        directory,
        cluster: "kill",
        nodeId: "a",
        segmentBytes: 65_536,
      });
      const { entries, snapshot } = await store.open(snapshotsUpTo(maxIndex));
      const recovered = entries.at(-1)?.index ?? 0;
      assert(recovered >= acknowledged, `acknowledged ${acknowledged}, found ${recovered}`);
      assert((entries[0]?.index ?? 1) <= (snapshot?.index ?? 0) + 1);
      entries.forEach((entry, i) => {
        assertEquals(plain(entry), entryAt(entries[0]!.index + i, 1, 100));
      });
      await store.close();
      last = recovered;
      each(last);
    }
  } finally {
    await rm(directory, { recursive: true });
  }
  return last;
}
