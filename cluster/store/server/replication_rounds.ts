/**
 * Sends the appends of all of a member's partitions together.
 *
 * Each partition has one append in flight for each follower. Left alone, partitions drift apart
 * under load, until every turn of the event loop sends a few short appends, and each append pays
 * for loading its partition's state into the processor's cache, on three members. A large round
 * therefore has to be acknowledged before the next one leaves, as with Kafka's one request for each
 * broker.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";

/** The longest wait for a round, which bounds what a slow follower adds to other partitions' writes. */
export const MAX_ROUND_MS = 10;
/** After a smaller round, or one with fewer changes than the member leads partitions, nothing waits. */
export const MIN_ROUND_CHANGES = 16;

/** The appends that left in one turn. */
export interface Round {
  changes: number;
  unanswered: number;
}

/** Options of {@link ReplicationRounds}. */
export interface ReplicationRoundsOptions {
  readonly clock: Clock;
  readonly defer: (act: () => void) => void;
  /** The partitions that the member leads. */
  readonly leaders: { readonly size: number };
}

/**
 * Groups the flushes of a member's leaders into rounds. It only delays flushes, so no guarantee
 * depends on it.
 */
export class ReplicationRounds {
  readonly #options: ReplicationRoundsOptions;
  #due: { flush(): void }[] = [];
  #sending: Round | undefined;
  #awaited: Round | undefined;
  #isDeferred = false;
  #cancelTimeout: (() => void) | undefined;

  constructor(options: ReplicationRoundsOptions) {
    this.#options = options;
  }

  /** Flushes a leader with the next round. */
  add(leader: { flush(): void }): void {
    this.#due.push(leader);
    this.#schedule();
  }

  /** Counts an append to an in-sync follower. Returns its round, if it leaves with one. */
  sent(changes: number): Round | undefined {
    const round = this.#sending;
    if (round === undefined) return undefined;
    round.changes += changes;
    round.unanswered++;
    return round;
  }

  /** Counts the response to an append, or its failure. */
  answered(round: Round): void {
    if (--round.unanswered === 0 && round === this.#awaited) this.release();
  }

  /** Stops waiting for the last round. */
  release(): void {
    this.#cancelTimeout?.();
    this.#cancelTimeout = this.#awaited = undefined;
    if (this.#due.length > 0) this.#schedule();
  }

  #schedule(): void {
    if (this.#isDeferred || this.#awaited !== undefined) return;
    this.#isDeferred = true;
    this.#options.defer(this.#send);
  }

  readonly #send = (): void => {
    const { clock, leaders } = this.#options;
    const due = this.#due;
    const round = this.#sending = { changes: 0, unanswered: 0 };
    this.#due = [];
    for (const leader of due) leader.flush();
    this.#sending = undefined;
    this.#isDeferred = false;
    if (round.unanswered > 0 && round.changes >= Math.max(MIN_ROUND_CHANGES, leaders.size)) {
      this.#awaited = round;
      this.#cancelTimeout = clock.setTimer(MAX_ROUND_MS, () => this.release());
    } else if (this.#due.length > 0) this.#schedule();
  };
}
