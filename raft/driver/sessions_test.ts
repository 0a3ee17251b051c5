// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { ByteReader } from "../wire/byte_reader.ts";
import { LostResult } from "./lost_result.ts";
import { jsonResults, Sessions } from "./sessions.ts";

const session = (sequence) => ({ client: "c", sequence, lowestPending: 1 });
const results = fc.array(fc.constantFrom(1, "text", undefined, 1n, LostResult.SKIPPED), {
  minLength: 1,
});

function tableOf(results) {
  const table = new Sessions(jsonResults());
  for (const [at, result] of results.entries()) {
    const { slot } = table.lookUp(session(at + 1), at + 1);
    if (result === LostResult.SKIPPED) slot.result = result;
    else table.storeResult(slot, result);
  }
  return table;
}

describe("Sessions", () => {
  it("restores results and the causes of lost ones", async () => {
    await fc.assert(fc.property(results, (results) => {
      const [table, restored] = [tableOf(results), new Sessions(jsonResults())];
      restored.restore(table.encode());
      const seen = (table) =>
        results.map((_, at) => {
          const { type, result } = table.lookUp(session(at + 1), 100);
          return [type, result instanceof LostResult ? { lost: result.detail } : result];
        });
      assertEquals(seen(restored), seen(table));
    }));
  });

  it("writes a lost result so that format 1 reads an empty one", async () => {
    await fc.assert(fc.property(results, (results) => {
      const reader = new ByteReader(tableOf(results).encode());
      reader.raw(8 + 4 + 3 + 3 * 8); // up to the only client's records
      const records = new Map();
      for (let left = reader.u32(); left > 0; left--) {
        records.set(reader.u64(), reader.raw(reader.u32()));
      }
      reader.done();
      const isLost = (result) => result === 1n || result === LostResult.SKIPPED;
      assertEquals(
        [...records].map(([sequence, bytes]) => [sequence, jsonResults().decode(bytes)]),
        results.map((one, at) => [at + 1, isLost(one) ? undefined : one]),
      );
    }));
  });
});
