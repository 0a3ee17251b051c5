// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { keyHash } from "../../table/hash.ts";
import { END_CURSOR } from "../../table/table.ts";
import { Entries } from "../replica/entries.ts";
import { Prefix } from "./prefix.ts";
import { Usage } from "../memory/usage.ts";

const S = "s\0";
const PREFIXES = ["", "a", "a:", "b:", "a:b:", "a::", ":", "a/", "a:b/", "b.", "é"];
const hash = keyHash("");
/** Many keys share a hash, and so do some prefixes. */
const weakHash = (key, start) => hash(key, start) % 61 * 2 ** 26;
const keyOf = (number) => S + [...number.toString(6)].map((digit) => "ab:/.é"[digit]).join("");

function pages(entries, prefix, from = 0, maxBytes = 500) {
  const all = [];
  for (let cursor = from; cursor < END_CURSOR;) {
    all.push(
      entries.prefixIndexes.page(entries.tableOf(S), new Prefix(S + prefix), cursor, maxBytes),
    );
    cursor = all.at(-1).cursor;
  }
  return all;
}

function filled(count, usage = new Usage()) {
  const entries = new Entries(usage, hash);
  for (let i = 0; i < count; i++) entries.apply(`${S}user${i >> 2}:${i & 3}`, "1", 1);
  return entries;
}

describe("PrefixIndexes", () => {
  it("give each page the keys that a scan would, while keys change and indexes are half built", async () => {
    const step = fc.record({
      keys: fc.array(fc.tuple(fc.nat(1_295), fc.boolean()), { maxLength: 30 }),
      prefix: fc.constantFrom(...PREFIXES),
      resumes: fc.boolean(),
    });
    await fc.assert(
      fc.property(
        fc.array(step, { minLength: 60, maxLength: 80 }),
        fc.constantFrom(hash, weakHash),
        (steps, hash) => {
          const usage = new Usage(), entries = new Entries(usage, hash), cursors = new Map();
          for (let i = 0; i < 200; i++) entries.apply(keyOf(i), "1", 1);
          for (const { keys, prefix, resumes } of steps) {
            for (const [number, exists] of keys) {
              entries.apply(
                keyOf(number),
                exists ? "1" : null,
                1,
              );
            }
            const from = resumes ? (cursors.get(prefix) ?? 0) % END_CURSOR : 0;
            const page = entries.prefixIndexes.page(
              entries.tableOf(S),
              new Prefix(S + prefix),
              from,
              2_000,
            );
            const expected = entries.keys().filter((key) =>
              key.startsWith(S + prefix) && hash(key, 2) >= from && hash(key, 2) < page.cursor
            );
            assert(page.cursor > from);
            assertEquals(page.keys.toSorted(), expected.sort());
            cursors.set(prefix, page.cursor);
          }
          for (const key of entries.keys()) entries.apply(key, null, 1);
          assertEquals(usage.dataBytes, 0);
        },
      ),
      { seed: 1, numRuns: 30 },
    );
  });

  it("scan once, and then need one page for a few keys and bounded pages for many", () => {
    const usage = new Usage(), entries = filled(2_000, usage);
    const { pinnedBytes } = usage;
    assert(pages(entries, "user").length > 100);
    assertEquals(usage.prefixIndexBytes, 0);
    assert(pages(entries, "user1:").length > 100);
    assertEquals(pages(entries, "user2:").map(({ keys }) => keys.length), [4]);
    assertEquals(
      [usage.pinnedBytes, usage.dataBytes],
      [pinnedBytes, pinnedBytes + usage.prefixIndexBytes],
    );
    assert(usage.prefixIndexBytes > 2_000 * 8 && usage.prefixIndexBytes < 2_000 * 20);
    for (let i = 10; i < 30; i++) entries.apply(`${S}user3:${i}`, "1", 1);
    assertEquals(pages(entries, "user3:").map(({ keys }) => keys.length), [7, 7, 7, 3]);
    entries.clear();
    assertEquals(usage.dataBytes, 0);
  });

  it("keep the four last used of a table, and none of a small one", () => {
    const entries = filled(400);
    const isIndexed = (prefix) => pages(entries, prefix).length === 1;
    assertEquals(
      ["a:", "a/", "a.", "a-", "a:", "a_", "a:", "a.", "a/"].map(isIndexed).map(Number),
      [0, 0, 0, 0, 1, 0, 1, 1, 0],
    );
    const usage = new Usage();
    pages(filled(31, usage), "user1:");
    assertEquals(usage.prefixIndexBytes, 0);
    pages(filled(32, usage), "user1:");
    assert(usage.prefixIndexBytes > 0);
  });
});
