/**
 * The replication protocol between a partition's leader and its followers.
 *
 * @module
 */
import { blankOf } from "../../../../kit/pure/blank.ts";
import type { Change, Mark } from "../change.ts";
import type { Timeline, TimelineSource } from "./timelines.ts";

/** `member#added`. A replica that is removed and assigned again has a new id, and starts empty. */
export type ReplicaId = string;

/** The committed assignment of a partition. */
export interface Assignment {
  /** The number of the last command that changed it. */
  readonly version: number;
  readonly leader: ReplicaId;
  readonly epoch: number;
  readonly inSync: readonly ReplicaId[];
  readonly lagging: readonly ReplicaId[];
  /** Replicas of either list whose member has no session. */
  readonly down: readonly ReplicaId[];
  /** Nothing is committed with fewer in-sync replicas. */
  readonly minInSync: number;
  /**
   * Lagging replicas that were assigned before the first write, and wait only for the application's
   * hooks. A commit needs `count` of them, since a hook that writes would wait for its own promotion.
   */
  readonly initial?: { readonly replicas: readonly ReplicaId[]; readonly count: number };
  /** Nothing is committed while a removed replica may still serve reads. */
  readonly isRevoking?: boolean;
  /** Without it, the leader begins no timeline and sends none: no member has had a disk. */
  readonly timelineSource?: TimelineSource | undefined;
}

/** Carries changes. Without any, it is a heartbeat that announces the commit index. */
export class Append {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly type = "append";
  readonly to: ReplicaId;
  /** Whether the leader counts the receiver as in sync. */
  readonly inSync: boolean;
  readonly epoch: number;
  readonly previous: Mark;
  readonly changes: readonly Change[];
  readonly commitIndex: number;
  /** To in-sync followers: where the log on the leader's disk ended, while no peer has confirmed it. */
  declare readonly loadedEnd?: Mark;
  /** Until the follower has acknowledged an append of this epoch: the leader's history. */
  declare readonly timelines?: readonly Timeline[];

  constructor(
    to: ReplicaId,
    inSync: boolean,
    epoch: number,
    previous: Mark,
    changes: readonly Change[],
    commitIndex: number,
  ) {
    this.to = to;
    this.inSync = inSync;
    this.epoch = epoch;
    this.previous = previous;
    this.changes = changes;
    this.commitIndex = commitIndex;
  }
}

/** Identifies a snapshot transfer; later ones are larger. */
export type SnapshotId = readonly [epoch: number, attempt: number];

/** Negative when `a` began before `b`. */
export function compareSnapshots(a: SnapshotId, b: SnapshotId): number {
  return a[0] - b[0] || a[1] - b[1];
}

/** Empties a replica and starts a snapshot transfer to it. */
export interface SnapshotStart {
  readonly type: "snapshot";
  readonly to: ReplicaId;
  readonly epoch: number;
  readonly snapshot: SnapshotId;
  readonly from: Mark;
  readonly timeMs: number;
  /** The size of the data that cannot be evicted, for the receiver's memory budget. */
  readonly bytes: number;
  /** With a database: the last change up to `from` that it must have. */
  readonly persistedIndex?: number;
  /** If it has a `timelineSource`: the leader's history, with which the receiver compares the replica that it empties. */
  readonly timelines?: readonly Timeline[];
  /** With `timelines`: the last change up to `from` that has writes. */
  readonly lastWrite?: Mark;
}

/** An entry in a snapshot. */
export type SnapshotEntry = readonly [
  key: string,
  text: string,
  position: number,
  expiresAtMs?: number,
];

/** The deduplication records of one client. Field names are part of the file format. */
export interface ClientRecord {
  readonly oldest: number;
  readonly timeMs: number;
  readonly done: readonly (readonly [sequence: number, result: string | null])[];
}

/** A part of a snapshot. */
export interface SnapshotChunk {
  readonly type: "chunk";
  readonly to: ReplicaId;
  readonly snapshot: SnapshotId;
  readonly index: number;
  readonly isLast: boolean;
  /** The leader's commit index when it read the chunk. */
  readonly commitIndex: number;
  readonly entries: readonly SnapshotEntry[];
  readonly clients: readonly (readonly [client: string, record: ClientRecord])[];
}

/** What a leader sends to a follower. */
export type ReplicaRequest = Append | SnapshotStart | SnapshotChunk;

/** A follower's state after a request. */
export interface Ack {
  readonly type: "ack";
  /** Up to where its log equals the leader's; `undefined`: it lacks the previous change. */
  readonly matchIndex: number | undefined;
  readonly commitIndex: number;
  readonly isComplete: boolean;
  readonly snapshot: SnapshotId;
  /** Of a lagging replica: the assignment version for which hooks have fetched the application's own data, or 0. */
  readonly handoffVersion: number | undefined;
}

/** What a follower responds. */
export type ReplicaResponse =
  | Ack
  /** The member has no such replica, as of that assignment version. */
  | { readonly type: "missing"; readonly version: number }
  /** The leader's log contradicts what the follower has committed: one of their disks was restored. */
  | { readonly type: "diverged"; readonly committed: Mark }
  /** The follower keeps writes that the leader's disk may have acknowledged and then lost. */
  | { readonly type: "ahead" }
  /** The follower has a disk, and accepts no append of this epoch before it has the leader's timelines. */
  | { readonly type: "needsHistory" }
  /** The follower has seen a later epoch. */
  | { readonly type: "fenced"; readonly epoch: number };
