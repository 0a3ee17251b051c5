/**
 * Thrown when a lookup requests more owners than there are eligible nodes. Request fewer, or retry
 * later.
 */
export class NotEnoughNodesError extends Error {
  /** Always `"NotEnoughNodesError"`. */
  override readonly name = "NotEnoughNodesError";
  /** Number of owners requested. */
  readonly need: number;
  /** Number of eligible nodes. */
  readonly have: number;

  /**
   * Creates the error with ckit's message.
   *
   * @param need The number of owners requested.
   * @param have The number of eligible nodes.
   */
  constructor(need: number, have: number) {
    super(`not enough nodes: need at least ${need}, have ${have}`);
    this.need = need;
    this.have = have;
  }
}
