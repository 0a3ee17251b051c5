/**
 * Appends to a directory's log until killed, with 16 batches in flight, and prints each
 * acknowledged index. It marks snapshots and compacts, so segments are created and deleted.
 */
import { writeSync } from "node:fs";
import process from "node:process";
import type { Persist } from "../../log_store.ts";
import { entriesFrom, hard, persistOf, snapshotAt } from "../_conformance.ts";
import { FileLogStore } from "../file_log_store.ts";
import { SNAPSHOT_EVERY, snapshotsUpTo } from "../_harness_kill.ts";

const [directory, maxIndex] = process.argv.slice(2);
const store = new FileLogStore({
  directory: directory!,
  cluster: "kill",
  nodeId: "a",
  segmentBytes: 65_536,
  idleMs: 20,
});
const { entries } = await store.open(snapshotsUpTo(Number(maxIndex)));
let next = (entries.at(-1)?.index ?? 0) + 1;

/** Retries on EAGAIN: Node's pipe is non-blocking, and the disk may outpace the reader. */
function printLine(line: string): void {
  for (;;) {
    try {
      return void writeSync(1, `${line}\n`);
    } catch (error) {
      if ((error as { code?: unknown }).code !== "EAGAIN") throw error;
    }
  }
}

async function append(): Promise<void> {
  for (;;) {
    const count = 1 + next % 5;
    const last = next + count - 1;
    let effect: Persist = persistOf({ entries: entriesFrom(next, count, 1, 100) });
    if (last % SNAPSHOT_EVERY < count) {
      const snapshot = snapshotAt(last - last % SNAPSHOT_EVERY, 1);
      if (snapshot.index > 0) effect = { ...effect, snapshot, hardState: hard(1, snapshot.index) };
    }
    next += count;
    await store.persist(effect);
    printLine(`${last}`);
    if (effect.snapshot !== undefined) await store.compact(effect.snapshot.index - 20);
  }
}

printLine("open");
await Promise.all(Array.from({ length: 16 }, append));
