/** A partition that this member is sending to another one. */
export interface Transfer {
  readonly partition: number;
  /** The name of who gets it. */
  readonly to: string;
  /** What was sent so far. */
  bytes: number;
  entries: number;
  /** Unknown for data of the application's own. */
  readonly totalEntries?: number;
}
