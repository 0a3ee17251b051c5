import type { Assignment, ReplicaId, SnapshotId } from "./messages.ts";
import { WriteOrder } from "./write_order.ts";

/** What a leader knows about one follower. */
export class Progress {
  readonly id: ReplicaId;
  isInSync: boolean = false;
  isDown: boolean = false;
  /** The next append starts after this position. */
  sentIndex: number | undefined;
  matchIndex: number = 0;
  /** The commit index in the last append. */
  announcedIndex: number = -1;
  /** Since when a response is outstanding. */
  waitingSinceMs: number | undefined;
  /** One append is in flight at a time; changes that arrive meanwhile travel together. */
  isInFlight: boolean = false;
  /** It accepted nothing, so it is retried with the next heartbeat and not with every write. */
  isPaused: boolean = false;
  /** The latest snapshot transfer. No other starts before `untilMs`. */
  transfer: { readonly snapshot: SnapshotId; readonly untilMs: number } | undefined;
  /** Its promotion was proposed, so commits wait for it although the assignment does not say so yet. */
  isPromoting: boolean = false;
  /** Commits stop here until its next response, or it might never catch up with continuous writes. */
  commitLimit: number = Infinity;
  #session: number | undefined;

  constructor(id: ReplicaId) {
    this.id = id;
  }

  /** A restarted follower serves no reads before an append has checked its log, and the state in which it was down may have been skipped. */
  observeSession(session: number | undefined): void {
    if (session === undefined || session === this.#session) return;
    this.#session = session;
    this.announcedIndex = -1;
  }
}

/**
 * The followers of one leader epoch. A lease may lapse and be renewed within an epoch, while
 * promotions and snapshot transfers from before are still in flight, so this outlives the leader.
 */
export class Followers {
  readonly epoch: number;
  readonly writeOrder: WriteOrder;
  all: readonly Progress[] = [];
  /** The epoch's first change. Once it is committed, the leader knows of every commit. */
  firstIndex: number | undefined;
  #version = 0;
  #snapshots = 0;

  constructor(epoch: number) {
    this.writeOrder = new WriteOrder(epoch);
    this.epoch = epoch;
  }

  update({ version, inSync, lagging, down, leader }: Assignment): void {
    this.all = [...inSync, ...lagging].filter((id) => id !== leader).map((id) => {
      const follower = this.get(id) ?? new Progress(id);
      // A promotion that was proposed for an older version cannot be committed any more.
      if (version !== this.#version) follower.isPromoting = false;
      follower.isInSync = inSync.includes(id);
      // Its disk may have gone back in time while it was down: the next append checks its log.
      if (follower.isDown && !down.includes(id)) follower.announcedIndex = -1;
      follower.isDown = down.includes(id);
      if (follower.isDown) follower.commitLimit = Infinity;
      return follower;
    });
    this.#version = version;
  }

  get(id: ReplicaId): Progress | undefined {
    for (const follower of this.all) if (follower.id === id) return follower;
  }

  nextSnapshotId(): SnapshotId {
    return [this.epoch, ++this.#snapshots];
  }
}
