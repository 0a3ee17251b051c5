// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log, profile } from "./_harness.ts";
import { ControllerTerm } from "./controller_term.ts";
import { missingMembers } from "./health/shortfall.ts";

describe("ControllerTerm", () => {
  it("opens no session for a late renewal of a process that has closed, but for its successor", () => {
    const log = new Log().bootstrap();
    const member = "a~1";
    const session = log.join(member, {}, "first");
    const term = new ControllerTerm(log.state, { leaseMs: 1_000, evictAfterMs: 60_000 }, 0);
    log.do(term.depart(log.state, { member, session, atMs: 1 }, 1));
    const renew = (processId) =>
      term.renewed(log.state, { member, processId, profile: profile("a:1") }, 2);
    assertEquals([renew("first"), renew("second")], [{ type: "wait" }, undefined]);
  });

  it("takes a member that joins in its term as the replacement of one that it never hears", () => {
    const log = new Log().bootstrap();
    log.join("a~1", { joinedMs: 9_900 });
    const term = new ControllerTerm(log.state, { leaseMs: 1_000, evictAfterMs: 2_000 }, 0);
    log.join("b~1", term.annotations(log.state, "b~1", 10_000));
    const renewal = { member: "b~1", processId: "start of b~1", profile: profile("b:1") };
    for (let nowMs = 100; nowMs < 10_000; nowMs += 50) {
      term.renewed(log.state, renewal, nowMs);
      const command = term.next(log.state, nowMs, 10_000 + nowMs, Infinity);
      if (command !== undefined) log.do(command);
    }
    assertEquals([log.state.members.length, missingMembers(log.state)], [1, []]);
  });
});
