/**
 * Sends a `Response` over `node:http`, with the headers that `@hono/node-server` would send. Bodies
 * are written at the end of the event loop's turn. By then a string or bytes can be told from a
 * stream, and writes that follow each other cost the kernel fewer wake-ups.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { OutgoingHttpHeaders, ServerResponse } from "node:http";
import { setImmediate } from "node:timers";

/** A handler of `@hono/node-server` sets it when it has written to `env.outgoing` itself. */
const ALREADY_SENT = "x-hono-already-sent";
const DEFAULT_CONTENT_TYPE = "text/plain; charset=UTF-8";

type Read = ReadableStreamReadResult<Uint8Array>;

const ignore = () => {};
let turn: Promise<void> | undefined;

/** Rejects when the body fails or Node refuses a header. */
export async function send(
  pending: Response | Promise<Response>,
  outgoing: ServerResponse,
): Promise<void> {
  const { status, headers, body } = await pending;
  const head: OutgoingHttpHeaders = {};
  for (const [name, value] of headers) {
    head[name] = name === "set-cookie" ? headers.getSetCookie() : value;
  }
  if (body === null) {
    if (head[ALREADY_SENT] === undefined) outgoing.writeHead(status, head).end();
    return;
  }
  head["content-type"] ??= DEFAULT_CONTENT_TYPE;
  const reader = body.getReader();
  const reads = [reader.read(), reader.read()];
  let chunk: Uint8Array | undefined;
  let isWhole = false;
  let hasFailed = false;
  reads[0]!.then(({ value }) => chunk = value, () => hasFailed = true);
  reads[1]!.then(({ done }) => isWhole = done, ignore);
  await endOfTurn();
  if (hasFailed) {
    outgoing.writeHead(500).end();
    await reads[0];
  }
  if (!isWhole || head["transfer-encoding"] !== undefined) {
    return await stream(reader, reads, outgoing.writeHead(status, head));
  }
  head["content-length"] ??= Buffer.byteLength(chunk ?? "");
  outgoing.writeHead(status, head).end(chunk);
}

function endOfTurn(): Promise<void> {
  return turn ??= new Promise((resolve) => setImmediate(() => resolve(turn = undefined)));
}

async function stream(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  reads: Promise<Read>[],
  outgoing: ServerResponse,
): Promise<void> {
  let resume = ignore;
  const cancel = () => {
    reader.cancel().catch(ignore);
    resume();
  };
  if (outgoing.destroyed) return cancel();
  outgoing.on("drain", () => resume()).on("close", cancel).flushHeaders();
  for (;;) {
    const { done, value } = await (reads.shift() ?? reader.read());
    if (outgoing.destroyed) return;
    if (done) return void outgoing.end();
    if (!outgoing.write(value)) await new Promise<void>((resolve) => resume = resolve);
  }
}
