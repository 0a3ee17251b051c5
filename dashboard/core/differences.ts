/**
 * Which member sees something else than most, and what.
 *
 * @module
 */
import { listed } from "../../kit/pure/words.ts";
import type { Difference } from "../status.ts";
import type { Report } from "./report.ts";
import { counted } from "./words.ts";

/** News takes a moment to reach all: a view that differs counts after so long. */
const PATIENCE_MS = 2_000;
/** Of the time between two looks that lie further apart nothing is known. */
const LONGEST_GAP_MS = 3_000;

/** Since when a member differs, and which version most had then. */
interface Noticed {
  readonly sinceMs: number;
  readonly version: number;
}

/** Compares views, look after look. */
export class Differences {
  readonly #ordered: boolean;
  #noticed = new Map<string, Noticed>();
  #lookedMs = -Infinity;

  /** @param ordered Whether all members go through the same versions, so that one who keeps up is merely late. */
  constructor(ordered: boolean) {
    this.#ordered = ordered;
  }

  /** Who has differed for long enough, by name. Between views that equally many have, the newer one counts, then the first. */
  look(reports: readonly Report[], nowMs: number): ReadonlyMap<string, Difference> {
    const before = nowMs - this.#lookedMs <= LONGEST_GAP_MS ? this.#noticed : undefined;
    this.#lookedMs = nowMs;
    this.#noticed = new Map();
    // Who has no view yet says so in its health.
    const seeing = reports.filter(({ says }) => says.version !== 0);
    const [most, ...others] = [...Map.groupBy(seeing, ({ says }) => says.viewHash).values()]
      .sort((a, b) => b.length - a.length || versionOf(b[0]!) - versionOf(a[0]!));
    const found = new Map<string, Difference>();
    if (most === undefined) return found;
    const usual = most.reduce((a, b) => b.viewAgeMs > a.viewAgeMs ? b : a);
    for (const report of others.flat()) {
      let noticed = before?.get(report.name);
      const slower = Math.min(versionOf(report), versionOf(usual));
      if (noticed === undefined || (this.#ordered && slower >= noticed.version)) {
        noticed = { sinceMs: nowMs, version: Math.max(versionOf(report), versionOf(usual)) };
      }
      this.#noticed.set(report.name, noticed);
      // Two views that both are old have differed all that time: so a single look can tell.
      const forMs = Math.max(nowMs - noticed.sinceMs, Math.min(report.viewAgeMs, usual.viewAgeMs));
      if (forMs < PATIENCE_MS) continue;
      found.set(report.name, { forMs: Math.round(forMs), lines: this.#linesOf(report, usual) });
    }
    return found;
  }

  #linesOf(report: Report, usual: Report): readonly string[] {
    const [own, common] = [report, usual].map(({ outline }) => new Map(outline?.members));
    const claims = Map.groupBy(
      [...new Set([...common!.keys(), ...own!.keys()])]
        .filter((name) => own!.get(name) !== common!.get(name)),
      (name) => `${own!.get(name) ?? "no member"}; most say ${common!.get(name) ?? "no member"}`,
    );
    const lines = [...claims].map(([claim, names]) => `sees ${listed(names, ", ")} as ${claim}`);
    const leaders = leadersOf(report);
    const other = leadersOf(usual).flatMap((name, id) => name === leaders[id] ? [] : String(id));
    if (other.length > 0) {
      lines.push(
        `sees another leader for ${counted(other.length, "partition")}: ${listed(other, ", ")}`,
      );
    }
    const aheadBy = versionOf(report) - versionOf(usual);
    if (this.#ordered && aheadBy !== 0) {
      lines.push(`has ${aheadBy < 0 ? "an older" : "a newer"} state than the others`);
    }
    return lines.length > 0 ? lines : ["sees other addresses or copies than the others"];
  }
}

function versionOf({ says }: Report): number {
  return says.version ?? 0;
}

function leadersOf({ outline }: Report): readonly (string | undefined)[] {
  return outline?.leaders.map((index) => outline.members[index]?.[0]) ?? [];
}
