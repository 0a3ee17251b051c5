/** A member's response times since this node became leader. */
export interface AnswerTimes {
  /** The number of sampled responses. */
  readonly count: number;
  /** The sum of their round-trip times, in milliseconds. */
  readonly sumMs: number;
}

/**
 * Samples one in-flight message at a time, in constant space. Marks are increasing sequence numbers
 * from 1. Lost messages are not sampled, because the round-trip time of a retransmission is
 * ambiguous (Karn and Partridge, "Improving Round-Trip Time Estimates in Reliable Transport
 * Protocols").
 */
export class RoundTripTimer {
  #count = 0;
  #sumMs = 0;
  /** The mark of the sampled message, or 0. */
  #mark = 0;
  #sentAt = 0;

  /** Starts a sample unless one is in progress. */
  sent(mark: number, now: number): void {
    if (this.#mark > 0) return;
    this.#mark = mark;
    this.#sentAt = now;
  }

  /** Records a response. Responses are ordered, so a later mark means that the sample was lost. */
  acknowledged(mark: number, now: number): void {
    if (mark === this.#mark) this.acknowledgedThrough(mark, now);
    else if (mark > this.#mark) this.forget();
  }

  /** Records a cumulative acknowledgement. */
  acknowledgedThrough(mark: number, now: number): void {
    if (this.#mark === 0 || mark < this.#mark) return;
    this.#count++;
    this.#sumMs += now - this.#sentAt;
    this.#mark = 0;
  }

  /** Discards the current sample, whose message may be lost. */
  forget(): void {
    this.#mark = 0;
  }

  /** A copy of the totals. */
  get times(): AnswerTimes {
    return { count: this.#count, sumMs: this.#sumMs };
  }
}
