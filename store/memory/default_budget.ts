import process from "node:process";
import { isGranted } from "../../kit/environment.ts";
import { cgroupLimitBytes } from "./cgroup.ts";

const GIB = 1024 ** 3;

interface Runtime {
  readonly Bun?: unknown;
}

let cached: number | undefined;

/**
 * A quarter of the heap limit or of the container's memory, whichever is less. The rest is for the
 * application, repairs above the budget, and garbage that is not collected yet.
 */
export function defaultMaxDataBytes(): number {
  return cached ??= Math.floor(Math.min(heapLimitBytes(), memoryLimitBytes()) / 4);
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
