import process from "node:process";
import { isGranted } from "../../kit/environment.ts";
import { cgroupLimitBytes } from "./cgroup.ts";

const GIB = 1024 ** 3;

interface Runtime {
  readonly Bun?: unknown;
}

/** The memory that this process has and uses. */
export interface ProcessMemory {
  readonly heapLimitBytes: number;
  /** Of the container or the machine. `Infinity` if Deno may not read it. */
  readonly containerLimitBytes: number;
  /** Includes garbage. */
  readonly heapUsedBytes: () => number;
}

let cached: ProcessMemory | undefined;

/** Reads the limits once. */
export function processMemory(): ProcessMemory {
  return cached ??= {
    heapLimitBytes: heapLimitBytes(),
    containerLimitBytes: memoryLimitBytes(),
    heapUsedBytes: () => process.memoryUsage().heapUsed,
  };
}

/**
 * A quarter of the heap limit or of the container's memory, whichever is less. The rest is for the
 * application, repairs above the budget, and garbage that is not collected yet.
 */
export function defaultMaxDataBytes(): number {
  const { heapLimitBytes, containerLimitBytes } = processMemory();
  return Math.floor(Math.min(heapLimitBytes, containerLimitBytes) / 4);
}

function heapLimitBytes(): number {
  // Bun has no heap limit: what it reports grows with the heap.
  if ((globalThis as Runtime).Bun !== undefined) return 4 * GIB;
  return process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
}

function memoryLimitBytes(): number {
  if (!isGranted({ name: "sys", kind: "systemMemoryInfo" })) return Infinity;
  return Math.min(
    cgroupLimitBytes(readSystemFile),
    process.constrainedMemory?.() || Infinity,
    process.getBuiltinModule("node:os").totalmem() || Infinity,
  );
}

function readSystemFile(path: string): string {
  // Deno opens /proc and /sys only with all permissions, and must not prompt for them.
  if (!["read", "ffi"].every((name) => isGranted({ name }))) return "";
  try {
    return process.getBuiltinModule("node:fs").readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
