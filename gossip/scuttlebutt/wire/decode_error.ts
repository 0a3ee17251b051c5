import { WireDecodeError, type WireDecodeErrorOptions } from "../../../kit/pure/decode_error.ts";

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
export type DecodeErrorOptions = WireDecodeErrorOptions<DecodeReason>;

/** Bytes from a peer are not a valid Scuttlebutt message. No state has changed. */
export class DecodeError extends WireDecodeError<DecodeReason> {}
