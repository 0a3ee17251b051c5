import type { ProcessInfo, Watcher } from "../../observation.ts";
import { ViolationError } from "../../violation.ts";
import { coreOf } from "./core_of.ts";
import { ledgerOf } from "./ledger.ts";

/**
 * Invariant `own-keys`: local keys match the application's writes, despite compaction and gossip.
 */
export function ownKeys(): Watcher {
  const versions = new WeakMap<ProcessInfo, number>();
  return {
    stepped(proc) {
      const { version, entries } = coreOf(proc).localNode;
      const before = versions.get(proc);
      if (version === before) return;
      if (before !== undefined && version < before) {
        throw new ViolationError("versions-grow", `${proc.name} is at ${version} after ${before}`);
      }
      versions.set(proc, version);
      const written = ledgerOf(proc);
      let live = 0;
      for (const { key, value, internal, deleted } of entries) {
        if (internal || deleted) continue;
        live++;
        if (written.get(key) === value) continue;
        throw new ViolationError("own-keys", `${proc.name} has an unexpected value for ${key}`);
      }
      if (live === written.size) return;
      throw new ViolationError(
        "own-keys",
        `${proc.name} has ${live} keys, ${written.size} were written`,
      );
    },
  };
}
