/** Options of {@link WireDecodeError}. */
export interface WireDecodeErrorOptions<Reason extends string> extends ErrorOptions {
  /** Byte offset of the fault, within the plain content if that was compressed or encrypted. */
  readonly offset: number;
  /** The cause, as a metric label. @default {"decode"} */
  readonly reason?: Reason;
}

/**
 * Bytes from a peer are not a valid message. No state has changed.
 *
 * Each protocol has a subclass, so that `instanceof` narrows `reason` to that protocol's labels.
 */
export class WireDecodeError<Reason extends string> extends SyntaxError {
  /** Identifies the error across realms. */
  override readonly name = "DecodeError";
  /** Byte offset of the fault. */
  readonly offset: number;
  /** The cause, as a metric label. */
  readonly reason: Reason | "decode";

  /** Creates the error. */
  constructor(message: string, options: WireDecodeErrorOptions<Reason>) {
    super(message, options);
    this.offset = options.offset;
    this.reason = options.reason ?? "decode";
  }
}
