/**
 * Handles an aborted command: one that has thrown in its leader, or whose writes were too large to
 * replicate. The leader itself repeats the command's reports in a smaller form, since workers
 * ignore the response to a report.
 *
 * @module
 */
import {
  type AddRefusal,
  type Claimed,
  type Command,
  isFinalReport,
  LEADER_FAILED,
  type Report,
  textOfReport,
} from "./commands.ts";
import { NOT_STORED } from "./records.ts";

const TOO_LARGE = "it was too large to replicate";
const THROWN = "its leader failed on it";

/** Returns the result that says that the command has changed nothing. */
export function abortedResultOf(command: Command, hasThrown: boolean): unknown {
  const refusal: AddRefusal = hasThrown ? LEADER_FAILED : "full";
  if (command.type === "add") return refusal;
  if (command.type === "addBatch") return command.names.map(() => refusal);
  if (hasThrown && (command.type === "retry" || command.type === "remove")) return refusal;
  return command.type === "claim" ? [[], [0, 0]] satisfies Claimed : false;
}

/**
 * Returns the reports that the leader sends one by one in place of an aborted command. A batch is
 * split, and a single report loses its result or error. A report that has lost those already is
 * dropped, so the repetition always ends.
 */
export function smallerReports(command: Command, hasThrown: boolean): readonly Report[] {
  if (command.type === "claim") return command.reports ?? [];
  if (command.type !== "report") return [];
  const { reports } = command;
  if (reports.length > 1) return reports;
  const cause = hasThrown ? THROWN : TOO_LARGE;
  return reports.flatMap((report): Report[] => {
    const [name, token, outcome] = report;
    const isRepeated = [THROWN, TOO_LARGE].some((end) => textOfReport(report)?.endsWith(end));
    if (outcome === "released" || isRepeated) return [];
    if (outcome === "done") return [[name, token, "done", NOT_STORED + cause]];
    const error = `The error was not stored: ${cause}`;
    // A final report needs details, and readers treat "null" as none.
    return [
      isFinalReport(report)
        ? [name, token, "failed", error, "null", true]
        : [name, token, "failed", error],
    ];
  });
}
