// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { ClusterError } from "../../coordination/errors.ts";
import { encodeFrame, readBackup, writeBackup } from "./format.ts";

async function encoded(frames) {
  const all = (async function* () {
    yield* frames.map(encodeFrame);
  })();
  return Buffer.concat(await Array.fromAsync(writeBackup(all)));
}

function decoded(bytes, chunkBytes = Infinity) {
  let at = 0;
  return Array.fromAsync(
    readBackup(() =>
      Promise.resolve(at < bytes.length ? bytes.subarray(at, at += chunkBytes) : undefined)
    ),
  );
}

const entry = fc.oneof(
  fc.tuple(fc.string(), fc.json()),
  fc.tuple(fc.string(), fc.json(), fc.nat()),
);
const frames = fc.array(fc.array(entry).map((content) => ({ type: "entries", content })), {
  maxLength: 3,
});

describe("the format of backups", () => {
  it("returns its frames however the stream is chunked", async () => {
    await fc.assert(
      fc.asyncProperty(frames, fc.integer({ min: 1, max: 99 }), async (all, size) => {
        assertEquals(await decoded(await encoded(all), size), all);
      }),
      { numRuns: 50 },
    );
  });

  it("rejects every changed, missing or added byte", async () => {
    await fc.assert(
      fc.asyncProperty(frames, fc.nat(), fc.integer({ min: 1, max: 255 }), async (all, n, bits) => {
        const bytes = await encoded(all);
        const changed = Buffer.from(bytes);
        changed[n % bytes.length] ^= bits;
        for (
          const bad of [
            changed,
            bytes.subarray(0, n % bytes.length),
            Buffer.concat([bytes, Buffer.of(bits)]),
          ]
        ) {
          assertEquals((await assertRejects(() => decoded(bad), ClusterError)).reason, "badBackup");
        }
      }),
    );
  });

  it("bounds decompression, and checks the shape of frames", async () => {
    const bomb = { type: "setting", content: ["name", " ".repeat(17 << 20)] };
    for (
      const frame of [bomb, { type: "entries", content: [["key"]] }, {
        type: "token",
        content: 2 ** 53 - 1,
      }]
    ) {
      await assertRejects(
        async () => await decoded(await encoded([frame])),
        ClusterError,
        "corrupt",
      );
    }
  });

  it("names what has happened to a file", async () => {
    const text = (await encoded([])).toString("latin1");
    for (
      const [bad, cause] of [
        ["", "empty"],
        [text.slice(0, 9), "truncated"],
        [text.slice(0, -1), "truncated"],
        [`${text}\n`, "other data follows"],
        [text.replaceAll("\n", "\r\n"), "line endings"],
        [text.replace("\n", " "), "does not start like one"],
        [`\xef\xbb\xbf${text}`, "Unicode"],
        [`\xff\xfe${[...text].join("\0")}`, "Unicode"],
        ["\x28\xb5\x2f\xfd", "zstd"],
      ]
    ) await assertRejects(() => decoded(Buffer.from(bad, "latin1")), ClusterError, cause);
  });

  it("names a later format", async () => {
    await assertRejects(
      () => decoded(Buffer.from("@ck/cluster backup 2\n")),
      ClusterError,
      "later release",
    );
  });
});
