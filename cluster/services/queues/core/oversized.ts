/**
 * The outcome of a command that has thrown or was too large to replicate. The leader does all of it, since
 * senders up to 0.5.0 know no such failure, and workers ignore the response to a report.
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

/**
 * Returns the result that says that the command has changed nothing.
 *
 * @param reportsFailure Whether the command has thrown, and all members know {@link LEADER_FAILED}.
 */
export function abortedResultOf(command: Command, reportsFailure: boolean): unknown {
  // Every release knows `full`.
  const refusal: AddRefusal = reportsFailure ? LEADER_FAILED : "full";
  if (command.type === "add") return refusal;
  if (command.type === "addBatch") return command.names.map(() => refusal);
  if (reportsFailure && (command.type === "retry" || command.type === "remove")) return refusal;
  return command.type === "claim" ? [[], [0, 0]] satisfies Claimed : false;
}

/** The reports to send one by one instead. Each is smaller than the command, so the repetition ends. */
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
    // Details that cannot be read count as absent.
    return [
      isFinalReport(report)
        ? [name, token, "failed", error, "null", true]
        : [name, token, "failed", error],
    ];
  });
}
