/**
 * What the controller asks members about the data of partitions.
 *
 * @module
 */

/** The controller looks for what is left of partitions. */
export interface ReplicaQuery {
  readonly type: "copies";
  readonly partitions: readonly number[];
  /** Leaders up to this one are refused from now on. */
  readonly reign: number;
}

/** What a member has of a partition whose table is in doubt. */
export interface ReplicaReport {
  readonly partition: number;
  /** `member#added`. */
  readonly copy: string;
  /** The reign of the last change, and its position. */
  readonly last: readonly [reign: number, position: number];
  /** Whether the application has what it keeps itself. */
  readonly isCarried: boolean;
}
