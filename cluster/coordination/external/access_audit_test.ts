// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { AccessAudit } from "./access_audit.ts";

function auditOf(...results) {
  const log = [];
  const exposures = () => {
    const result = results.shift();
    return result instanceof Error ? Promise.reject(result) : Promise.resolve(result);
  };
  const logger = { warn: (text) => log.push(text) };
  return { audit: new AccessAudit({ service: { name: "X" }, exposures }, logger), log, results };
}

describe("AccessAudit", () => {
  it("logs each finding once, keeps it through an outage, and logs the end of all", async () => {
    const { audit, log } = auditOf([], ["a"], ["a", "b"], new Error("away"), ["b"], [], []);
    const seen = [];
    for (let minute = 0; minute < 7; minute++) {
      await audit.tick(minute * 60_000);
      seen.push(audit.findings.join(""));
    }
    assertEquals(seen, ["", "a", "ab", "ab", "b", "", ""]);
    assertEquals(log, ["a", "b", "X no longer grants this cluster's tables to a public role"]);
  });

  it("runs every minute, every 10 s after a finding, and never twice at once", async () => {
    const { audit, results } = auditOf([], ["a"], ["a"], ["a"]);
    const left = [];
    for (const nowMs of [0, 59_999, 60_000, 69_999, 70_000]) {
      await audit.tick(nowMs);
      left.push(results.length);
    }
    assertEquals(left, [3, 3, 2, 2, 1]);
    const running = audit.tick(80_000);
    assertEquals(audit.tick(200_000), undefined);
    await running;
  });
});
