// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Bench, recordingProposal } from "./_harness.ts";
import { SESSION_EXPIRED } from "./applier.ts";
import { type CommandSession, decodeCommand } from "./command.ts";
import { Forwarding } from "./forwarding.ts";
import type { Pending } from "./pending.ts";
import { failProposal } from "./proposals.ts";

function setUp({ firstRequest = 1 } = {}) {
  const bench = new Bench();
  const outcomes: string[] = [];
  const sent: string[] = [];
  const local: Pending<string>[] = [];
  let clients = 0;
  const forwarding = new Forwarding<string>({
    clock: bench.clock,
    client: () => clients++ === 0 ? "me" : `me${clients}`,
    committed: () => 40,
    firstRequest,
    send: (to, request, data) => {
      const decoded = decodeCommand(data);
      const lowest = decoded.type === "session" ? decoded.session.lowestPending : 0;
      sent.push(`${request} to ${to}, lowest ${lowest}`);
    },
    append: (pending) => local.push(pending),
    retryMs: 100,
    maxPendingBytes: 135,
  });
  const add = (name: string, enqueueBy = 1_000, doneBy = 2_000) =>
    forwarding.add(new Uint8Array(5), recordingProposal(name, outcomes).sink, {
      enqueueBy,
      doneBy,
    });
  const complete = (sequence: number, result: string) =>
    forwarding.sessionApplied({ client: "me", sequence }, 40 + sequence, result);
  return { bench, outcomes, sent, local, forwarding, add, complete };
}

describe("Forwarding", () => {
  it("sends to the leader and takes the result from the local state machine", () => {
    const { outcomes, sent, forwarding, add, complete } = setUp();
    add("x");
    assertEquals(sent, []);
    forwarding.leader("b");
    forwarding.leader("b");
    add("y");
    assertEquals(sent, ["1 to b, lowest 1", "2 to b, lowest 1"]);
    complete(2, "ry");
    forwarding.sessionApplied({ client: "unrelated", sequence: 1 }, 9, "no");
    complete(1, "rx");
    complete(1, "again");
    assertEquals(outcomes, ["y@42=ry", "x@41=rx"]);
    add("z");
    assertEquals(sent.at(-1), "3 to b, lowest 3");
    assertEquals(forwarding.pending, 1);
  });

  it("retries after a leader change, a rejection or a timeout", () => {
    const { bench, sent, forwarding, add } = setUp();
    forwarding.leader("b");
    add("x");
    forwarding.leader(undefined);
    forwarding.leader("c");
    assertEquals(sent, ["1 to b, lowest 1", "1 to c, lowest 1"]);
    forwarding.refused(1, "notLeader");
    bench.pass(12.5);
    assertEquals(sent.length, 3);
    bench.pass(200);
    assertEquals(sent.length, 4);
  });

  it("backs off exponentially", () => {
    const { bench, sent, forwarding, add } = setUp();
    forwarding.leader("b");
    add("x", 2_000, 2_000);
    bench.pass(2_000);
    assertEquals(sent.length, 5);
  });

  it("ignores a rejection meant for a previous incarnation", () => {
    const { outcomes, sent, forwarding, add } = setUp({ firstRequest: 7_000 });
    forwarding.leader("b");
    add("x");
    forwarding.refused(1, "tooLarge");
    assertEquals([outcomes, sent], [[], ["7000 to b, lowest 1"]]);
  });

  it("reports `not-proposed` only if every attempt was rejected", () => {
    const { bench, outcomes, forwarding, add } = setUp();
    add("no leader", 10, 500);
    bench.pass(10);
    forwarding.leader("b");
    add("refused", 50, 15);
    forwarding.refused(2, "overloaded");
    add("lost", 50, 15);
    bench.pass(5);
    assertEquals(outcomes, [
      "no leader not-proposed enqueueTimeout",
      "refused not-proposed timeout",
      "lost unknown timeout",
    ]);
    assertEquals(forwarding.pending, 0);
    assertEquals(bench.timers, 0);
    const now = bench.clock.now();
    add("once lost, once refused", now + 50, now + 110);
    bench.pass(100);
    forwarding.refused(4, "overloaded");
    bench.pass(10);
    assertEquals(outcomes.at(-1), "once lost, once refused unknown timeout");
  });

  it("keeps a forwarded command pending after a local rejection", () => {
    // Another leader may have appended it already.
    const { bench, outcomes, local, forwarding, add } = setUp();
    forwarding.leader("b");
    add("x");
    forwarding.becameLeader();
    assertEquals(local.length, 1);
    failProposal(local[0]!, "not-proposed", "notLeader");
    assertEquals(outcomes, []);
    forwarding.leader("c");
    forwarding.refused(1, "notLeader");
    bench.pass(2_000);
    assertEquals(outcomes, ["x unknown timeout"]);
  });

  it("keeps a forwarded command pending after its local entry is overwritten", () => {
    const { outcomes, local, forwarding, add, complete } = setUp();
    forwarding.leader("b");
    add("x");
    forwarding.becameLeader();
    failProposal(local[0]!, "dropped", "superseded");
    assertEquals(outcomes, []);
    complete(1, "rx");
    assertEquals(outcomes, ["x@41=rx"]);
  });

  it("retries a command that the local log temporarily rejected", () => {
    const { bench, outcomes, local, forwarding, add, complete } = setUp();
    add("x");
    forwarding.becameLeader();
    failProposal(local[0]!, "not-proposed", "transferring");
    bench.pass(12.5);
    assertEquals(local.length, 2);
    complete(1, "rx");
    local[1]!.sink.committed(41, "rx");
    assertEquals(outcomes, ["x@41=rx"]);
    add("y", 20, 100);
    assertEquals(local.length, 3, "it still leads");
    failProposal(local[2]!, "not-proposed", "enqueueTimeout");
    bench.pass(100);
    assertEquals(outcomes.slice(1), ["y not-proposed enqueueTimeout"]);
  });

  it("forwards a caller's session unchanged and resolves every call that shares it", () => {
    const { outcomes, sent, forwarding, complete } = setUp();
    forwarding.leader("b");
    const times = { enqueueBy: 1_000, doneBy: 2_000 };
    const session = { client: "caller", sequence: 7, lowestPending: 5 };
    const add = (name: string, session?: CommandSession) =>
      forwarding.add(new Uint8Array(0), recordingProposal(name, outcomes).sink, {
        ...times,
        session,
      });
    add("first", session);
    add("own");
    add("again", session);
    add("other", { client: "caller", sequence: 8 });
    assertEquals(sent, [
      "1 to b, lowest 5",
      "2 to b, lowest 1",
      "3 to b, lowest 5",
      "4 to b, lowest 1",
    ]);
    forwarding.sessionApplied(session, 50, "r7");
    forwarding.sessionApplied(session, 51, "r7");
    assertEquals(outcomes, ["first@50=r7", "again@50=r7"]);
    complete(1, "mine");
    assertEquals(outcomes.at(-1), "own@41=mine");
    assertEquals(forwarding.pending, 1);
    assertThrows(() => add("none", { client: "", sequence: 1 }), RangeError);
    assertEquals(forwarding.pending, 1);
  });

  it("keeps an internal sequence pending when a caller's equal one is rejected", () => {
    const { outcomes, sent, forwarding, add, complete } = setUp();
    forwarding.leader("b");
    add("x");
    complete(1, "rx");
    add("y"); // sequence 2, still pending
    const times = { enqueueBy: 1_000, doneBy: 2_000 };
    const session = { client: "caller", sequence: 2 };
    forwarding.add(new Uint8Array(100), recordingProposal("large", outcomes).sink, {
      ...times,
      session,
    });
    assertEquals(outcomes.at(-1), "large not-proposed overloaded");
    add("z");
    assertEquals(sent.at(-1), "3 to b, lowest 2");
  });

  it("renews an expired session unless a snapshot may hide the outcome", () => {
    const { outcomes, sent, forwarding, add, complete } = setUp();
    forwarding.leader("b");
    add("x");
    complete(1, "rx");
    add("y");
    add("z");
    assertEquals(sent.at(-1), "3 to b, lowest 2");
    const expire = (client: string, sequence: number) =>
      forwarding.sessionApplied({ client, sequence }, 60, SESSION_EXPIRED);
    expire("me", 2);
    assertEquals(sent.at(-1), "4 to b, lowest 1");
    expire("me", 3); // in flight when the session expired
    assertEquals(sent.at(-1), "5 to b, lowest 1");
    assertEquals(outcomes, ["x@41=rx"]);
    forwarding.sessionApplied({ client: "me2", sequence: 1 }, 61, "ry");
    forwarding.sessionApplied({ client: "me2", sequence: 2 }, 62, "rz");
    assertEquals(outcomes.slice(1), ["y@61=ry", "z@62=rz"]);
    add("w");
    assertEquals(sent.at(-1), "6 to b, lowest 3");
    forwarding.restored();
    expire("me2", 3);
    assertEquals(outcomes.at(-1), `w@60=${String(SESSION_EXPIRED)}`);
    assertEquals(forwarding.pending, 0);
  });

  it("ignores a rejection from before the session was renewed", () => {
    const { bench, outcomes, forwarding, add, complete } = setUp();
    forwarding.leader("b");
    add("x");
    complete(1, "rx");
    add("y");
    bench.pass(100); // no response, so it retries
    forwarding.sessionApplied({ client: "me", sequence: 2 }, 60, SESSION_EXPIRED);
    forwarding.refused(2, "overloaded");
    forwarding.close("closed");
    assertEquals(outcomes, ["x@41=rx", "y unknown closed"]);
  });

  it("appends locally, without applying local failures to earlier attempts", () => {
    const { bench, outcomes, sent, local, forwarding, add, complete } = setUp();
    forwarding.leader("b");
    add("sent");
    forwarding.leader(undefined);
    add("unsent", 500);
    forwarding.becameLeader();
    assertEquals(local.length, 2);
    // Leadership was lost before they were appended.
    for (const { sink } of local) sink.failed("not-proposed", "notLeader", "");
    assertEquals(outcomes, []);
    forwarding.leader("c");
    assertEquals(sent.length, 3);
    forwarding.becameLeader();
    for (const { sink } of local.slice(2)) sink.failed("dropped", "superseded", "");
    forwarding.leader(undefined);
    forwarding.refused(1, "notLeader");
    forwarding.refused(2, "notLeader");
    bench.pass(500);
    assertEquals(outcomes, ["unsent not-proposed enqueueTimeout"]);
    forwarding.becameLeader();
    local.at(-1)!.sink.failed("unknown", "snapshot", "");
    bench.pass(12.5);
    complete(1, "r");
    assertEquals(outcomes.slice(1), ["sent@41=r"]);
    assertEquals(forwarding.pending, 0);
  });

  it("is bounded, appends locally as leader, and closes with its node", () => {
    const { outcomes, local, forwarding, add } = setUp();
    for (const name of ["a", "b", "c", "d", "e"]) add(name);
    assertEquals(outcomes, ["e not-proposed overloaded"]);
    forwarding.becameLeader();
    assertEquals(local.length, 4);
    forwarding.close("closed");
    assertEquals(outcomes.slice(1), ["a", "b", "c", "d"].map((name) => `${name} unknown closed`));
  });
});
