import type { IncomingMessage } from "node:http";
import type { Context } from "hono";
import { isNodeEnv } from "../http2/http_version.ts";

const READ_BYTES = 64 * 1024;

/** Consumes a chunk, which is valid only during the call. Returns whether to continue. */
type Consumer = (chunk: Uint8Array) => boolean;

/** Whether middleware has read the body. It may have kept a copy. */
export function wasBodyRead(c: Context): boolean {
  return isNodeEnv(c.env)
    ? (c.env.incoming as IncomingMessage).readableDidRead
    : c.req.raw.bodyUsed;
}

/** Reads a request's body as it arrives, in the way that is cheapest on its server. */
export async function readBody(c: Context, length: number, consume: Consumer): Promise<void> {
  const incoming = unreadIncoming(c);
  if (incoming !== undefined) return await readIncoming(incoming, consume);
  // Hono keeps a body that middleware has read.
  if (c.req.raw.bodyUsed) return void consume(new Uint8Array(await c.req.arrayBuffer()));
  const { body } = c.req.raw;
  if (body === null) return;
  const reusing = "Deno" in globalThis ? byobReaderOf(body) : undefined;
  if (reusing !== undefined) return await readReusing(reusing, length, consume);
  for (const reader = body.getReader();;) {
    const { done, value } = await reader.read();
    if (done || !consume(value)) return;
  }
}

/** The request of a Node server, unless middleware has read from it. */
export function unreadIncoming(c: Context): IncomingMessage | undefined {
  const incoming = isNodeEnv(c.env) ? c.env.incoming as IncomingMessage : undefined;
  return incoming?.readableDidRead === false && !incoming.destroyed ? incoming : undefined;
}

/** Reads the request of a Node server, until it ends or closes. */
export function readIncoming(incoming: IncomingMessage, consume: Consumer): Promise<void> {
  return new Promise((resolve, reject) => {
    // Middleware that looked at the body has made a web stream, which pauses the request when it is full.
    const resume = () => incoming.resume();
    const onData = (chunk: Uint8Array) => {
      if (consume(chunk)) return;
      incoming.off("data", onData).off("pause", resume);
      resolve();
    };
    incoming.on("data", onData).on("pause", resume).on("error", reject);
    incoming.on("end", resolve).on("close", resolve).resume();
  });
}

function byobReaderOf(body: ReadableStream<Uint8Array>): ReadableStreamBYOBReader | undefined {
  try {
    return body.getReader({ mode: "byob" });
  } catch {
    return undefined; // middleware has replaced the stream
  }
}

/** Deno's default reader allocates 64 KiB for each chunk, which triples the cost of a small one. */
async function readReusing(
  reader: ReadableStreamBYOBReader,
  length: number,
  consume: Consumer,
): Promise<void> {
  for (let buffer = new ArrayBuffer(Math.min(length, READ_BYTES));;) {
    const { done, value } = await reader.read(new Uint8Array(buffer));
    if (done) return;
    // Deno keeps the resource of a body that is neither read to its end nor cancelled.
    if (!consume(value)) return await reader.cancel();
    buffer = value.buffer;
  }
}
