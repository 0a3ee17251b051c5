// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { ClusterError } from "../../coordination/errors.ts";
import { gunzipIfNeeded } from "./gzip.ts";

async function readAll(bytes, chunkBytes = 99, end = () => Promise.resolve()) {
  let at = 0;
  const read = gunzipIfNeeded(() =>
    at < bytes.length ? Promise.resolve(bytes.subarray(at, at += chunkBytes)) : end()
  );
  const chunks = [];
  for (let chunk; (chunk = await read());) chunks.push(chunk);
  return String(Buffer.concat(chunks));
}

describe("gunzipIfNeeded()", () => {
  it("returns the same bytes with and without gzip, and rejects truncated gzip", async () => {
    await fc.assert(
      fc.property(
        fc.string(),
        fc.integer({ min: 1, max: 20 }),
        fc.nat(),
        async (text, size, cut) => {
          const zipped = gzipSync(text);
          assertEquals(
            [await readAll(Buffer.from(text), size), await readAll(zipped, size)],
            [text, text],
          );
          const truncated = zipped.subarray(0, 2 + cut % (zipped.length - 2));
          await assertRejects(() => readAll(truncated, size), ClusterError, "gzip");
        },
      ),
      { seed: 1, numRuns: 40 },
    );
  });

  it("does not call a failure of the input damage", async () => {
    const start = gzipSync("text").subarray(0, 12);
    await assertRejects(() => readAll(start, 4, () => Promise.reject(new URIError())), URIError);
    await assertRejects(() => readAll(start, 4, () => Promise.resolve("text")), TypeError, "bytes");
  });
});
