/**
 * Protocol negotiation for streams and packets.
 *
 * Each begins with `cf`, the name's length and the name. A stream's acceptor responds with one
 * byte: {@link SERVED}, followed by protocol data, or {@link NOT_SERVED}, and closes. Packets get
 * no response. No memberlist, Scuttlebutt or Raft traffic begins with `cf`.
 *
 * @module
 */
import { joined } from "../../kit/pure/joined.ts";
import { type Conn, UnreachableError } from "../transport.ts";

const NAMED = 0xcf;
const HEADER_BYTES = 2;

/** Timeout for each side of the negotiation. */
const NEGOTIATION_TIMEOUT_MS = 5_000;

/** The response when the protocol has a handler. */
export const SERVED: Uint8Array = Uint8Array.of(0);

/** The response when it has none. */
export const NOT_SERVED: Uint8Array = Uint8Array.of(1);

/** The peer is reachable, but the protocol has not started or has stopped there. */
export class NotServedError extends UnreachableError {
  /** The protocol that was asked for. */
  readonly protocol: string;
  /** Creates the error for one address. */
  constructor(address: string, protocol: string) {
    super(address, `${address} does not serve '${protocol}' now`);
    this.protocol = protocol;
  }
}

/** Recognizes a {@link NotServedError} by its field, as it may come from another copy of the package. */
export function isNotServed(error: unknown): boolean {
  return error instanceof Error && "protocol" in error;
}

/** The protocol name, if any, and the payload that follows it. */
export interface ProtocolPayload<Bytes> {
  readonly protocol: string | undefined;
  readonly bytes: Bytes;
}

/** Prefixes bytes with a protocol's name. */
export function named(protocol: string, bytes: Uint8Array = new Uint8Array()): Uint8Array {
  const all = new Uint8Array(HEADER_BYTES + protocol.length + bytes.length);
  all[0] = NAMED;
  all[1] = protocol.length;
  for (let at = 0; at < protocol.length; at++) all[HEADER_BYTES + at] = protocol.charCodeAt(at);
  all.set(bytes, HEADER_BYTES + protocol.length);
  return all;
}

/** Splits off the protocol name, if there is one. */
export function splitProtocol(bytes: Uint8Array): ProtocolPayload<Uint8Array> {
  if (bytes[0] !== NAMED || bytes.length < lengthOf(bytes)) return { protocol: undefined, bytes };
  const end = lengthOf(bytes);
  const protocol = String.fromCharCode(...bytes.subarray(HEADER_BYTES, end));
  return { protocol, bytes: bytes.slice(end) };
}

/**
 * Reads the first bytes of an inbound stream and, if `names` is set, its protocol name.
 *
 * @throws {Error} When the read times out, or the name is truncated.
 */
export async function readProtocol(
  conn: Conn,
  names: boolean,
): Promise<ProtocolPayload<Uint8Array | undefined>> {
  conn.setReadDeadline(NEGOTIATION_TIMEOUT_MS);
  let bytes = await conn.read();
  if (names && bytes?.[0] === NAMED) {
    while (bytes.length < lengthOf(bytes)) {
      const more = await conn.read();
      if (more === undefined) throw new Error("The stream ended inside the name of its protocol");
      bytes = joined([bytes, more]);
    }
  }
  conn.setReadDeadline(undefined);
  return names && bytes !== undefined ? splitProtocol(bytes) : { protocol: undefined, bytes };
}

/**
 * Sends the protocol name on a new stream and waits for the response.
 *
 * @returns The bytes that followed the response.
 * @throws {NotServedError} When the peer is not serving the protocol.
 * @throws {UnreachableError} When the peer does not respond.
 */
export async function negotiate(conn: Conn, to: string, protocol: string): Promise<Uint8Array> {
  let response: Uint8Array | undefined;
  try {
    conn.setReadDeadline(NEGOTIATION_TIMEOUT_MS);
    await conn.write(named(protocol));
    response = await conn.read();
    conn.setReadDeadline(undefined);
  } catch (cause) {
    throw new UnreachableError(
      to,
      `${to} did not complete protocol negotiation for '${protocol}'`,
      { cause },
    );
  }
  if (response?.[0] === NOT_SERVED[0]) throw new NotServedError(to, protocol);
  if (response === undefined || response[0] !== SERVED[0]) {
    throw new UnreachableError(to, `${to} does not support named protocols, such as '${protocol}'`);
  }
  return response.subarray(1);
}

function lengthOf(bytes: Uint8Array): number {
  return HEADER_BYTES + (bytes[1] ?? 0);
}
