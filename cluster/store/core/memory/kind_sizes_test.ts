// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Entries, TABLE_OVERHEAD_BYTES } from "../replica/entries.ts";
import { ALARMS, groupOf } from "../keys.ts";
import { Usage } from "./usage.ts";

const KINDS = ["a", "ab", 'a","', "\\", "\0\u2028"];
const hash = (key) => key.length;
const WRITE = fc.record({
  path: fc.tuple(fc.constantFrom(...KINDS), fc.constantFrom("x", "y"), fc.constantFrom("m", "n")),
  isAlarm: fc.boolean(),
  text: fc.option(fc.string({ maxLength: 200, size: "max" }), { freq: 2 }),
});

describe("the sizes of object kinds", () => {
  it("match the entries after any writes", async () => {
    await fc.assert(fc.property(fc.array(WRITE, { maxLength: 80, size: "max" }), (writes) => {
      const usage = new Usage(), entries = new Entries(usage, hash), model = new Map();
      entries.apply(groupOf("object", "a", "z"), "1", 1);
      entries.clear();
      for (const write of writes) {
        const { path, path: [kind, object, name], isAlarm, text } = write;
        const key = isAlarm
          ? ALARMS + JSON.stringify(path)
          : groupOf("object", kind, object) + name;
        entries.apply(key, text, 1);
        if (text === null) model.delete(key);
        else model.set(key, write);
      }
      const expected = Map.groupBy(model.values(), ({ path }) => path[0]);
      assertEquals(new Set(entries.kinds.all.keys()), new Set(expected.keys()));
      let totalBytes = entries.tables.size * TABLE_OVERHEAD_BYTES;
      for (const { name, stored, alarms, bytes } of entries.kinds.all.values()) {
        const values = expected.get(name).filter(({ isAlarm }) => !isAlarm);
        assertEquals(stored, new Set(values.map(({ path }) => path[1])).size);
        assertEquals(alarms, expected.get(name).length - values.length);
        totalBytes += bytes;
      }
      // The group of alarms belongs to no kind.
      assertEquals(usage.entryBytes - totalBytes, entries.groups.has(ALARMS) ? 256 : 0);
    }));
  });

  it("ignore malformed keys, and those of other modules", () => {
    const entries = new Entries(new Usage(), hash);
    for (const key of [groupOf("object"), `${ALARMS}["\\x"`, groupOf("jobs", "a")]) {
      entries.apply(key, "1", 1);
    }
    assertEquals(entries.kinds.all.size, 0);
  });
});
