// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { NO_STATE } from "../state.ts";
import { Cohort, isUnplaced } from "./cohort.ts";

const EMPTY = { inSync: [], lagging: [] };
const PLACED = { inSync: [{ member: "a~1" }], lagging: [] };
const member = (addr, more) => ({ addr, weight: 1, minReplicas: 2, session: {}, ...more });
const stateOf = (members, partition = EMPTY) => ({
  cluster: "7f.1",
  members,
  partitions: [partition],
});
const ALONE = stateOf([member("a")]);

function having(...hellos) {
  const cohort = new Cohort(60_000);
  for (const hello of hellos) cohort.observe(hello, NO_STATE, 0);
  return cohort;
}

describe("a cohort", () => {
  it("is awaited until minReplicas members can hold data", () => {
    const cohort = having({ addr: "b" }, { addr: "c", weight: 1 });
    assertEquals(cohort.awaited(ALONE, 0), ["b", "c"]);
    assertEquals(cohort.awaited(stateOf([member("a"), member("b", { weight: 0 })]), 0), ["c"]);
    assertEquals(cohort.awaited(stateOf([member("a"), member("b")]), 0), []);
    assertEquals(cohort.awaited(stateOf([member("a"), member("b", { minReplicas: 3 })]), 0), ["c"]);
  });

  it("includes data-holding members that have joined, and lack a session", () => {
    const joined = [["b", 1], ["c", 0]].map(([addr, weight]) =>
      member(addr, { weight, session: undefined })
    );
    assertEquals(having().awaited(stateOf([member("a"), ...joined]), 0), ["b"]);
  });

  it("excludes members without a weight, or in another running cluster", () => {
    const cohort = having({ addr: "b", weight: 0 }, { addr: "c" });
    const summary = (id, hasLeader) => ({ cluster: { id, hasLeader } });
    cohort.observe({ addr: "c", ...summary("90.1", true) }, ALONE, 0);
    cohort.observe({ addr: "d", ...summary("90.1", false) }, ALONE, 0);
    cohort.observe({ addr: "e", ...summary("7f.1", true) }, ALONE, 0);
    assertEquals(cohort.awaited(ALONE, 0), ["d", "e"]);
  });

  it("excludes an address that refuses connections, until its next hello", () => {
    const cohort = having({ addr: "b" });
    cohort.refused("b");
    assertEquals(cohort.awaited(ALONE, 0), []);
    cohort.observe({ addr: "b" }, ALONE, 1);
    assertEquals(cohort.awaited(ALONE, 1), ["b"]);
  });

  it("excludes hellos from long before the bootstrap, or after the first assignment", () => {
    const cohort = having({ addr: "b" });
    cohort.observe({ addr: "c" }, NO_STATE, 1);
    assertEquals(cohort.awaited(ALONE, 5_000), ["c"]);
    const placed = stateOf([member("a"), member("e", { session: undefined })], PLACED);
    cohort.observe({ addr: "d" }, placed, 5_000);
    assertEquals(cohort.awaited(placed, 5_000), ["c"]);
  });

  it("is below an expected size until enough members run, have refused, or can hold minReplicas", () => {
    const cohort = having();
    cohort.awaited(ALONE, 0);
    const isBelow = (expected, state = ALONE, atMs = 0) => cohort.isBelow(expected, state, atMs);
    assertEquals([isBelow(1), isBelow(2), isBelow(2, ALONE, 60_000)], [false, true, false]);
    assertEquals(isBelow(3, stateOf([member("a"), member("b")])), false);
    assertEquals(isBelow(3, stateOf([member("a")], PLACED)), false);
    cohort.refused("b");
    assertEquals([isBelow(2), isBelow(3)], [false, true]);
  });

  it("ends after evictAfterMs, and does not exist in an established cluster", () => {
    const cohort = having({ addr: "b" });
    assertEquals([100, 60_099, 60_100].map((atMs) => cohort.awaited(ALONE, atMs).length), [
      1,
      1,
      0,
    ]);
    assertEquals(having({ addr: "b" }).awaited(stateOf([member("a")], PLACED), 0), []);
  });

  it("takes a partition with a lagging replica, or with lost data, for assigned", () => {
    for (const partition of [{ ...EMPTY, lagging: PLACED.inSync }, { ...EMPTY, hasData: true }]) {
      assertEquals(isUnplaced({ partitions: [EMPTY, partition] }), false);
    }
  });
});
