// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { EXPIRY_INTERVAL_MS, MAX_NAMES, NamedCounters } from "./named_counters.ts";

function withNames(count) {
  const counters = new NamedCounters(() => ({}));
  for (let i = 0; i < count; i++) counters.of(`${i}`);
  return counters;
}

describe("named counters", () => {
  it("never expire within the limit", () => {
    const counters = withNames(MAX_NAMES);
    for (const intervals of [0, 1, 2]) counters.expire(intervals * EXPIRY_INTERVAL_MS);
    assertEquals(counters.all.size, MAX_NAMES);
  });

  it("expire beyond it after a whole interval, unless they are used or held", () => {
    const counters = withNames(MAX_NAMES + 5);
    counters.expire(0);
    counters.of("1");
    counters.expire(EXPIRY_INTERVAL_MS - 1);
    assertEquals(counters.all.size, MAX_NAMES + 1);
    counters.expire(EXPIRY_INTERVAL_MS, (_, name) => name === "2");
    counters.of("new");
    assertEquals([...counters.all.keys()], ["1", "2", "new"]);
    counters.expire(2 * EXPIRY_INTERVAL_MS);
    assertEquals([...counters.all.keys()], ["2", "new"]);
  });
});
