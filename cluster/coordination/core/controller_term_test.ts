// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log, profile } from "./_harness.ts";
import { ControllerTerm } from "./controller_term.ts";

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
});
