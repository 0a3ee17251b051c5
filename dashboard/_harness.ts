// @ts-nocheck: test code
import type { Report } from "./core/report.ts";

/** The report of a member that has a version of the view since some time. Version `n` has the members 1 to `n`, and the last leads. */
export function reportOf(name: string, version: number, viewAgeMs = 0): Report {
  const health = { status: "healthy", ready: true, reasons: [] } as const;
  return {
    name,
    says: { release: "1", runtime: "any", version, viewHash: `v${version}`, health },
    viewAgeMs,
    outline: {
      members: Array.from({ length: version }, (_, i) => [`m${i + 1}`, "up"]),
      leaders: [version - 1],
    },
    moves: [],
    events: [],
  };
}
