/**
 * The headers of a WebSocket handshake.
 *
 * @module
 */
import { assertSendable, endToEnd } from "../server/headers.ts";

/** Lists a client's subprotocols, and names the server's choice. */
export const PROTOCOL_HEADER = "sec-websocket-protocol";
/** The close code of a server that stops (RFC 6455, 7.4.1). */
export const GOING_AWAY = 1001;

const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;
/** The server writes these itself, or they describe a body. */
const RESERVED = [
  "content-length",
  "content-type",
  "sec-websocket-accept",
  "sec-websocket-extensions",
];

/** The subprotocols that a client offers. The first is chosen: a browser that offers any gives up without one. */
export function protocolsOf({ headers }: Request): readonly string[] {
  return headers.get(PROTOCOL_HEADER)?.split(",").map((name) => name.trim()) ?? [];
}

/** Whether a request is a valid opening handshake (RFC 6455, 4.1). */
export function isHandshake(request: Request): boolean {
  const { method, headers } = request;
  const protocols = protocolsOf(request);
  return method === "GET" && headers.get("sec-websocket-version") === "13" &&
    /\bupgrade\b/i.test(headers.get("connection") ?? "") &&
    /^[+/0-9A-Za-z]{22}==$/.test(headers.get("sec-websocket-key") ?? "") &&
    protocols.every((name) => TOKEN.test(name)) && new Set(protocols).size === protocols.length;
}

/** Additions to the 101 response: the headers that middleware set, and the subprotocol. @throws {TypeError} When one cannot be sent. */
export function handshakeHeaders(request: Request, response: Response): Headers {
  const headers = endToEnd(response.headers);
  assertSendable(headers);
  for (const name of RESERVED) headers.delete(name);
  const [protocol] = protocolsOf(request);
  if (protocol && !headers.has(PROTOCOL_HEADER)) headers.set(PROTOCOL_HEADER, protocol);
  return headers;
}
