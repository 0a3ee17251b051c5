/**
 * Detects members whose view diverges from the majority's.
 *
 * @module
 */
import { listed } from "../../kit/pure/words.ts";
import type { Difference } from "../status.ts";
import type { Report } from "./report.ts";
import { counted } from "./words.ts";

/** Changes take time to propagate, so a view counts as divergent only after this time. */
const GRACE_MS = 2_000;
/** Comparisons further apart than this say nothing about the time between them. */
const MAX_GAP_MS = 3_000;

/** When a member began to diverge, and the newest version at that time. */
interface Divergence {
  readonly sinceMs: number;
  readonly version: number;
}

/** Compares views, across polling rounds. */
export class Differences {
  readonly #ordered: boolean;
  #divergences = new Map<string, Divergence>();
  #comparedMs = -Infinity;

  /** @param ordered Whether all members go through the same versions, so that one who keeps up is merely late. */
  constructor(ordered: boolean) {
    this.#ordered = ordered;
  }

  /** The members that diverged for longer than the grace period. Among equally common views the newer wins, then the first. */
  compare(reports: readonly Report[], nowMs: number): ReadonlyMap<string, Difference> {
    const before = nowMs - this.#comparedMs <= MAX_GAP_MS ? this.#divergences : undefined;
    this.#comparedMs = nowMs;
    this.#divergences = new Map();
    // A member without a view reports that in its health.
    const withView = reports.filter(({ says }) => says.version !== 0);
    const [majority, ...others] = [...Map.groupBy(withView, ({ says }) => says.viewHash).values()]
      .sort((a, b) => b.length - a.length || versionOf(b[0]!) - versionOf(a[0]!));
    const found = new Map<string, Difference>();
    if (majority === undefined) return found;
    const reference = majority.reduce((a, b) => b.viewAgeMs > a.viewAgeMs ? b : a);
    for (const report of others.flat()) {
      let divergence = before?.get(report.name);
      const slower = Math.min(versionOf(report), versionOf(reference));
      if (divergence === undefined || (this.#ordered && slower >= divergence.version)) {
        divergence = { sinceMs: nowMs, version: Math.max(versionOf(report), versionOf(reference)) };
      }
      this.#divergences.set(report.name, divergence);
      // Two views that both are old have differed all that time: so one comparison is enough.
      const forMs = Math.max(
        nowMs - divergence.sinceMs,
        Math.min(report.viewAgeMs, reference.viewAgeMs),
      );
      if (forMs < GRACE_MS) continue;
      found.set(report.name, { forMs: Math.round(forMs), lines: this.#linesOf(report, reference) });
    }
    return found;
  }

  #linesOf(report: Report, reference: Report): readonly string[] {
    const [own, common] = [report, reference].map(({ outline }) => new Map(outline?.members));
    const claims = Map.groupBy(
      [...new Set([...common!.keys(), ...own!.keys()])]
        .filter((name) => own!.get(name) !== common!.get(name)),
      (name) => `${own!.get(name) ?? "no member"}; most say ${common!.get(name) ?? "no member"}`,
    );
    const lines = [...claims].map(([claim, names]) => `sees ${listed(names, ", ")} as ${claim}`);
    const leaders = leadersOf(report);
    const other = leadersOf(reference).flatMap((name, id) =>
      name === leaders[id] ? [] : String(id)
    );
    if (other.length > 0) {
      lines.push(
        `sees another leader for ${counted(other.length, "partition")}: ${listed(other, ", ")}`,
      );
    }
    const aheadBy = versionOf(report) - versionOf(reference);
    if (this.#ordered && aheadBy !== 0) {
      lines.push(`has ${aheadBy < 0 ? "an older" : "a newer"} state than the others`);
    }
    return lines.length > 0 ? lines : ["sees other addresses or replicas than the others"];
  }
}

function versionOf({ says }: Report): number {
  return says.version ?? 0;
}

function leadersOf({ outline }: Report): readonly (string | undefined)[] {
  return outline?.leaders.map((index) => outline.members[index]?.[0]) ?? [];
}
