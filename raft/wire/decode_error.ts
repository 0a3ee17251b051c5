import { WireDecodeError } from "../../kit/pure/decode_error.ts";

/** The reason a frame was rejected, used as a metric label. */
export type DecodeReason =
  /** A checksum does not match. */
  | "crc"
  /** The wire version is unsupported. */
  | "version"
  /** The frame type is unknown or unexpected. */
  | "type"
  /** A size or count exceeds its limit. */
  | "limit"
  /** The frame is otherwise malformed. */
  | "decode";

/** A peer sent a malformed frame. No state changed, but its stream must be closed. */
export class DecodeError extends WireDecodeError<DecodeReason> {
  constructor(what: string, offset: number, reason: DecodeReason = "decode") {
    super(`Cannot decode a frame as ${what}`, { offset, reason });
  }
}
