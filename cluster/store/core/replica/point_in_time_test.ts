// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { it } from "node:test";
import { keyHash } from "../../table/hash.ts";
import { KEEP_VALUE, writeOf } from "../change.ts";
import { Entries } from "./entries.ts";
import { groupOf } from "../keys.ts";
import { tombstoneOf } from "./tombstones.ts";
import { Usage } from "../memory/usage.ts";

const key = fc.tuple(fc.constantFrom("a", "b", "c"), fc.nat(30)).map((parts) => parts.join("\0"));
const text = fc.constantFrom(null, null, KEEP_VALUE, "1", "22");
const writes = fc.array(fc.tuple(key, text, fc.constantFrom(Infinity, 5, 6)), { size: "medium" });

it("a point-in-time view returns each entry once, as it was, whatever is written meanwhile", async () => {
  await fc.assert(fc.property(writes, fc.array(writes), (first, later) => {
    const entries = new Entries(new Usage(), keyHash(""));
    const apply = (all) => all.forEach(([key, text, atMs]) => entries.apply(key, text, 1, atMs));
    apply(first);
    const expected = entries.keys()
      .map((key) => writeOf(key, entries.peek(key).text, entries.peek(key).expiresAtMs));
    const view = entries.openView();
    const read = [];
    for (let page = 0; !view.isDone; page++) {
      apply(later[page] ?? []);
      read.push(...view.next(200));
    }
    assertEquals(read.sort(), expected.sort());
  }));
});

it("a view with a tail equals the view after that tail's commit", async () => {
  const group = groupOf("object", "a", "1");
  const [tombstone] = tombstoneOf(group);
  const anyKey = fc.constantFrom("a\0x", "b\0x", `${group}x`, `${group}y`);
  const write = fc.oneof(
    fc.tuple(anyKey, text, fc.constantFrom(Infinity, 5, 6)),
    fc.constant([tombstone, "1", Infinity]),
  );
  const readAll = (view) => {
    const read = [];
    while (!view.isDone) read.push(...view.next(200));
    return read.sort();
  };
  await fc.assert(
    fc.property(fc.array(fc.array(write, { maxLength: 3 })), fc.nat(5), (log, count) => {
      const entries = new Entries(new Usage(), keyHash(""));
      const changes = log.map((writes, at) => ({ position: at + 1, writes }));
      const commit = ({ position, writes }) =>
        writes.forEach(([key, text, atMs]) => entries.apply(key, text, position, atMs));
      changes.slice(0, count).forEach(commit);
      const read = readAll(entries.openView(changes.slice(count)));
      changes.slice(count).forEach(commit);
      assertEquals(read, readAll(entries.openView()));
    }),
    { numRuns: 500 },
  );
});
