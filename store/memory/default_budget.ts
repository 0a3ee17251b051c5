import process from "node:process";

const GIB = 1024 ** 3;

interface Runtime {
  readonly Bun?: unknown;
  readonly Deno?: { permissions: { querySync(permission: object): { state: string } } };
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
  const permission = (globalThis as Runtime).Deno?.permissions.querySync({
    name: "sys",
    kind: "systemMemoryInfo",
  });
  if (permission !== undefined && permission.state !== "granted") return Infinity;
  return Math.min(
    process.constrainedMemory?.() || Infinity,
    process.getBuiltinModule("node:os").totalmem() || Infinity,
  );
}
