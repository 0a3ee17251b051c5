import { blankOf } from "../../../../kit/pure/blank.ts";
import type { Write } from "../../../store/core/change.ts";
import { PORTIONS } from "../../../store/core/memory/thresholds.ts";
import type { Listeners } from "./listeners.ts";
import type { Memory } from "./memory.ts";
import { Queue } from "./queue.ts";
import { QueueIndex } from "./queue_index.ts";

/** The jobs that bulk commands may visit in one transaction. */
const MAX_VISITS = 1_000;
const MIN_STEP_BYTES = 64 * 1024;
const MAX_STEP_BYTES = 4 * 1024 * 1024;
/** Up to this size, a change still fits a message with any one job more. */
const MAX_BYTES_BEFORE_JOB = 32 * 1024 * 1024;

/** The result of a command that has only prepared its work. Its sender repeats it, and all later commands. */
export const UNFINISHED: unique symbol = Symbol("unfinished");

/** The leader's circumstances in one step. */
export interface Moment {
  /** For limiters, deduplication and the ids of events. */
  readonly wallMs: number;
  /** For locks. It starts at 0 with each leader, and stands still while nothing commits. */
  readonly lockMs: number;
  readonly memory: Memory;
}

/** What outlasts a transaction on the leader. */
export interface LeaderState {
  /** Reads a key at the end of the log. */
  readonly read: (key: string) => string | null;
  readonly indexes: Map<string, QueueIndex>;
  readonly listeners: Listeners;
  /** No listed entry has a greater order, apart from its sign. */
  lastOrder: number;
  /** No event has a later time in its id. */
  lastEventMs: number;
  /** The memory of all queues' events. */
  eventBytes: number;
}

/** The commands of one batch. They change the indexes at once, and their writes form one change. */
export class Transaction {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, undefined, { memory: {} });
  readonly leader: LeaderState;
  readonly now: Moment;
  readonly queues: Map<string, Queue> = new Map();
  readonly #maxBytes: number;
  #bytes = 0;
  #visits = 0;

  constructor(leader: LeaderState, now: Moment) {
    this.leader = leader;
    this.now = now;
    const shareBytes = PORTIONS.step * now.memory.budgetBytes;
    this.#maxBytes = Math.max(MIN_STEP_BYTES, Math.min(shareBytes, MAX_STEP_BYTES));
  }

  /** Whether further work belongs into this step. */
  get hasRoom(): boolean {
    return this.#bytes < this.#maxBytes;
  }

  /** Whether a command that must make progress may change one job more. */
  get fitsJob(): boolean {
    return this.#bytes <= MAX_BYTES_BEFORE_JOB;
  }

  queue(name: string): Queue {
    let queue = this.queues.get(name);
    if (queue === undefined) {
      queue = new Queue(name, this.leader.indexes.get(name) ?? new QueueIndex(), this);
      this.queues.set(name, queue);
    }
    return queue;
  }

  /** Counts what the step writes, or has read and may write. */
  spend(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Whether a bulk command may visit another job. If not, its caller continues in a later batch. */
  mayVisit(): boolean {
    return this.#visits++ < MAX_VISITS && this.hasRoom;
  }

  commit(): Write[] {
    const writes: Write[] = [];
    for (const [name, queue] of this.queues) {
      queue.flush(writes);
      if (queue.index.isEmpty) this.leader.indexes.delete(name);
      else this.leader.indexes.set(name, queue.index);
    }
    return writes;
  }
}
