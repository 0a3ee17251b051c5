import type { Clock } from "../../kit/clock.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { ClusterError } from "../errors.ts";
import type { ControllerAnswer } from "./messages.ts";

/** Options of {@link sendCommand}. */
export interface SendCommandOptions {
  /** Makes one attempt. */
  readonly ask: () => Promise<ControllerAnswer | undefined>;
  /** Waits between attempts. */
  readonly pause: () => Promise<void>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Timeout of commands that the application awaits. */
const PATIENCE_MS = 30_000;

/**
 * Retries until the controller reports an outcome. Only commands that the application awaits time
 * out.
 *
 * @throws {ClusterError} `noMajority`; `malformed`.
 */
export async function sendCommand(
  command: Command,
  { ask, pause, clock, signal }: SendCommandOptions,
): Promise<Outcome> {
  const untilMs = isOfCaller(command) ? clock.now() + PATIENCE_MS : Infinity;
  do {
    signal.throwIfAborted();
    const answer = await ask();
    if (answer?.type === "outcome") return answer.outcome;
    if (answer?.type === "refused") {
      throw new ClusterError(answer.reason, `Cannot change the cluster as ${answer.detail}`);
    }
    await pause();
  } while (clock.now() < untilMs);
  throw new ClusterError(
    "noMajority",
    `Cannot change the cluster as no majority answered within ${
      PATIENCE_MS / 1_000
    } s: see health.reasons`,
    { outcome: "unknown" },
  );
}

function isOfCaller(command: Command): boolean {
  if (command.type === "assign") return command.pin !== undefined;
  if (command.type === "update") return command.profile.disk === undefined;
  return command.type === "set" || command.type === "pause" || command.type === "evict";
}

/** Converts a refused join into an error. */
export function refusal(
  { reason, detail }: Extract<ControllerAnswer, { readonly type: "refused" }>,
  name: string,
): ClusterError {
  return new ClusterError(
    reason,
    reason === "nameTaken"
      ? `Cannot join as the name must be free: ${name} runs at ${detail}: give this one another name`
      : `Cannot join as the settings must be the cluster's: ${detail}`,
  );
}
