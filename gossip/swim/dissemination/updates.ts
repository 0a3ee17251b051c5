import { ALIVE, SUSPECT } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import { COMPOUND_PART_OVERHEAD_BYTES } from "../wire/compound.ts";
import { BroadcastQueue } from "./broadcast_queue.ts";

/** Free space below which memberlist does not request delegate broadcasts. */
const MIN_FREE_BYTES = 3;
/** Capacity of each queue. */
const MAX_BROADCASTS = 65_536;

/** The queued updates of memberlist's layer and of ckit's. */
export class Updates {
  /** Alive, suspect and dead messages. */
  readonly members: BroadcastQueue;
  /** State messages. */
  readonly states: BroadcastQueue;
  readonly #table: MemberTable;

  /** With a `retransmitMult` of 0, each update is sent once. */
  constructor(table: MemberTable, retransmitMult: number) {
    this.#table = table;
    this.members = new BroadcastQueue(retransmitMult, MAX_BROADCASTS);
    this.states = new BroadcastQueue(retransmitMult, MAX_BROADCASTS);
  }

  /** Updates waiting. */
  get size(): number {
    return this.members.size + this.states.size;
  }

  /** Returns the updates that fit in `maxBytes`, those of members first, and counts them as sent. */
  take(maxBytes: number): readonly Uint8Array[] {
    const table = this.#table;
    const overhead = COMPOUND_PART_OVERHEAD_BYTES;
    const updates = this.members.take(overhead, { maxBytes, n: table.size });
    for (const part of updates) maxBytes -= overhead + part.length;
    if (maxBytes <= MIN_FREE_BYTES || this.states.size === 0) return updates;
    const peers = table.count(ALIVE) + table.count(SUSPECT);
    return [...updates, ...this.states.take(overhead, { maxBytes, n: peers })];
  }
}
