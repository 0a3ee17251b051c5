// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { describe, it } from "node:test";
import { deflateRawSync } from "node:zlib";
import { ClusterError } from "../../coordination/errors.ts";
import { encodeFrame, readBackup, writeBackup } from "./format.ts";

async function encoded(frames) {
  const all = (async function* () {
    yield* frames.map(encodeFrame);
  })();
  return Buffer.concat(await Array.fromAsync(writeBackup(all)));
}

function decoded(bytes, chunkBytes = Infinity, maxFrameBytes = undefined) {
  let at = 0;
  return Array.fromAsync(
    readBackup(
      () => Promise.resolve(at < bytes.length ? bytes.subarray(at, at += chunkBytes) : undefined),
      maxFrameBytes,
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
      fc.property(frames, fc.integer({ min: 1, max: 99 }), async (all, size) => {
        assertEquals(await decoded(await encoded(all), size), all);
      }),
      { numRuns: 50 },
    );
  });

  it("rejects every changed, missing or added byte", async () => {
    await fc.assert(
      fc.property(frames, fc.nat(), fc.integer({ min: 1, max: 255 }), async (all, n, bits) => {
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
      const frame of [
        bomb,
        { type: "entries", content: [["key"]] },
        { type: "token", content: 2 ** 53 - 1 },
      ]
    ) {
      await assertRejects(
        async () => await decoded(await encoded([frame])),
        ClusterError,
        "corrupt",
      );
    }
  });

  it("reads a frame that exceeds 16 MiB when compressed, if the memory allows it", async () => {
    const content = [["a", "汉".repeat(3 << 20)], ["b", "字".repeat(3 << 20)]];
    const payload = deflateRawSync(JSON.stringify(content), { level: 0 });
    const header = Buffer.of(2, 0, 0, 0, 0);
    header.writeUInt32BE(payload.length, 1);
    const bytes = Buffer.concat(await Array.fromAsync(writeBackup([header, payload])));
    assert(String((await decoded(bytes))[0].content) === String(content));
    const small = await encoded([{ type: "entries", content: [["a", "x".repeat(18 << 20)]] }]);
    for (const backup of [bytes, small]) {
      await assertRejects(() => decoded(backup, Infinity, 17 << 20), ClusterError, "heap limit");
    }
  });

  it("does not follow a damaged length", async () => {
    for (const highByte of [0x02, 0x10, 0xff]) {
      const start = await encoded([{ type: "entries", content: [["a", "1"]] }]);
      start[start.indexOf("\n") + 2] = highByte;
      const rest = randomBytes(1 << 20);
      let reads = 0;
      const frames = readBackup(() => Promise.resolve(reads++ === 0 ? start : rest));
      await assertRejects(() => frames.next(), ClusterError, "corrupt");
      assert(reads <= 17, `${reads} MiB were read`);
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
