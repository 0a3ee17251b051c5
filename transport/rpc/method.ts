import { wordOf } from "../../kit/pure/words.ts";
import { type Codec, jsonCodec } from "./encoding.ts";

/** Each lane has its own stream to a peer, so that no lock waits behind a write, and no write behind a snapshot. */
export type Lane = "control" | "data" | "bulk" | "objects" | "channels";

/** A remote procedure. */
export interface Method<Req, Res> {
  readonly name: string;
  readonly lane: Lane;
  readonly request: Codec<Req>;
  readonly response: Codec<Res>;
}

/** Receives the outcome of a call, once. The resolvers of a promise fit; the hot path uses no promise. */
export interface Callback<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

/** Declares a method that exchanges plain data. */
export function jsonMethod<Req, Res>(name: string, lane: Lane): Method<Req, Res> {
  return { name, lane, request: jsonCodec(), response: jsonCodec() };
}

/** No response came, or not in time. The request may have been executed. */
export class NoResponseError extends Error {
  /** For `switch` across realms. */
  override readonly name = "NoResponseError";
}

/** The peer has received the request, and reports that its handler or its response has failed. */
export class FailedResponseError extends NoResponseError {}

/** The activity under which an {@link UnsendableError} is reported. */
export const SENDING = "sending a message";

/** A message cannot be encoded or is too large. Nothing was sent, and a retry would fail too. */
export class UnsendableError extends RangeError {
  constructor(what: string, cause: unknown) {
    super(`Cannot send ${what}: ${wordOf(cause)}`, { cause });
  }
}
