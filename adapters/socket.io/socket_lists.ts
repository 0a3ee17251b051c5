/**
 * Sends a server's response to `fetchSockets()` in parts, since it grows with the room and a
 * channel's message is bounded.
 *
 * @module
 */
import type { Logger } from "../../kit/logger.ts";
import { encodablePart, plain } from "./plain.ts";

/** Ends the id of each request, since a server of release 0.9.0 splits its response only then. */
export const ACCEPTS_PARTS = "+";

/** A part ends at this lower bound of its length, which leaves room for JSON's escapes. */
const PART_LENGTH = 256 * 1024;

type Details = Record<string, unknown>;

/** A response, or a part of one. */
export interface SocketList {
  readonly requestId: string;
  readonly sockets: Details[];
  /** The number of sockets in all parts. A whole response has none. */
  readonly total?: number;
}

/** Splits a response, and removes the properties that cannot be encoded. */
export function* partsOf(
  { requestId, sockets }: SocketList,
  report: (error: unknown) => void,
  logger: Logger | undefined,
): Generator<SocketList> {
  const total = sockets.length;
  let part: Details[] = [];
  let length = 0;
  for (const socket of sockets) {
    for (const name of ["data", "handshake"]) {
      socket[name] = encodablePart(socket[name], `socket.${name}`, report, logger);
    }
    const added = plain(socket, "socket", false).length;
    if (part.length > 0 && length + added > PART_LENGTH) {
      yield { requestId, sockets: part, total };
      [part, length] = [[], 0];
    }
    length += added;
    part.push(socket);
  }
  yield { requestId, sockets: part, ...(part.length < total && { total }) };
}

/** Joins the parts of one request's responses. A response that has lost a part never completes. */
export class SocketLists {
  readonly #byServer = new Map<string, Details[]>();

  /** Returns the server's sockets once they are complete. */
  add(server: string, { sockets, total = sockets.length }: SocketList): Details[] | undefined {
    const all = this.#byServer.get(server) ?? [];
    this.#byServer.set(server, all);
    for (const socket of sockets) all.push(socket);
    return all.length === total ? all : undefined;
  }
}
