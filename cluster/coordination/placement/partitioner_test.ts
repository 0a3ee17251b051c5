// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { stringKey } from "../../../shard/mod.ts";
import { parsePartition, partitionAt, partitioner, partitionName } from "./mod.ts";

const SEED = 20261221;

/** Lone surrogates included. */
const texts = fc.array(fc.integer({ min: 0, max: 0xffff }), { maxLength: 40 })
  .map((units) => String.fromCharCode(...units));

describe("partitioner()", () => {
  it("hashes a string as its UTF-8 bytes", async () => {
    const utf8 = new TextEncoder();
    for (const hash of ["xxh64", "md5"] as const) {
      const [one, other] = [partitioner(4_096, hash), partitioner(4_096, hash)];
      await fc.assert(
        fc.property(texts, (key) => {
          assertEquals(one(key), other(key));
          assertEquals(one(key), one(utf8.encode(key)));
        }),
        { seed: SEED, numRuns: 300 },
      );
    }
  });

  it("md5 finds the partitions of the Go ClusterKit", () => {
    const golden = {
      "user:123": [0, 48, 48],
      "order:100": [14, 46, 46],
      "product:abc": [2, 18, 82],
      "a": [9, 57, 185],
      "ключ": [6, 38, 102],
    };
    for (const [key, expected] of Object.entries(golden)) {
      assertEquals(
        [16, 64, 256].map((count) => partitioner(count, "md5")(key) as number),
        expected,
      );
    }
    assertEquals([16, 64].map((count) => partitioner(count, "md5")("") as number), [9, 25]);
  });

  it("xxh64 is all 64 bits modulo the number of partitions", async () => {
    await fc.assert(
      fc.property(fc.string(), fc.integer({ min: 1, max: 4_096 }), (key, count) => {
        assertEquals(
          partitioner(count)(key) as number,
          Number(stringKey(key) % BigInt(count)),
        );
      }),
      { seed: SEED, numRuns: 300 },
    );
  });

  it("an unknown hash is refused", () => {
    assertThrows(() => partitioner(64, "sha1" as never), TypeError, "'xxh64' or 'md5'");
    for (const count of [0, 1.5, 4_097, NaN]) assertThrows(() => partitioner(count), RangeError);
    assertThrows(() => partitioner(64)(7 as never), TypeError, "a string or bytes");
  });

  it("keys are spread evenly: chi-squared within the 99.9 % bound", () => {
    const bound = 103.44; // 63 degrees of freedom
    for (const [hash, keys] of [["xxh64", 100_000], ["md5", 20_000]] as const) {
      const partition = partitioner(64, hash);
      const counts = new Array<number>(64).fill(0);
      for (let i = 0; i < keys; i++) counts[partition(`user:${i}`)]!++;
      const mean = keys / 64;
      const chi = counts.reduce((sum, count) => sum + (count - mean) ** 2 / mean, 0);
      assert(chi < bound, `${hash}: ${chi}`);
    }
  });
});

describe("PartitionId", () => {
  it("has a name, which is read back", () => {
    for (const number of [0, 7, 4_095]) {
      const partition = partitionAt(number, 4_096);
      assertEquals(partitionName(partition), `partition-${number}`);
      assertEquals(parsePartition(partitionName(partition), 4_096), partition);
      assertEquals(parsePartition(String(number), 4_096), partition);
    }
    for (const text of ["partition-64", "partition--5", "partition-07", "partition-", "x", "1e1"]) {
      assertEquals(parsePartition(text, 64), undefined);
    }
  });

  it("rejects numbers out of range", () => {
    for (const number of [-1, 64, 0.5, NaN]) {
      assertThrows(() => partitionAt(number, 64), RangeError, "from 0 to 63");
    }
  });
});
