/**
 * What the controller asks members about the data of partitions.
 *
 * @module
 */
import type { CopyId } from "./core/change.ts";

/** The controller looks for what is left of partitions. */
export interface CopiesQuestion {
  readonly type: "copies";
  readonly partitions: readonly number[];
  /** Leaders up to this one are refused from now on. */
  readonly reign: number;
}

/** What a member has of a partition whose table is in doubt. */
export interface Held {
  readonly partition: number;
  readonly copy: CopyId;
  /** The reign of the last change, and its position. */
  readonly last: readonly [reign: number, position: number];
  /** Whether the application has what it keeps itself. */
  readonly isCarried: boolean;
}
