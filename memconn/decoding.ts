/**
 * Content codings, which `fetch` removes from a response.
 *
 * @module
 */

/** The function of `node:zlib` for each coding. `DecompressionStream` lacks some on each runtime. */
const DECODERS: ReadonlyMap<
  string,
  `create${"Gunzip" | "Inflate" | `${"Brotli" | "Zstd"}Decompress`}`
> = new Map([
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
  const zlib = globalThis.process.getBuiltinModule("node:zlib");
  const { Duplex } = globalThis.process.getBuiltinModule("node:stream");
  const body = decoders.reduceRight(
    (stream, name) => stream.pipeThrough(Duplex.toWeb(zlib[name!]()) as TransformStream),
    response.body as ReadableStream,
  );
  const own = new Response(body, response);
  for (const name of ["content-encoding", "content-length"]) own.headers.delete(name);
  return own;
}
