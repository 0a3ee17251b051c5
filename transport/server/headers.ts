/**
 * Header filtering for messages that are relayed to another connection.
 *
 * @module
 */

/** RFC 9110, 7.6.1. HTTP/2 forbids them (RFC 9113, 8.2.2). `trailer` announces fields that a `Response` cannot carry. */
const HOP_BY_HOP: readonly string[] = [
  "connection",
  "http2-settings",
  "keep-alive",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
];

/**
 * The values of `content-encoding` that the `fetch` behind a response decodes. It leaves the header in
 * place. undici is Node's, and may replace that of any runtime.
 */
function decodedCodings(response: Response): RegExp {
  if (Symbol.for("Deno.privateCustomInspect") in response) return /^(gzip|br)$/i;
  return "Bun" in globalThis && "toJSON" in response.headers
    ? /^((x-)?gzip|deflate|br|zstd)$/i
    : /^(((x-)?gzip|deflate|br|zstd)(\s*,\s*|$))+$/i;
}

/** Whether any header describes a single connection. */
export function hasHopByHop(headers: Headers): boolean {
  return HOP_BY_HOP.some((name) => headers.has(name));
}

/** A copy without the headers that describe a single connection. */
export function endToEnd(all: Headers): Headers {
  return new Headers(endToEndFields([...all]));
}

/** {@link endToEnd} for names and values, which cost less than `Headers`. */
export function endToEndFields(fields: readonly [string, string][]): [string, string][] {
  let dropped = HOP_BY_HOP;
  for (const [name, value] of fields) {
    if (name.toLowerCase() !== "connection" || value === "keep-alive") continue;
    dropped = dropped.concat(value.toLowerCase().match(/[\w-]+/g) ?? []);
  }
  return fields.filter(([name]) => !dropped.includes(name.toLowerCase()));
}

/** Whether a response came from `fetch`, which decompressed its body. */
export function isDecoded(response: Response): boolean {
  return response.url !== "" &&
    decodedCodings(response).test(response.headers.get("content-encoding") ?? "");
}

/** A response's end-to-end headers, without an encoding and a length that its body no longer has. */
export function relayedHeaders(response: Response): Headers {
  const headers = endToEnd(response.headers);
  if (isDecoded(response)) {
    headers.delete("content-encoding");
    headers.delete("content-length");
  }
  return headers;
}

/**
 * `Headers` allows control characters that HTTP forbids, and `Deno.serve` aborts the process on them.
 *
 * @returns Whether a header is hop-by-hop or names an encoding. One pass is cheaper than a lookup for each.
 * @throws {TypeError} On the first control character.
 */
export function assertSendable(headers: Headers): boolean {
  let needsCare = false;
  for (const [name, value] of headers) {
    needsCare ||= name === "content-encoding" || HOP_BY_HOP.includes(name);
    if (!/[^\t\x20-\x7e\x80-\uffff]/.test(value)) continue;
    throw new TypeError(
      `Cannot respond as the header '${name}' has a control character: encode its value`,
    );
  }
  return needsCare;
}

/** Flattens headers for the wire. */
export function listOf(headers: Headers): readonly string[] {
  const list: string[] = [];
  for (const [name, value] of headers) list.push(name, value);
  return list;
}

/** Reads what {@link listOf} wrote. */
export function headersOf(list: readonly string[]): [string, string][] {
  const headers: [string, string][] = [];
  for (let at = 0; at + 1 < list.length; at += 2) headers.push([list[at]!, list[at + 1]!]);
  return headers;
}
