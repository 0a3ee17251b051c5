import { WireDecodeError } from "../../../kit/pure/decode_error.ts";

/** The reason for a decode failure, used as a metric label. */
export type DecodeReason =
  /** The checksum does not match. */
  | "crc"
  /** Another wire version. */
  | "version"
  /** Another cluster. */
  | "label"
  /** A frame of another gossip protocol. */
  | "strategy"
  /** A message type that does not exist or does not belong here. */
  | "type"
  /** More or larger than allowed. */
  | "limit"
  /** Anything else. */
  | "decode";

/** Options of {@link DecodeError}. */
export interface DecodeErrorOptions extends ErrorOptions {
  /** Byte offset of the fault within the frame. */
  readonly offset: number;
  /** The cause, as a metric label. @default {"decode"} */
  readonly reason?: DecodeReason;
}

/** Bytes from a peer are not a valid Scuttlebutt message. No state has changed. */
export class DecodeError extends WireDecodeError<DecodeReason> {
  /** Identifies the error across realms. */
  declare readonly name: "DecodeError";
  /** Byte offset of the fault. */
  declare readonly offset: number;
  /** The cause, as a metric label. */
  declare readonly reason: DecodeReason;

  /** Creates the error. */
  constructor(message: string, options: DecodeErrorOptions) {
    super(message, options);
  }
}
