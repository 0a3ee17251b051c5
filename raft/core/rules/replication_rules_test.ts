// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { brief, Cluster } from "./_harness.ts";
import { of, sent, Solo } from "./_harness_solo.ts";

describe("progress", () => {
  const heartbeatReply = (solo: Solo, from: string) =>
    solo.receive({ type: "heartbeatReply", from, term: solo.core.status.term, round: 0 });
  const stateOf = (solo: Solo) => solo.core.status.progress[0]!;

  it("sends one probe per heartbeat response", () => {
    const solo = new Solo();
    solo.lead();
    solo.flush();
    assertEquals(stateOf(solo).state, "probe");
    assertEquals(sent(solo.propose("x"), "append").length, 0);
    assertEquals(sent(heartbeatReply(solo, "b"), "append").length, 1);
    assertEquals(sent(solo.propose("y"), "append").length, 0);
  });

  it("pipelines appends, and returns to probing when the follower is unreachable", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    assertEquals(stateOf(solo).state, "replicate");
    solo.propose("x");
    solo.propose("y");
    assertEquals([stateOf(solo).match, stateOf(solo).next], [2, 5]);
    solo.step({ type: "unreachable", node: "b" });
    assertEquals([stateOf(solo).state, stateOf(solo).next], ["probe", 3]);
  });

  it("ignores stale rejections and keeps next above match", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.propose("x");
    const refuse = (index: number) =>
      solo.receive({
        type: "appendReply",
        term: 2,
        rejected: true,
        index,
        hintIndex: 0,
        hintTerm: 0,
      });
    assertEquals(sent(refuse(2), "append").length, 0);
    assertEquals([stateOf(solo).state, stateOf(solo).next], ["replicate", 4]);
    refuse(3);
    assertEquals([stateOf(solo).state, stateOf(solo).match, stateOf(solo).next], ["probe", 2, 3]);
    for (const index of [1, 2]) {
      refuse(index);
      assertEquals([stateOf(solo).match, stateOf(solo).next], [2, 3]);
    }
  });

  it("backtracks only on the rejection of the current probe", () => {
    const solo = new Solo({ terms: [2, 2, 2, 5, 5, 5], hard: { term: 5 } });
    solo.lead();
    assertEquals([stateOf(solo).state, stateOf(solo).next], ["probe", 8]);
    const refuse = (index: number) =>
      solo.receive({
        type: "appendReply",
        term: 6,
        rejected: true,
        index,
        hintIndex: 1,
        hintTerm: 1,
      });
    assertEquals([sent(refuse(4), "append").length, stateOf(solo).next], [0, 8]);
    assertEquals([sent(refuse(7), "append").length, stateOf(solo).next], [1, 2]);
  });

  it("ends probing on an acknowledgement of the match index", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.step({ type: "unreachable", node: "b" });
    heartbeatReply(solo, "b");
    solo.acknowledge("b", 2);
    assertEquals(stateOf(solo).state, "replicate");
  });
});

describe("the in-flight window", () => {
  it("allows only one empty append per heartbeat response while full", () => {
    const solo = new Solo({ options: { maxInflightMessages: 2 } });
    solo.leadAndCommit();
    const toB = (effects: ReturnType<Solo["step"]>) =>
      sent(effects, "append").filter((m) => m.to === "b");
    for (const text of ["x", "y"]) assertEquals(toB(solo.propose(text)).length, 1);
    assertEquals(toB(solo.propose("z")).length, 0);
    const beat = () =>
      toB(solo.receive({ type: "heartbeatReply", term: 2, round: 0 })).map((m) => m.entries.length);
    assertEquals(beat(), [0]);
    assertEquals(beat(), [0]);
    assertEquals(brief(toB(solo.acknowledge("b", 3))[0]!.entries), ["5/2"]);
    assertEquals(toB(solo.acknowledge("b", 3)).length, 0, "a duplicate frees nothing");
  });

  it("stays full after a partial acknowledgement", () => {
    const solo = new Solo({ options: { maxInflightMessages: 1 } });
    solo.leadAndCommit();
    const toB = (effects: ReturnType<Solo["step"]>) =>
      sent(effects, "append").filter((m) => m.to === "b");
    assertEquals(toB(solo.propose("x", "y")).length, 1);
    solo.acknowledge("c", 2);
    solo.flush();
    assertEquals(toB(solo.acknowledge("c", 4)), [], "the commit notification waits");
    assertEquals(solo.core.status.commitIndex, 4);
    assertEquals(toB(solo.acknowledge("b", 3)), [], "one message is still in flight");
    assertEquals(toB(solo.acknowledge("b", 4)).map((m) => m.commit), [4]);
  });

  it("is also limited in bytes", () => {
    const solo = new Solo({ options: { maxInflightBytes: 10 } });
    solo.leadAndCommit();
    assertEquals(sent(solo.propose("0123456789abc"), "append").length, 1);
    assertEquals(sent(solo.propose("x"), "append").length, 0);
  });

  it("recovers lost appends after the next heartbeat", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.filter = (m) => m.to !== "b" || m.type !== "append";
    for (let i = 0; i < 10; i++) cluster.propose("a", `${i}`);
    cluster.drain();
    cluster.heal();
    cluster.advance(250);
    assertEquals(cluster.appliedCommands("b").length, 10);
  });

  it("repeats only a small probe, and sends full batches once it is acknowledged", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.propose(...Array(40).fill("x".repeat(6_000)));
    const sizes = (message) =>
      sent(solo.receive({ from: "b", term: 2, ...message }), "append")
        .filter(({ to }) => to === "b").map(({ entries }) => entries.length);
    const reply = { type: "appendReply", hintIndex: 2, hintTerm: 0 };
    assertEquals(sizes({ ...reply, rejected: true, index: 42 }), [2]);
    assertEquals(sizes({ type: "heartbeatReply", round: 0 }), [2]);
    assertEquals(sizes({ ...reply, rejected: false, index: 4 }), [38]);
  });

  it("limits each append by bytes and count, with at least one entry", () => {
    const solo = new Solo({ options: { maxAppendBytes: 5, maxAppendEntries: 2 } });
    solo.leadAndCommit();
    const [b, ...more] = sent(solo.propose("0123456789", "1", "2", "3"), "append");
    assertEquals(brief(b!.entries), ["3/2"]);
    assertEquals(more.filter((m) => m.to === "b").map((m) => brief(m.entries)), [
      ["4/2", "5/2"],
      ["6/2"],
    ]);
  });
});

describe("the proposal quota", () => {
  const reason = (effects: ReturnType<Solo["step"]>) => of(effects, "rejected")[0]?.reason;

  it("admits a sole or empty batch, rejects excess, and is freed on apply", () => {
    const solo = new Solo({ options: { maxUncommittedBytes: 10 } });
    solo.leadAndCommit();
    assertEquals(reason(solo.propose("0123456789abcdef")), undefined);
    assertEquals(reason(solo.propose("x")), "overloaded");
    assertEquals(reason(solo.propose("")), undefined);
    assertEquals(solo.core.status.uncommittedBytes, 16);
    solo.flush();
    solo.acknowledge("b");
    assertEquals(solo.core.status.uncommittedBytes, 0);
    assertEquals(reason(solo.propose("0123456789")), undefined);
  });

  it("resets in each term and never goes negative", () => {
    const solo = new Solo({ options: { maxUncommittedBytes: 10 } });
    solo.leadAndCommit();
    solo.propose("0123456789");
    solo.receive({ type: "heartbeat", term: 5, commit: 0, round: 0 });
    solo.now = 9000;
    solo.lead();
    assertEquals(solo.core.status.uncommittedBytes, 0);
    solo.flush();
    solo.acknowledge("b");
    assertEquals(solo.core.status.uncommittedBytes, 0);
    assertEquals(reason(solo.propose("0123456789")), undefined);
  });

  it("rejects oversized commands and proposals on a follower", () => {
    const solo = new Solo({ options: { maxEntryBytes: 3 } });
    assertEquals(reason(solo.propose("x")), "notLeader");
    solo.leadAndCommit();
    assertEquals(reason(solo.propose("x", "0123")), "tooLarge");
    assertEquals(solo.core.status.lastIndex, 2, "a batch is never split");
  });
});

describe("snapshot transfers", () => {
  /** Returns a leader that has compacted through index 3, which `c` lacks. */
  const ahead = (hasResponded: boolean) => {
    const solo = new Solo({ options: { trailingEntries: 0, checkQuorum: false } });
    solo.leadAndCommit();
    if (hasResponded) solo.acknowledge("c");
    solo.propose("x");
    solo.flush();
    solo.acknowledge("b");
    solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(3, "s") });
    return solo;
  };
  const toC = (effects: ReturnType<Solo["step"]>) =>
    of(effects, "sendSnapshot").map(({ to, atLeast }) => [to, atLeast]);
  const respond = (solo: Solo) =>
    solo.receive({ type: "heartbeatReply", from: "c", term: 2, round: 0 });

  it("skip a follower that stopped responding", () => {
    const solo = ahead(true);
    solo.step({ type: "unreachable", node: "c" });
    solo.now = 1000;
    assertEquals(toC(solo.propose("y")), []);
    assertEquals(toC(respond(solo)), [["c", 3]]);
  });

  it("skip a follower that has not responded in this term", () => {
    const solo = ahead(false);
    assertEquals(toC(solo.step({ type: "transferLeadership", to: "c" })), []);
    assertEquals(toC(respond(solo)), [["c", 3]]);
  });

  it("start once a partitioned follower responds", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"], options: { trailingEntries: 0 } });
    cluster.elect("a");
    cluster.partition(["a", "b"], ["c"]);
    cluster.propose("a", "x");
    cluster.drain();
    cluster.snapshot("a");
    cluster.step("a", { type: "transferLeadership", to: "b" });
    cluster.drain();
    const leader = cluster.leader!;
    cluster.snapshot("b");
    leader.events = [];
    cluster.advance(3000);
    assertEquals(of(leader.events, "sendSnapshot"), []);
    cluster.heal();
    cluster.advance(2500);
    assertEquals(cluster.appliedCommands("c"), ["x"]);
  });
});
