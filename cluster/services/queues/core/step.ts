import type { Claim } from "./records.ts";

/** The context of one command. */
export interface Step {
  readonly wallMs: number;
  /** The bytes that the command's queue takes on this member. */
  readonly queueBytes: number;
  /** Whether a member's memory budget refuses new tasks of the queue. */
  readonly isFull: boolean;
  /**
   * The used share of the memory budget, with uncommitted writes, on the fullest member with a
   * replica.
   */
  readonly share: number;
  readonly budgetBytes: number;
  /** Limits the tasks that `claim`, `expire` and `recover` change. @default {Infinity} */
  readonly maxTasks?: number;
  /** Selects the claims that `recover` ends. @default {all} */
  readonly isAbandoned?: (claim: Claim) => boolean;
}
