/**
 * Content codings, which `fetch` removes from a response.
 *
 * @module
 */
import type { Transform } from "node:stream";

type DecoderName = `create${"Gunzip" | "Inflate" | `${"Brotli" | "Zstd"}Decompress`}`;

/** The function of `node:zlib` for each coding. `DecompressionStream` lacks some on each runtime. */
const DECODERS: ReadonlyMap<string, DecoderName> = new Map([
  ["gzip", "createGunzip"],
  ["x-gzip", "createGunzip"],
  ["deflate", "createInflate"],
  ["br", "createBrotliDecompress"],
  ["zstd", "createZstdDecompress"],
]);

/** The response with its body decoded. As with `fetch`, an unknown coding leaves it unchanged. */
export function decoded(response: Response): Response {
  const codings = response.headers.get("content-encoding")?.toLowerCase().split(",");
  const decoders = codings?.map((coding) => DECODERS.get(coding.trim()));
  if (decoders === undefined || decoders.includes(undefined) || !response.body) return response;
  const body = decoders.reduceRight(
    (stream, name) => decodedStream(stream, name!),
    response.body as ReadableStream<Uint8Array>,
  );
  const own = new Response(body, response);
  for (const name of ["content-encoding", "content-length"]) own.headers.delete(name);
  return own;
}

/** Reads its source only as fast as it is read, which `Duplex.toWeb()` does not on Deno. */
function decodedStream(
  source: ReadableStream<Uint8Array>,
  name: DecoderName,
): ReadableStream<Uint8Array> {
  const reader = source.getReader();
  let decoder: Transform | undefined;
  let output: AsyncIterator<Uint8Array> | undefined;
  let sourceFailure: { readonly error: unknown } | undefined;
  const read = async (): Promise<Uint8Array | undefined> => {
    for (;;) {
      const { value } = await reader.read();
      if (value?.length !== 0) return value;
    }
  };
  const feed = async (into: Transform, first: Uint8Array): Promise<void> => {
    try {
      for (let chunk: Uint8Array | undefined = first; chunk; chunk = await read()) {
        await new Promise((resolve) => into.write(chunk, resolve));
        if (into.destroyed) return;
      }
      into.end();
    } catch (error) {
      sourceFailure = { error };
      into.destroy();
    }
  };
  return new ReadableStream(
    {
      async pull(controller) {
        if (output === undefined) {
          const first = await read();
          if (first === undefined) return controller.close(); // an empty body is valid in any coding
          // Some servers omit the zlib header of "deflate", whose first byte names method 8.
          const isRaw = name === "createInflate" && (first[0]! & 0x0f) !== 8;
          const zlib = globalThis.process.getBuiltinModule("node:zlib");
          decoder = zlib[isRaw ? "createInflateRaw" : name]();
          output = decoder[Symbol.asyncIterator]();
          void feed(decoder, first);
        }
        const { done, value } = await output.next().catch((cause) => {
          if (sourceFailure !== undefined) throw sourceFailure.error;
          reader.cancel(cause).catch(() => {});
          throw new TypeError(`Cannot decode the body: ${cause.message}`, { cause });
        });
        if (!done) return controller.enqueue(new Uint8Array(value)); // zlib shares its buffers
        controller.close();
        await reader.cancel();
      },
      cancel(reason) {
        decoder?.destroy();
        return reader.cancel(reason);
      },
    },
    { highWaterMark: 0 },
  );
}
