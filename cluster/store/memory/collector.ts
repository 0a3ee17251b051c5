/**
 * Garbage collection for Deno in a small container. Deno does not size its heap by the container, so
 * under writes each thread keeps 64 MiB of young generation and 100 MiB of dead strings and buffers.
 * A forced collection returns them. V8's flags for these sizes have no effect once it has started.
 *
 * @module
 */
import process from "node:process";
import type { Clock } from "../../../kit/clock.ts";
import { IS_DENO, memoryLimitBytes } from "./default_budget.ts";

const MIB = 1024 * 1024;
/** From this size the garbage fits beside the data, and the heap may be too large for a forced pause. */
const LARGE_CONTAINER_BYTES = 2048 * MIB;
/** Resident memory includes about 45 MiB of the runtime's files, so the true margin is larger. */
const MARGIN_BYTES = 32 * MIB;
/** A thread that has grown by less than this has too little garbage to be worth a pause. */
const MIN_GROWTH_BYTES = 16 * MIB;
/** A quiet process is sampled before growth at this rate could use up its room, but not more often than this. */
const GROWTH_BYTES_PER_MS = MIB / 2, MIN_QUIET_INTERVAL_MS = 20;
/** After this much growth the next sample follows at once, since a `list` of large values grows faster. */
const BURST_BYTES = MIB;

/** The heap of one thread. */
export interface Heap {
  /** `rss` is of the whole process. */
  usage(): Pick<NodeJS.MemoryUsage, "rss" | "heapTotal" | "external">;
  /** Runs a full collection. */
  collect(): void;
}

/**
 * Collects this thread's garbage whenever the process nears the limit of a small container.
 *
 * @param limitBytes Node and Bun follow the container by themselves.
 * @returns A function that stops it.
 */
export function collectNearLimit(
  clock: Clock,
  limitBytes: number = IS_DENO ? memoryLimitBytes() : Infinity,
  heap: Heap = { usage: () => process.memoryUsage(), collect },
): () => void {
  if (limitBytes >= LARGE_CONTAINER_BYTES) return () => {};
  /** The thread's smallest size since its last forced collection. */
  let smallestBytes = Infinity;
  let previousBytes = Infinity, intervalMs = Infinity;
  let cancel: () => void;
  const sample = (): void => {
    const usage = heap.usage();
    const roomBytes = limitBytes - MARGIN_BYTES - usage.rss;
    const quietMs = Math.max(MIN_QUIET_INTERVAL_MS, roomBytes / GROWTH_BYTES_PER_MS);
    const bytes = bytesOf(usage);
    intervalMs = bytes - previousBytes >= BURST_BYTES ? 1 : Math.min(2 * intervalMs, quietMs);
    previousBytes = bytes;
    smallestBytes = Math.min(smallestBytes, bytes);
    if (roomBytes <= 0 && bytes - smallestBytes >= MIN_GROWTH_BYTES) {
      heap.collect();
      previousBytes = smallestBytes = bytesOf(heap.usage());
    }
    cancel = clock.setTimer(intervalMs, sample);
  };
  sample();
  return () => cancel();
}

function bytesOf({ heapTotal, external }: ReturnType<Heap["usage"]>): number {
  return heapTotal + external;
}

let gc: (() => void) | undefined;

function collect(): void {
  (gc ??= exposedGc())();
}

function exposedGc(): () => void {
  const { runInNewContext } = process.getBuiltinModule("node:vm");
  // The flag stays set, since another thread may be between these two lines.
  process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
  return runInNewContext("globalThis.gc");
}
