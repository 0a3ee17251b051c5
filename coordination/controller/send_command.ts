import type { Clock } from "../../kit/clock.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { ClusterError } from "../errors.ts";
import type { ControllerResponse } from "./messages.ts";

/** Options of {@link sendCommand}. */
export interface SendCommandOptions {
  /** Makes one attempt. */
  readonly attempt: () => Promise<ControllerResponse | undefined>;
  /** Waits between attempts. */
  readonly pause: () => Promise<void>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Timeout of commands that the application awaits. */
const TIMEOUT_MS = 30_000;

/**
 * Retries until the controller reports an outcome. Only commands that the application awaits time
 * out.
 *
 * @throws {ClusterError} `noMajority`; `malformed`.
 */
export async function sendCommand(
  command: Command,
  { attempt, pause, clock, signal }: SendCommandOptions,
): Promise<Outcome> {
  const untilMs = isUserCommand(command) ? clock.now() + TIMEOUT_MS : Infinity;
  do {
    signal.throwIfAborted();
    const response = await attempt();
    if (response?.type === "outcome") return response.outcome;
    if (response?.type === "refused") {
      throw new ClusterError(response.reason, `Cannot change the cluster as ${response.detail}`);
    }
    await pause();
  } while (clock.now() < untilMs);
  throw new ClusterError(
    "noMajority",
    `Cannot change the cluster as no majority answered within ${
      TIMEOUT_MS / 1_000
    } s: see health.reasons`,
    { outcome: "unknown" },
  );
}

function isUserCommand(command: Command): boolean {
  if (command.type === "assign") return command.pin !== undefined;
  if (command.type === "update") return command.profile.disk === undefined;
  return command.type === "set" || command.type === "pause" || command.type === "evict";
}

/** Converts a refused join into an error. */
export function joinError(
  { reason, detail }: Extract<ControllerResponse, { readonly type: "refused" }>,
  name: string,
): ClusterError {
  return new ClusterError(
    reason,
    reason === "nameTaken"
      ? `Cannot join as the name must be free: ${name} runs at ${detail}: give this one another name`
      : `Cannot join as the settings must be the cluster's: ${detail}`,
  );
}
