/** A partition that this member is sending to another one. */
export interface Transfer {
  readonly partition: number;
  /** The name of the receiving member. */
  readonly to: string;
  /** The bytes sent so far. */
  bytes: number;
  entries: number;
  /** Unknown for the application's own data. */
  readonly totalEntries?: number;
}
