import { Queue } from "../../../../kit/pure/queue.ts";
import { MAX_BACKLOG_BYTES, MAX_TOTAL_BACKLOG_BYTES, REFERENCE_BYTES } from "./limits.ts";
import { type Message, sizeOf } from "./message.ts";

/** A message, or `null` for a gap. */
export type Delivery = Message | null;

/** A message that any number of backlogs refer to. */
export interface SharedMessage {
  readonly message: Message;
  readonly sequence: number;
  /** Its turn among the messages that wait for listeners. */
  readonly round: number;
  references: number;
}

/** The backlogs of a process's listeners, or of a member's clients, under one limit. */
export class Backlogs {
  /** Each waiting message counts once, plus {@link REFERENCE_BYTES} for each backlog that has it. */
  bytes: number = 0;
  readonly open: Set<Backlog> = new Set();
  #sequence = 0;

  share(message: Message, round: number = 0): SharedMessage {
    return { message, sequence: this.#sequence++, round, references: 0 };
  }

  /**
   * Enforces the limit by dropping the backlogs with the oldest messages. Size would be the wrong
   * measure, since a quick subscriber has the largest backlog during a burst on its channel.
   */
  trim(): void {
    if (this.bytes <= MAX_TOTAL_BACKLOG_BYTES) return;
    const waiting = [...this.open].filter((backlog) => backlog.bytes > 0);
    for (const backlog of waiting.sort((a, b) => a.oldestSequence - b.oldestSequence)) {
      // The margin keeps the next message from causing another sort.
      if (this.bytes <= MAX_TOTAL_BACKLOG_BYTES * 15 / 16) return;
      // An earlier subscriber's `onGap` may have closed this one.
      if (this.open.has(backlog)) backlog.overflow();
    }
  }
}

/** The messages and gaps that wait for one listener or client. */
export class Backlog {
  /** The full size of its messages, shared or not. */
  bytes: number = 0;
  readonly #all: Backlogs;
  readonly #onOverflow: () => void;
  readonly #queue = new Queue<SharedMessage | null>();

  /** @param onOverflow Called after a limit has emptied this backlog. */
  constructor(all: Backlogs, onOverflow: () => void) {
    this.#all = all;
    this.#onOverflow = onOverflow;
    all.open.add(this);
  }

  get size(): number {
    return this.#queue.size;
  }

  /** The backlog must contain a message. Gaps are never adjacent, so it is among the first two. */
  get oldestSequence(): number {
    return (this.#queue.at(0) ?? this.#queue.at(1)!).sequence;
  }

  /** The place of the next delivery in the order of arrival. A gap precedes every message. */
  get nextSequence(): number {
    return this.#queue.at(0)?.sequence ?? -1;
  }

  get nextRound(): number {
    return this.#queue.at(0)?.round ?? -1;
  }

  push(shared: SharedMessage): void {
    const bytes = sizeOf(shared.message.text);
    this.#queue.push(shared);
    this.bytes += bytes;
    this.#all.bytes += REFERENCE_BYTES + (shared.references === 0 ? bytes : 0);
    shared.references++;
    if (this.bytes > MAX_BACKLOG_BYTES) this.overflow();
  }

  pushGap(): void {
    if (this.#queue.at(this.size - 1) !== null) this.#queue.push(null);
  }

  /** The backlog must not be empty. */
  shift(): Delivery {
    const shared = this.#queue.shift();
    if (shared === null) return null;
    const bytes = sizeOf(shared.message.text);
    shared.references--;
    this.bytes -= bytes;
    this.#all.bytes -= REFERENCE_BYTES + (shared.references === 0 ? bytes : 0);
    return shared.message;
  }

  overflow(): void {
    this.#clear();
    this.#onOverflow();
  }

  close(): void {
    this.#clear();
    this.#all.open.delete(this);
  }

  #clear(): void {
    while (this.size > 0) this.shift();
  }
}
