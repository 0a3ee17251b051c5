/**
 * Pending proposals and their deadlines.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Index } from "../core/entry.ts";
import { type ProposalFailure, type ProposalOutcome } from "../errors.ts";

/** A committed and applied command. */
export interface Committed<Result> {
  /** The command's log index. */
  readonly index: Index;
  /** The state machine's result. */
  readonly result: Result;
}

/** Receives a proposal's outcome. Exactly one method is called, once. */
export interface ProposalSink<Result> {
  /** The proposal was committed and applied locally. */
  committed(index: Index, result: Result): void;
  /** The proposal failed or its outcome is unknown. */
  failed(outcome: ProposalOutcome, reason: ProposalFailure, detail: string): void;
}

/** A pending proposal. */
export interface Pending<Result> {
  data: Uint8Array;
  readonly sink: ProposalSink<Result>;
  /** The deadline for submission to the core. */
  readonly enqueueBy: number;
  /** The deadline for completion. */
  readonly doneBy: number;
  /** Whether `sink` was called. */
  settled: boolean;
  /** Whether the proposal may be in some member's log. */
  appended: boolean;
}

/** Shares one timer among many deadlines, which are scanned when the earliest expires. */
export class Deadlines {
  readonly #clock: Clock;
  readonly #expire: (now: number) => number;
  #at = Infinity;
  #cancel: () => void = () => {};

  /** @param expire Expires overdue calls and returns the next deadline. */
  constructor(clock: Clock, expire: (now: number) => number) {
    this.#clock = clock;
    this.#expire = expire;
  }

  /** Re-arms the timer if `at` is the earliest deadline. */
  add(at: number): void {
    if (at >= this.#at) return;
    this.#cancel();
    this.#at = at;
    if (at === Infinity) return;
    this.#cancel = this.#clock.setTimer(Math.max(0, at - this.#clock.now()), () => {
      this.#at = Infinity;
      this.add(this.#expire(this.#clock.now()));
    });
  }

  stop(): void {
    this.#cancel();
    this.#at = Infinity;
  }
}
