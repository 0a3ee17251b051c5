import type { MemberProcess } from "../../process/member_process.ts";
import type { ProcessInfo } from "../../observation.ts";
import { coreOf } from "./core_of.ts";

/** The application's writes to each process. */
const written = new WeakMap<ProcessInfo, Map<string, string>>();

/** Returns the expected keys of a process. */
export function ledgerOf(proc: ProcessInfo): ReadonlyMap<string, string> {
  return written.get(proc) ?? NO_KEYS;
}

/** Sets a key as the application would, or deletes it for `undefined`. Ignored after a leave. */
export function write(process: MemberProcess, key: string, value: string | undefined): void {
  process.local((_core, now) => {
    const core = coreOf(process);
    if (core.localNode.left) return;
    let keys = written.get(process);
    if (keys === undefined) written.set(process, keys = new Map());
    if (value === undefined) {
      core.deleteLocal(key, now);
      keys.delete(key);
    } else {
      core.upsertLocal(key, value, now);
      keys.set(key, value);
    }
  });
}

const NO_KEYS: ReadonlyMap<string, string> = new Map();
