import { Buffer } from "node:buffer";
import { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { damaged, type ReadChunk } from "./format.ts";

const GZIP_MAGIC = Buffer.of(0x1f, 0x8b);

/** Decompresses input that starts like gzip, and passes other input on. Damaged gzip data fails with `badBackup`. */
export function gunzipIfNeeded(read: ReadChunk): ReadChunk {
  const chunks = decompress(read);
  return async () => (await chunks.next()).value;
}

async function* decompress(read: ReadChunk): AsyncGenerator<Uint8Array, undefined> {
  const head: Uint8Array[] = [];
  for (let length = 0; length < GZIP_MAGIC.length;) {
    const chunk = await read();
    if (chunk === undefined) return void (yield* head);
    assertBytes(chunk);
    if (chunk.length > 0) head.push(chunk);
    length += chunk.length;
  }
  const isGzip = Buffer.concat(head, GZIP_MAGIC.length).equals(GZIP_MAGIC);
  yield* isGzip ? gunzip(resume(head, read)) : resume(head, read);
}

async function* resume(head: readonly Uint8Array[], read: ReadChunk): AsyncGenerator<Uint8Array> {
  yield* head;
  for (let chunk; (chunk = await read()) !== undefined;) {
    assertBytes(chunk);
    yield chunk;
  }
}

async function* gunzip(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const output = createGunzip({ chunkSize: 64 * 1024 });
  const input = Readable.from(chunks).on("error", (error) => output.destroy(error));
  try {
    yield* input.pipe(output);
  } catch (error) {
    throw input.errored ?? damaged(`its gzip data is damaged: ${(error as Error).message}`);
  } finally {
    input.destroy();
  }
}

/** @throws {TypeError} When a stream has yielded something else, such as a string. */
function assertBytes(chunk: Uint8Array): void {
  if (!ArrayBuffer.isView(chunk)) {
    throw new TypeError("Cannot read the backup as its chunks must be bytes");
  }
}
