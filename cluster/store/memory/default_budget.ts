import process from "node:process";
import { isGranted } from "../../../kit/environment.ts";
import { cgroupLimitBytes } from "./cgroup.ts";

export const IS_DENO: boolean = "Deno" in globalThis;
const GIB = 1024 ** 3;
/** About the resident memory of a member on Deno under sustained writes, without its data. */
const DENO_OVERHEAD_BYTES = 224 * 1024 ** 2;

interface Runtime {
  readonly Bun?: unknown;
}

/** The memory that this process has and uses. */
export interface ProcessMemory {
  readonly heapLimitBytes: number;
  /** Of the container or the machine. `Infinity` if Deno may not read it. */
  readonly containerLimitBytes: number;
  /** The bytes that count toward the heap limit, and those with buffers added. Both include garbage. */
  readonly usage: () => { readonly heapBytes: number; readonly totalBytes: number };
}

let cached: ProcessMemory | undefined;

/** Reads the limits once. */
export function processMemory(): ProcessMemory {
  return cached ??= {
    heapLimitBytes: heapLimitBytes(),
    containerLimitBytes: memoryLimitBytes(),
    usage,
  };
}

/**
 * A quarter of the process's limit. The rest is for the application, repairs above the budget, and
 * garbage that is not collected yet.
 */
export function defaultMaxDataBytes(): number {
  return Math.floor(processLimitBytes() / 4);
}

/** The heap limit or the container's memory, whichever is less. */
export function processLimitBytes(memory: ProcessMemory = processMemory()): number {
  return Math.min(memory.heapLimitBytes, memory.containerLimitBytes);
}

/**
 * The part of the default budget that caches may fill. Only Deno needs less than all of it, in
 * containers below 448 MiB: unlike Node, it does not size its young generation by the container.
 */
export function defaultMaxCacheBytes(
  containerBytes: number = processMemory().containerLimitBytes,
  isDeno: boolean = IS_DENO,
): number {
  if (!isDeno) return Infinity;
  return Math.floor(Math.max(containerBytes / 16, (containerBytes - DENO_OVERHEAD_BYTES) / 2));
}

function usage(): ReturnType<ProcessMemory["usage"]> {
  const { heapUsed, external } = process.memoryUsage();
  // Bun counts buffers as heap.
  return (globalThis as Runtime).Bun === undefined
    ? { heapBytes: heapUsed, totalBytes: heapUsed + external }
    : { heapBytes: 0, totalBytes: heapUsed };
}

function heapLimitBytes(): number {
  // Bun has no heap limit: what it reports grows with the heap.
  if ((globalThis as Runtime).Bun !== undefined) return 4 * GIB;
  return process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
}

/** The hard limit of the container, or the machine's memory. Unlike {@link processMemory}, it does not load `node:v8`. */
export function memoryLimitBytes(): number {
  if (!isGranted({ name: "sys", kind: "systemMemoryInfo" })) return Infinity;
  return Math.min(
    cgroupLimitBytes(readSystemFile, process.constrainedMemory?.() ?? 0),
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
