/**
 * The controller's query for the replicas that members store.
 *
 * @module
 */

/** Asks for the surviving replicas of partitions. */
export interface ReplicaQuery {
  readonly type: "copies";
  readonly partitions: readonly number[];
  /** Leader epochs up to this one are fenced from now on. */
  readonly reign: number;
}

/** A member's replica of a partition that is in recovery. */
export interface ReplicaReport {
  readonly partition: number;
  /** `member#added`. */
  readonly copy: string;
  /** Leader epoch and index of the last log entry. */
  readonly last: readonly [reign: number, position: number];
  /** Whether the member also has the application-managed data. */
  readonly isCarried: boolean;
}
