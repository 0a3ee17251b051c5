/**
 * What becomes of a command whose writes were too large to replicate. The leader does all of it, since
 * senders up to 0.5.0 know no such failure, and workers ignore the response to a report.
 *
 * @module
 */
import {
  type AddRefusal,
  type Claimed,
  type Command,
  isFinalReport,
  type Report,
  textOfReport,
} from "./commands.ts";
import { NOT_STORED } from "./records.ts";

const TOO_LARGE = "it was too large to replicate";
/** The only refusal for size that every release knows. */
const REFUSAL: AddRefusal = "full";

/** The result that says that the command has changed nothing. */
export function abortedResultOf(command: Command): unknown {
  if (command.type === "add") return REFUSAL;
  if (command.type === "addBatch") return command.names.map(() => REFUSAL);
  return command.type === "claim" ? [[], [0, 0]] satisfies Claimed : false;
}

/** The reports to send one by one instead. Each is smaller than the command, so the repetition ends. */
export function smallerReports(command: Command): readonly Report[] {
  if (command.type === "claim") return command.reports ?? [];
  if (command.type !== "report") return [];
  const { reports } = command;
  if (reports.length > 1) return reports;
  return reports.flatMap((report): Report[] => {
    const [name, token, outcome] = report;
    if (outcome === "released" || textOfReport(report)?.endsWith(TOO_LARGE)) return [];
    if (outcome === "done") return [[name, token, "done", NOT_STORED + TOO_LARGE]];
    const error = `The error was not stored: ${TOO_LARGE}`;
    // Details that cannot be read count as absent.
    return [
      isFinalReport(report)
        ? [name, token, "failed", error, "null", true]
        : [name, token, "failed", error],
    ];
  });
}
