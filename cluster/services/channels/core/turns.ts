import type { Message } from "./message.ts";

/** Beyond this many publishers and channels with waiting messages, arrival decides for a moment. */
const MAX_TRACKED = 10_000;

/**
 * Lets publishers take turns, by giving each message a round. Messages are delivered by round, and
 * within one by arrival. A message's round follows those of its publisher's and its channel's earlier
 * messages, so neither order changes, while a burst delays no other publisher on another channel.
 */
export class Turns {
  #current = 0;
  #last = 0;
  readonly #byPublisher = new Map<string | number | undefined, number>();
  readonly #byChannel = new Map<string, number>();

  /** Returns the round of a message that has just arrived. */
  assign({ channel, client, origin }: Message): number {
    if (this.#byPublisher.size + this.#byChannel.size >= MAX_TRACKED) this.reset();
    // A client keeps its order when it moves to another member.
    const publisher = client ?? origin;
    const round = Math.max(
      this.#current,
      (this.#byPublisher.get(publisher) ?? 0) + 1,
      this.#byChannel.get(channel) ?? 0,
    );
    this.#byPublisher.set(publisher, round);
    this.#byChannel.set(channel, round);
    this.#last = Math.max(this.#last, round);
    return round;
  }

  /** Notes that a message of this round is being delivered. */
  reach(round: number): void {
    this.#current = Math.max(this.#current, round);
  }

  /** Puts all later messages behind all earlier ones. */
  reset(): void {
    this.#current = this.#last;
    this.#byPublisher.clear();
    this.#byChannel.clear();
  }
}
