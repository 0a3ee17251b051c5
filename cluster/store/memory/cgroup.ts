/**
 * The hard memory limit of this process's control groups on Linux. Runtimes report only the innermost
 * group's limit, and Deno only that of cgroup v2. Node and Bun report a soft limit if it is lower.
 *
 * @module
 */

const MOUNT = "/sys/fs/cgroup";

/**
 * The tightest hard limit of the process's group and its visible ancestors, or `Infinity`.
 *
 * @param read Returns a file's text, or an empty string if it is unreadable.
 * @param reportedBytes The runtime's answer, or 0. It counts only if no limit's file is readable.
 */
export function cgroupLimitBytes(read: (path: string) => string, reportedBytes: number): number {
  const limits = read("/proc/self/cgroup").split("\n").flatMap((line) => {
    const [, controllers, path = ""] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === "") {
      return lineageOf(MOUNT, path).map((group) => read(`${group}/memory.max`));
    }
    if (!controllers?.split(",").includes("memory")) return [];
    return lineageOf(`${MOUNT}/memory`, path).flatMap((group) => [
      read(`${group}/memory.limit_in_bytes`),
      // It includes the ancestors that a container cannot see.
      /^hierarchical_memory_limit (\d+)/m.exec(read(`${group}/memory.stat`))?.[1],
    ]);
  });
  if (!limits.some((text) => text?.trim())) return reportedBytes || Infinity;
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

/** The directories from the mount down to a group. A container may have its own group at the mount. */
function lineageOf(mount: string, path: string): readonly string[] {
  const names = [mount, ...path.split("/").filter((name) => name !== "")];
  if (names.includes("..")) return []; // the group is outside this cgroup namespace
  return names.map((_, depth) => names.slice(0, depth + 1).join("/"));
}
