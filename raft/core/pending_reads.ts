import type { Index, NodeId } from "./entry.ts";
import { Lease } from "./lease.ts";
import type { RaftSettings } from "./options.ts";

/** Local and forwarded reads that one heartbeat round confirms. */
export interface ReadBatch {
  /** 0 until the round begins. */
  round: number;
  /** The commit index when the batch's last read arrived. */
  index: Index;
  readonly local: number[];
  readonly remote: { readonly to: NodeId; readonly read: number }[];
}

/** Local reads that a follower forwarded in one request. */
export interface ForwardedReads {
  readonly number: number;
  readonly to: NodeId;
  readonly reads: readonly number[];
  retryAt: number;
  readonly failAt: number;
}

export function emptyBatch(): ReadBatch {
  return { round: 0, index: 0, local: [], remote: [] };
}

/** One node's pending reads. The protocol is in `leader/read_index.ts` and `reads.ts`. */
export class PendingReads {
  /** Leader: the latest round started. */
  round = 0;
  /** Batches whose round is in flight. */
  sent: ReadBatch[] = [];
  /** When the last of them was sent. */
  batchSentAt = 0;
  /** The batch waiting for the next round. */
  open: ReadBatch = emptyBatch();
  /** The number of reads in `sent` and `open`. */
  count = 0;
  readonly lease: Lease;
  /** Follower: the ID of the last forwarded request. */
  number: number;
  /** The in-flight request to the leader. */
  forwarded: ForwardedReads | undefined;
  /** Reads queued for the next request. */
  waiting: number[] = [];

  /**
   * @param firstNumber The initial request ID. It is random so that a response to a request from
   * before a crash cannot match a new request.
   */
  constructor(firstNumber: number, settings: RaftSettings) {
    this.number = firstNumber;
    this.lease = new Lease(settings);
  }

  /** The number of pending reads. */
  get total(): number {
    return this.count + this.waiting.length + (this.forwarded?.reads.length ?? 0);
  }

  /** The time at which the forwarded request is retried or fails. */
  get deadline(): number {
    const { retryAt = Infinity, failAt = Infinity } = this.forwarded ?? {};
    return Math.min(retryAt, failAt);
  }
}
