/** The exit codes. */
export const EXIT = {
  done: 0,
  failed: 1,
  usage: 2,
  unreachable: 3,
  degraded: 4,
  critical: 5,
  denied: 6,
} as const;

/** How a command ended. */
export type Outcome = keyof typeof EXIT;

/** Ends a command, with a line that says why and what helps. */
export class Failure extends Error {
  override readonly name = "Failure";
  readonly outcome: Outcome;

  constructor(outcome: Outcome, message: string) {
    super(message);
    this.outcome = outcome;
  }
}
