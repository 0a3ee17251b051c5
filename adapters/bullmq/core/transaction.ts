import type { Write } from "../../../store/core/change.ts";
import type { Listeners } from "./listeners.ts";
import { Queue } from "./queue.ts";
import { QueueIndex } from "./queue_index.ts";

/** The jobs that bulk commands may visit in one transaction. */
const MAX_VISITS = 1_000;

/** The leader's circumstances in one step. */
export interface Moment {
  /** For limiters, deduplication and the ids of events. */
  readonly wallMs: number;
  /** For locks. It starts at 0 with each leader, and stands still while nothing commits. */
  readonly lockMs: number;
  /** Whether the memory budget refuses new jobs. */
  readonly isFull: boolean;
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
}

/** The commands of one batch. They change the indexes at once, and their writes form one change. */
export class Transaction {
  readonly leader: LeaderState;
  readonly now: Moment;
  readonly queues: Map<string, Queue> = new Map();
  #visits = 0;

  constructor(leader: LeaderState, now: Moment) {
    this.leader = leader;
    this.now = now;
  }

  queue(name: string): Queue {
    let queue = this.queues.get(name);
    if (queue === undefined) {
      queue = new Queue(name, this.leader.indexes.get(name) ?? new QueueIndex(), this);
      this.queues.set(name, queue);
    }
    return queue;
  }

  /** Whether a bulk command may visit another job. If not, its caller continues in a later batch. */
  mayVisit(): boolean {
    return this.#visits++ < MAX_VISITS;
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
