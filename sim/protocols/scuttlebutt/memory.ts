import type { ScuttlebuttSettings } from "../../../gossip/scuttlebutt/options.ts";
import type { ProcessInfo, Watcher } from "../../observation.ts";
import { ViolationError } from "../../violation.ts";
import { coreOf } from "./core_of.ts";

/** Number of steps between checks of a process. */
const EVERY = 64;
/** Maximum size of a digest entry with the simulator's node names. */
const ENTRY_BYTES = 40;
/** Allowance for extra rounds after a pause or with a fast clock. */
const SPARE_ROUNDS = 3;

/**
 * Invariant `memory`: records are bounded by the number of names, node tombstones by `maxGraves`,
 * digests by the records and rounds by elapsed time. Invariant `deadline`: the next deadline is
 * always finite.
 */
export function memory(settings: ScuttlebuttSettings): Watcher {
  const names = new Map<string, Set<string>>();
  const steps = new WeakMap<ProcessInfo, number>();
  const begun = new WeakMap<ProcessInfo, number>();
  return {
    started(proc) {
      const { clusterName, name } = proc;
      names.set(clusterName, (names.get(clusterName) ?? new Set()).add(name));
      begun.set(proc, proc.localMs);
    },
    stepped(proc) {
      const core = coreOf(proc);
      if (!Number.isFinite(core.deadline)) {
        throw new ViolationError("deadline", `${proc.name} has the deadline ${core.deadline}`);
      }
      const step = (steps.get(proc) ?? 0) + 1;
      steps.set(proc, step);
      if (step % EVERY !== 0) return;
      const fail = (detail: string): never => {
        throw new ViolationError("memory", `${proc.name} ${detail}`);
      };
      const { alive, dead, left } = proc.stats;
      const records = alive + dead + left;
      const count = names.get(proc.clusterName)!.size;
      if (records > count) fail(`holds ${records} records of ${count} names`);
      const stats = core.scuttlebuttStats;
      if (stats.graves > settings.maxGraves) fail(`keeps ${stats.graves} node tombstones`);
      if (stats.digestBytes > ENTRY_BYTES * records) {
        fail(`has a digest of ${stats.digestBytes} bytes for ${records} records`);
      }
      const rounds = (proc.localMs - begun.get(proc)!) / (0.94 * settings.gossipIntervalMs);
      if (stats.rounds > rounds + SPARE_ROUNDS) fail(`began ${stats.rounds} rounds`);
    },
  };
}
