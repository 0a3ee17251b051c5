// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { RaftInput } from "../core/contract.ts";
import type { Entry } from "../core/entry.ts";
import { Bench, recordingProposal } from "./_harness.ts";
import { Proposals, type ProposalsOptions } from "./proposals.ts";

function setUp(over: Partial<ProposalsOptions> = {}) {
  const bench = new Bench();
  const outcomes: string[] = [];
  const proposals = new Proposals<string>({
    ...bench,
    maxQueuedBytes: 1_000,
    maxUnappliedBytes: 1_000,
    maxBatchBytes: 1_000,
    maxBatchCommands: 100,
    lingerMs: 0,
    ...over,
  });
  const add = (...names: string[]) => {
    for (const name of names) proposals.add(recordingProposal(name, outcomes));
  };
  const batches = () =>
    bench.fed.filter((input): input is RaftInput & { type: "propose" } => input.type === "propose");
  return { bench, outcomes, proposals, add, batches };
}

const entries = (from: number, terms: number[]): Entry[] =>
  terms.map((term, i) => ({
    index: from + i,
    term,
    kind: "command",
    data: new Uint8Array(0),
  }));

describe("Proposals", () => {
  it("are batched per event loop turn, and each gets its result", () => {
    const { bench, outcomes, proposals, add, batches } = setUp();
    add("x", "y", "z");
    assertEquals(batches(), []);
    bench.turn();
    assertEquals(batches().map(({ commands }) => commands.length), [3]);
    proposals.proposed(1, 7, 2);
    proposals.applied(entries(5, [1, 1, 2, 2]), ["", "", "rx", "ry"]);
    proposals.applied(entries(9, [2]), ["rz"]);
    assertEquals(outcomes, ["x@7=rx", "y@8=ry", "z@9=rz"]);
    assertEquals(proposals.unappliedBytes, 0);
  });

  it("are dropped once another leader's entry is applied at their index", () => {
    const { bench, outcomes, proposals, add } = setUp();
    add("x", "y", "z", "w");
    bench.turn();
    proposals.proposed(1, 7, 2);
    proposals.applied(entries(7, [2, 3]), ["rx", "other"]);
    assertEquals(outcomes, ["x@7=rx", "y dropped superseded"]);
    proposals.truncated(10);
    proposals.truncated(9);
    assertEquals(outcomes.length, 2, "a truncated entry may survive on another member");
    assertEquals(proposals.unappliedBytes, 0);
    proposals.applied(entries(9, [3, 3]), ["", ""]);
    assertEquals(outcomes.slice(2).sort(), ["w dropped superseded", "z dropped superseded"]);
    assertEquals(proposals.unappliedBytes, 0);
  });

  it("can commit after being truncated locally", () => {
    // x is appended in term 2 and overwritten by a minority in term 3. The leader of term 4 has x
    // (Figure 8).
    const { bench, outcomes, proposals, add } = setUp();
    add("x");
    bench.turn();
    proposals.proposed(1, 7, 2);
    proposals.truncated(7);
    proposals.applied(entries(7, [2, 4]), ["rx", ""]);
    assertEquals(outcomes, ["x@7=rx"]);
  });

  it("that were truncated are not confused with later ones at the same index", () => {
    const { bench, outcomes, proposals, add } = setUp();
    add("x", "y");
    bench.turn();
    proposals.proposed(1, 7, 2);
    proposals.truncated(7);
    add("z");
    bench.turn();
    proposals.proposed(2, 8, 4);
    proposals.applied(entries(7, [4, 4]), ["", "rz"]);
    assertEquals(outcomes.sort(), ["x dropped superseded", "y dropped superseded", "z@8=rz"]);
    assertEquals(proposals.unappliedBytes, 0);
  });

  it("that were truncated fail on a timeout, snapshot or close", () => {
    const { bench, outcomes, proposals } = setUp();
    proposals.add(recordingProposal("late", outcomes, { doneBy: 50 }));
    proposals.add(recordingProposal("covered", outcomes));
    proposals.add(recordingProposal("left", outcomes));
    bench.turn();
    proposals.proposed(1, 7, 2);
    proposals.truncated(7);
    bench.pass(50);
    assertEquals(outcomes, ["late unknown timeout"]);
    proposals.restored(8);
    assertEquals(outcomes.slice(1), ["covered unknown snapshot"]);
    proposals.close("closed");
    assertEquals(outcomes.slice(2), ["left unknown closed"]);
    assertEquals(bench.timers, 0);
  });

  it("keep the prefix of a partly truncated batch", () => {
    const { bench, outcomes, proposals, add } = setUp();
    add("x", "y", "z");
    bench.turn();
    proposals.proposed(1, 7, 2);
    proposals.truncated(8);
    proposals.applied(entries(7, [2]), ["rx"]);
    assertEquals(outcomes, ["x@7=rx"]);
    assertEquals(proposals.unappliedBytes, 0);
    proposals.applied(entries(8, [3, 3]), ["", ""]);
    assertEquals(outcomes.slice(1), ["y dropped superseded", "z dropped superseded"]);
  });

  it("have an unknown outcome when a snapshot covers them", () => {
    const { bench, outcomes, proposals, add } = setUp();
    add("x", "y");
    bench.turn();
    proposals.proposed(1, 7, 2);
    proposals.restored(7);
    assertEquals(outcomes, ["x unknown snapshot"]);
    proposals.applied(entries(8, [2]), ["ry"]);
    assertEquals(outcomes.at(-1), "y@8=ry");
    assertEquals(proposals.unappliedBytes, 0);
  });

  it("discarded by a snapshot are not confused with later ones at the same index", () => {
    const { bench, outcomes, proposals, add } = setUp();
    add("covered", "a", "b", "c", "d");
    bench.turn();
    proposals.proposed(1, 7, 2);
    proposals.restored(7);
    add("x");
    bench.turn();
    proposals.proposed(2, 9, 4);
    proposals.applied(entries(8, [4]), [""]);
    proposals.applied(entries(9, [4]), ["rx"]);
    assertEquals(outcomes.slice(1).sort(), [
      "a dropped superseded",
      "b dropped superseded",
      "x@9=rx",
    ]);
    proposals.applied(entries(10, [4, 4]), ["", ""]);
    assertEquals(outcomes.slice(4), ["c dropped superseded", "d dropped superseded"]);
    assertEquals(proposals.unappliedBytes, 0);
  });

  it("report the core's rejection as `not-proposed`", () => {
    const { bench, outcomes, proposals, add } = setUp();
    add("x");
    bench.turn();
    proposals.rejected(1, "notLeader", "");
    assertEquals(outcomes, ["x not-proposed notLeader"]);
    assertEquals(proposals.unappliedBytes, 0);
  });

  it("are requeued while the core is overloaded, until an entry is applied", () => {
    const { bench, outcomes, proposals, add, batches } = setUp();
    add("x");
    bench.turn();
    proposals.proposed(1, 7, 2);
    add("y");
    bench.turn();
    proposals.rejected(2, "overloaded", "");
    add("z");
    bench.turn();
    assertEquals(batches().length, 2);
    proposals.applied(entries(7, [2]), ["rx"]);
    bench.turn();
    assertEquals(batches().at(-1)!.commands.length, 2, "y and z, in order");
    proposals.proposed(3, 8, 2);
    proposals.applied(entries(8, [2, 2]), ["ry", "rz"]);
    assertEquals(outcomes, ["x@7=rx", "y@8=ry", "z@9=rz"]);
    assertEquals(proposals.queuedBytes, 0);
  });

  it("respect the byte and batch limits", () => {
    const { bench, outcomes, proposals, add, batches } = setUp({
      maxQueuedBytes: 50,
      maxUnappliedBytes: 30,
      maxBatchCommands: 2,
    });
    add("a", "b", "c", "d", "e", "f");
    assertEquals(outcomes, ["f not-proposed overloaded"]);
    bench.turn();
    assertEquals(batches().map(({ commands }) => commands.length), [2, 1]);
    proposals.proposed(1, 1, 1);
    proposals.proposed(2, 3, 1);
    proposals.applied(entries(1, [1, 1]), ["", ""]);
    bench.turn();
    assertEquals(batches().map(({ commands }) => commands.length), [2, 1, 2]);
    assertEquals([proposals.queued, proposals.queuedBytes, proposals.unappliedBytes], [0, 0, 30]);
  });

  it("linger for lingerMs unless the batch is full", () => {
    const { bench, proposals, add, batches } = setUp({ lingerMs: 5, maxBatchCommands: 3 });
    add("a");
    bench.pass(4);
    bench.turn();
    add("b");
    assertEquals(batches().length, 0);
    bench.pass(1);
    assertEquals(batches().map(({ commands }) => commands.length), [2]);
    add("c", "d", "e");
    bench.turn();
    assertEquals(batches().map(({ commands }) => commands.length), [2, 3]);
    bench.pass(5);
    assertEquals(batches().length, 2);
    add("f");
    proposals.close("closed");
    assertEquals(bench.timers, 0);
  });

  it("time out with an outcome that depends on whether they were appended", () => {
    const { bench, outcomes, proposals } = setUp();
    proposals.add(recordingProposal("queued", outcomes, { enqueueBy: 50, doneBy: 100 }));
    bench.pass(50);
    assertEquals(outcomes, ["queued not-proposed enqueueTimeout"]);
    proposals.add(recordingProposal("appended", outcomes, { enqueueBy: 90, doneBy: 150 }));
    proposals.add(recordingProposal("patient", outcomes, { enqueueBy: 90, doneBy: 500 }));
    bench.turn();
    proposals.proposed(1, 7, 2);
    bench.pass(100);
    assertEquals(outcomes.slice(1), ["appended unknown timeout"]);
    proposals.applied(entries(7, [2, 2]), ["late", "well"]);
    assertEquals(outcomes.slice(2), ["patient@8=well"]);
    bench.pass(1_000);
    assertEquals(bench.timers, 0);
  });

  it("fail when the node stops", () => {
    const { bench, outcomes, proposals, add } = setUp();
    add("x");
    bench.turn();
    proposals.proposed(1, 7, 2);
    add("y");
    proposals.close("halted");
    add("z");
    proposals.applied(entries(7, [2]), ["rx"]);
    bench.turn();
    assertEquals(outcomes.sort(), [
      "x unknown halted",
      "y not-proposed halted",
      "z not-proposed halted",
    ]);
    assertEquals(bench.timers, 0);
  });
});
