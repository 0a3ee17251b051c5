// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertMatch } from "@std/assert";
import * as fc from "fast-check";
import { AddressChecks, readVisit } from "./address_checks.ts";

describe("AddressChecks", () => {
  it("reports the third failure in a row of one peer, for 20 s", () => {
    const checks = new AddressChecks();
    for (const witness of "ppqq") checks.reported(witness, "refused", 0);
    assertEquals(checks.problem("a:1", 0), undefined);
    checks.reported("p", "refused", 1);
    assertMatch(checks.problem("a:1", 20_000), /a:1, as the connection is refused: open that port/);
    assertEquals(checks.problem("a:1", 20_001), undefined);
    checks.reported("p", "refused", 20_001);
    assertEquals(checks.problem("a:1", 20_001), undefined);
  });

  it("forgets a peer's failures once it has reached the member", () => {
    const checks = new AddressChecks();
    for (let i = 0; i < 3; i++) checks.reported("p", "otherProcess", 0);
    checks.reported("q", "reached", 0);
    assertMatch(checks.problem("a:1", 0), /answers there: set CK_ADVERTISE/);
    checks.reported("p", "reached", 0);
    assertEquals(checks.problem("a:1", 0), undefined);
  });

  it("visits three addresses at a time, the longest due first, and a settled one never again", () => {
    const [checks, addrs] = [new AddressChecks(), [..."abcde"]];
    assertEquals(checks.due(addrs, 0), [..."abc"]);
    checks.visited("a", "settled", 1);
    checks.visited("b", "failed", 2);
    checks.visited("c", "failed", 1);
    assertEquals(checks.due(addrs, 2), [..."dec"]);
    assertEquals(checks.due([..."ab"], 1e9), ["b"]);
  });

  it("doubles the pause for an address that does not answer, up to a minute", () => {
    const checks = new AddressChecks();
    const visitsMs = [];
    for (let nowMs = 0; nowMs < 220_000; nowMs += 500) {
      if (checks.due(["a"], nowMs).length === 0) continue;
      visitsMs.push(nowMs);
      checks.visited("a", "unanswered", nowMs);
    }
    const pauses = visitsMs.slice(1).map((ms, i) => (ms - visitsMs[i]) / 1_000);
    assertEquals(pauses, [1.5, 3, 6, 12, 24, 48, 60, 60]);
  });
});

describe("readVisit", () => {
  const visit = { processId: "p", clusterName: "c", addr: "a:1", found: ["q", "silent"] };

  it("accepts a visit, and refuses one with a malformed field", () => {
    assertEquals(readVisit(visit), visit);
    for (const found of [undefined, ["q", "reached"]]) assert(readVisit({ ...visit, found }));
    assert(readVisit({ ...visit, addr: "x".repeat(1_024) }));
    const changes = [{ addr: "x".repeat(1_025) }, { processId: 1 }, { found: ["q", "toString"] }];
    for (const change of [...changes, { found: [1, "silent"] }, { found: "ab" }]) {
      assertEquals(readVisit({ ...visit, ...change }), undefined);
    }
  });

  it("returns only what the checks can record", async () => {
    const changed = fc.tuple(fc.constantFrom(...Object.keys(visit)), fc.jsonValue())
      .map(([key, value]) => ({ ...visit, [key]: value }));
    await fc.assert(fc.property(fc.oneof(fc.jsonValue(), changed), (value) => {
      const read = readVisit(value);
      if (read === undefined) return;
      for (const key of ["processId", "clusterName", "addr"]) {
        assertEquals(typeof read[key], "string");
      }
      assertMatch(read.found?.[1] ?? "reached", /^(reached|otherProcess|refused|silent)$/);
    }));
  });
});
