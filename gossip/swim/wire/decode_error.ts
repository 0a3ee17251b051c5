import { WireDecodeError } from "../../../kit/pure/decode_error.ts";

/** The reason for a decode failure, used as a metric label. */
export type DecodeReason =
  /** The label header is malformed, or names another cluster. */
  | "label"
  /** No key decrypts the message, or it is plaintext and encryption is required. */
  | "decrypt"
  /** The checksum does not match. */
  | "crc"
  /** A message type that does not exist or does not belong here. */
  | "type"
  /** A size, depth or count exceeds the local limits. */
  | "limit"
  /** Anything else: truncated, not msgpack, a value outside its field's range. */
  | "decode";

/** Options of {@link DecodeError}. */
export interface DecodeErrorOptions extends ErrorOptions {
  /** Byte offset of the fault, within the plain content if that was compressed or encrypted. */
  readonly offset: number;
  /** The cause, as a metric label. @default {"decode"} */
  readonly reason?: DecodeReason;
  /** The error sent to the peer before closing an inbound stream. If absent, nothing is sent. */
  readonly answer?: string | undefined;
}

/** Bytes from a peer are not a valid SWIM message. No state has changed. */
export class DecodeError extends WireDecodeError<DecodeReason> {
  /** Identifies the error across realms. */
  declare readonly name: "DecodeError";
  /** Byte offset of the fault. */
  declare readonly offset: number;
  /** The cause, as a metric label. */
  declare readonly reason: DecodeReason;
  /** The error text that memberlist would send to the peer; `undefined` closes without a reply. */
  readonly answer: string | undefined;

  /** Creates the error. */
  constructor(message: string, options: DecodeErrorOptions) {
    super(message, options);
    this.answer = options.answer;
  }
}
