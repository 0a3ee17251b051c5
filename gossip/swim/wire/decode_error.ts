import { WireDecodeError, type WireDecodeErrorOptions } from "../../../kit/pure/decode_error.ts";

/** Why bytes were refused: a metric label. */
export type DecodeReason =
  /** The label header is malformed, or names another cluster. */
  | "label"
  /** Encrypted without a key that fits, or plain where encryption is demanded. */
  | "decrypt"
  /** The checksum does not match. */
  | "crc"
  /** A message type that does not exist or does not belong here. */
  | "type"
  /** Larger, deeper or more than the own limits allow. */
  | "limit"
  /** Anything else: truncated, not msgpack, a value outside its field's range. */
  | "decode";

/** Options of {@link DecodeError}. */
export interface DecodeErrorOptions extends WireDecodeErrorOptions<DecodeReason> {
  /** The error sent to the peer before closing an inbound stream. If absent, nothing is sent. */
  readonly answer?: string | undefined;
}

/** Bytes from a peer are not a valid SWIM message. No state has changed. */
export class DecodeError extends WireDecodeError<DecodeReason> {
  /** Text of the error message that memberlist's acceptor would send; `undefined`: close in silence. */
  readonly answer: string | undefined;

  /** Creates the error. */
  constructor(message: string, options: DecodeErrorOptions) {
    super(message, options);
    this.answer = options.answer;
  }
}
