/**
 * The memory limit of this process's control groups on Linux. Runtimes report only the innermost
 * group's limit, and Deno only that of cgroup v2.
 *
 * @module
 */

const MOUNT = "/sys/fs/cgroup";

/**
 * The tightest limit of the process's group and its visible ancestors, or `Infinity`.
 *
 * @param read Returns a file's text, or an empty string if it is unreadable.
 */
export function cgroupLimitBytes(read: (path: string) => string): number {
  const limits = read("/proc/self/cgroup").split("\n").flatMap((line) => {
    const [, controllers, path = ""] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === "") {
      return lineageOf(MOUNT, path)
        .flatMap((group) => [read(`${group}/memory.max`), read(`${group}/memory.high`)]);
    }
    if (!controllers?.split(",").includes("memory")) return [];
    return lineageOf(`${MOUNT}/memory`, path).flatMap((group) => [
      read(`${group}/memory.limit_in_bytes`),
      // It includes the ancestors that a container cannot see.
      /^hierarchical_memory_limit (\d+)/m.exec(read(`${group}/memory.stat`))?.[1],
    ]);
  });
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

/** The directories from the mount down to a group. A container may have its own group at the mount. */
function lineageOf(mount: string, path: string): readonly string[] {
  const names = [mount, ...path.split("/").filter((name) => name !== "")];
  if (names.includes("..")) return []; // the group is outside this cgroup namespace
  return names.map((_, depth) => names.slice(0, depth + 1).join("/"));
}
