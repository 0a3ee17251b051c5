import { readFileSync } from "node:fs";
import type { JobResult } from "./job.ts";

const EXCERPT_LINES = 40;
const EXCERPT_COLUMNS = 300;
/** The first line of the failure report of Deno, Node, Bun or a task. */
const FAILURE_START = /^( ERRORS $|✖ failing tests|\w*[eE]rror: |\s*FAIL)/;

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1).padStart(7)} s`;
}

export function lineOf({ name, failed, wallMs, cpuMs }: JobResult): string {
  return `${failed > 0 ? "FAILED" : "ok    "} ${seconds(wallMs)} ${seconds(cpuMs)} CPU  ${name}`;
}

/** The first failure in a log, and the end of the log. */
export function excerptOf(logFile: string): string {
  const lines = readFileSync(logFile, "utf8").trimEnd().split("\n");
  const start = Math.max(0, lines.findIndex((line) => FAILURE_START.test(line)));
  const excerpt = lines.slice(start);
  if (excerpt.length > 2 * EXCERPT_LINES) {
    excerpt.splice(EXCERPT_LINES, excerpt.length - 2 * EXCERPT_LINES, "…");
  }
  return [...excerpt, `The whole log is ${logFile}`]
    .map((line) => `  | ${line.slice(0, EXCERPT_COLUMNS)}`).join("\n");
}

/** How many jobs ran on which sources, such as `3 on 1a2b3c4d, 1 on 5e6f7a8b`. */
export function revisionsOf(results: readonly JobResult[]): string {
  const groups = Map.groupBy(results, ({ revision }) => revision);
  return [...groups].map(([revision, { length }]) => `${length} on ${revision}`).join(", ");
}

export function sumOf(
  results: readonly JobResult[],
  field: "passed" | "failed" | "skipped" | "cpuMs",
): number {
  return results.reduce((sum, result) => sum + result[field], 0);
}
