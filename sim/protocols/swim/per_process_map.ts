import type { ProcessInfo } from "../../observation.ts";

/** Creates a map by peer name for each process, so a message needs only one process lookup. */
export function perProcessMap<T>(): (proc: ProcessInfo) => Map<string, T> {
  const maps = new WeakMap<ProcessInfo, Map<string, T>>();
  let lastProcess: ProcessInfo | undefined;
  let lastMap = new Map<string, T>();
  return (proc) => {
    if (proc === lastProcess) return lastMap;
    lastProcess = proc;
    lastMap = maps.get(proc) ?? new Map();
    maps.set(proc, lastMap);
    return lastMap;
  };
}
