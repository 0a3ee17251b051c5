// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Bench } from "./_harness.ts";
import { type PendingRead, Reads } from "./reads.ts";

function setUp() {
  const bench = new Bench();
  const outcomes: string[] = [];
  const reads = new Reads({ ...bench, retryMs: 100, maxPending: 4 });
  const add = (name: string, over: Partial<PendingRead> = {}) => {
    const read: PendingRead = {
      untilApplied: true,
      byRound: true,
      retries: true,
      doneBy: Infinity,
      settled: false,
      done: (index) => outcomes.push(`${name}@${index}`),
      failed: (reason) => outcomes.push(`${name} ${reason}`),
      ...over,
    };
    reads.add(read);
    return read;
  };
  const requests = () => bench.fed.map((input) => input.type === "readIndex" ? input.read : 0);
  return { bench, outcomes, reads, add, requests };
}

describe("Reads", () => {
  it("share a round, and wait for the state machine", () => {
    const { bench, outcomes, reads, add, requests } = setUp();
    add("x");
    add("y");
    add("leads", { untilApplied: false });
    bench.turn();
    assertEquals(requests(), [1]);
    add("z");
    bench.turn();
    assertEquals(requests(), [1, 2], "a later read gets a later round");
    reads.ready(1, 9);
    assertEquals(outcomes, ["leads@9"]);
    reads.applied(8);
    reads.applied(9);
    assertEquals(outcomes, ["leads@9", "x@9", "y@9"]);
    reads.ready(2, 7);
    assertEquals(outcomes.at(-1), "z@7");
    assertEquals(reads.pending, 0);
  });

  it("under a lease are batched separately from those that need a round", () => {
    const { bench, outcomes, reads, add } = setUp();
    add("x", { byRound: false });
    add("leads", { untilApplied: false });
    add("y", { byRound: false });
    bench.turn();
    assertEquals(bench.fed, [
      { type: "readIndex", read: 1, byRound: true },
      { type: "readIndex", read: 2, byRound: false },
    ]);
    reads.applied(9);
    reads.ready(2, 9);
    assertEquals(outcomes, ["x@9", "y@9"]);
    reads.ready(1, 9);
    assertEquals(outcomes, ["x@9", "y@9", "leads@9"]);
  });

  it("are retried as soon as a new leader is known", () => {
    const { bench, outcomes, reads, add, requests } = setUp();
    add("x");
    add("leads", { retries: false });
    bench.turn();
    reads.refused(1, "lostLeadership");
    assertEquals(outcomes, ["leads notLeader"]);
    reads.leaderKnown();
    bench.turn();
    assertEquals(requests(), [1, 2]);
    reads.refused(2, "noLeader");
    bench.pass(25);
    bench.turn();
    assertEquals(requests(), [1, 2, 3]);
    reads.ready(3, 0);
    assertEquals(outcomes.at(-1), "x@0");
  });

  it("are retried when the request is lost", () => {
    const { bench, outcomes, reads, add, requests } = setUp();
    add("x");
    bench.turn();
    bench.pass(100);
    bench.turn();
    assertEquals(requests(), [1, 2]);
    reads.ready(2, 0);
    reads.ready(1, 0);
    assertEquals(outcomes, ["x@0"]);
    bench.pass(1_000);
    assertEquals(bench.timers, 0);
  });

  it("accept a late response, but only for the reads that began before its request", () => {
    const { bench, outcomes, reads, add } = setUp();
    add("x");
    bench.turn();
    add("later");
    for (let retries = 0; retries < 3; retries++) bench.pass(100), bench.turn();
    reads.ready(1, 0);
    assertEquals(outcomes, ["x@0"]);
  });

  it("are not retried once abandoned", () => {
    const { bench, outcomes, add, requests } = setUp();
    add("x", { doneBy: 50 });
    bench.turn();
    bench.pass(1_000);
    bench.turn();
    assertEquals([outcomes, requests(), bench.timers], [["x timeout"], [1], 0]);
  });

  it("end on a timeout, cancellation, overload or close", () => {
    const { bench, outcomes, reads, add } = setUp();
    add("late", { doneBy: 10 });
    const gone = add("gone");
    bench.turn();
    bench.pass(10);
    reads.forget(gone);
    assertEquals(outcomes, ["late timeout"]);
    assertEquals(reads.pending, 0);
    for (const name of ["a", "b", "c", "d", "e"]) add(name);
    assertEquals(outcomes.slice(1), ["e overloaded"]);
    reads.close("closed");
    add("f");
    assertEquals(outcomes.slice(2), ["a closed", "b closed", "c closed", "d closed", "f closed"]);
    assertEquals(bench.timers, 0);
  });

  it("are released after a timeout even if their index is never applied", () => {
    const { bench, reads, add } = setUp();
    let accesses = 0;
    for (let i = 1; i <= 3; i++) {
      const read = add("x", { doneBy: 10 * i });
      bench.turn();
      reads.ready(i, 9);
      let settled = false;
      Object.defineProperty(read, "settled", {
        get: () => (accesses++, settled),
        set: (value: boolean) => void (settled = value),
      });
    }
    bench.pass(30);
    accesses = 0;
    reads.applied(9);
    assertEquals([accesses, reads.pending, bench.timers], [0, 0, 0]);
  });
});
