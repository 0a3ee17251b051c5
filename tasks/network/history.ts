/** The records of a run. Times are on the driver's monotonic clock. @module */

/** The arguments of a workload call. */
export interface Request {
  readonly op: string;
  readonly key: string;
  /** Unique in a run, so it also identifies the call. */
  readonly value: number;
  /** The value that a compare-and-set expects. */
  readonly expect: number;
  /** The size of a large write. */
  readonly bytes: number;
}

/** A call; without `endMs` it is still in flight. */
export interface Call extends Request {
  readonly member: string;
  readonly startMs: number;
  endMs?: number;
  outcome: "ok" | "not-done" | "unknown";
  result?: unknown;
  error?: string;
}

/** The result of a `lock` call, on the machine's wall clock. */
export interface Hold {
  readonly token: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly aborted: boolean;
}

/** A process's view of itself and the cluster. */
export interface Status {
  readonly status: string;
  readonly ready: boolean;
  readonly reasons?: readonly string[];
  readonly members?: number;
  /** Equal on all processes once they agree. In a `Cluster`, each partition's leader. */
  readonly view?: string | undefined;
  /** The fraction of the partitions of which it has an in-sync replica. */
  readonly share?: number;
  readonly isRebalancing?: boolean;
}

/** An unsolicited line from a process. */
export type Report =
  | { readonly type: "status"; readonly status: Status }
  | { readonly type: "ran"; readonly value: number }
  | { readonly type: "gap" }
  | {
    readonly type: "message";
    readonly value: number;
    readonly publisherPid: number;
    readonly sequence: number;
  };

/** A report with its origin. */
export type Event = Report & {
  readonly atMs: number;
  readonly member: string;
  readonly pid: number;
};

/** Calls and events, each in order of time. */
export interface History {
  readonly calls: Call[];
  readonly events: Event[];
}

/** A call or delivery that takes longer counts as an outage. */
export const SLOW_MS = 1_000;
