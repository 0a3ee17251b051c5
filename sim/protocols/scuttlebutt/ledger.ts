import type { MemberProcess } from "../../process/member_process.ts";
import type { Life } from "../../observation.ts";
import { coreOf } from "./core_of.ts";

/** The application's writes to each process. */
const written = new WeakMap<Life, Map<string, string>>();

/** Returns the expected keys of a process. */
export function ledgerOf(life: Life): ReadonlyMap<string, string> {
  return written.get(life) ?? NOTHING;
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

const NOTHING: ReadonlyMap<string, string> = new Map();
