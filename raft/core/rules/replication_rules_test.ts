import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { brief, Cluster } from "./_harness.ts";
import { of, sent, Solo } from "./_harness_solo.ts";

describe("progress", () => {
  const heartbeatReply = (solo: Solo, from: string) =>
    solo.receive({ type: "heartbeatReply", from, term: solo.core.status.term, round: 0 });
  const stateOf = (solo: Solo) => solo.core.status.progress[0]!;

  it("a probe goes once for each heartbeat", () => {
    const solo = new Solo();
    solo.lead();
    solo.flush();
    assertEquals(stateOf(solo).state, "probe");
    assertEquals(sent(solo.propose("x"), "append").length, 0);
    assertEquals(sent(heartbeatReply(solo, "b"), "append").length, 1);
    assertEquals(sent(solo.propose("y"), "append").length, 0);
  });

  it("replication is optimistic, and falls back where the transport or the follower says so", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    assertEquals(stateOf(solo).state, "replicate");
    solo.propose("x");
    solo.propose("y");
    assertEquals([stateOf(solo).match, stateOf(solo).next], [2, 5]);
    solo.step({ type: "unreachable", node: "b" });
    assertEquals([stateOf(solo).state, stateOf(solo).next], ["probe", 3]);
  });

  it("stale refusals change nothing, and next never falls to match", () => {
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

  it("a probe is refused once: what refuses another changes nothing", () => {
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

  it("an acknowledgement of what is known still ends a probe", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.step({ type: "unreachable", node: "b" });
    heartbeatReply(solo, "b");
    solo.acknowledge("b", 2);
    assertEquals(stateOf(solo).state, "replicate");
  });
});

describe("a full window does not block", () => {
  it("sends no more entries, one empty append for each heartbeat's answer, and goes on when acknowledged", () => {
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
    assertEquals(toB(solo.acknowledge("b", 3)).length, 0, "an old one frees nothing");
  });

  it("stays full after a partial acknowledgement", () => {
    const solo = new Solo({ options: { maxInflightMessages: 1 } });
    solo.leadAndCommit();
    const toB = (effects: ReturnType<Solo["step"]>) =>
      sent(effects, "append").filter((m) => m.to === "b");
    assertEquals(toB(solo.propose("x", "y")).length, 1);
    solo.acknowledge("c", 2);
    solo.flush();
    assertEquals(toB(solo.acknowledge("c", 4)), [], "the news of the commit waits");
    assertEquals(solo.core.status.commitIndex, 4);
    assertEquals(toB(solo.acknowledge("b", 3)), [], "one message is under way still");
    assertEquals(toB(solo.acknowledge("b", 4)).map((m) => m.commit), [4]);
  });

  it("is full by bytes as well", () => {
    const solo = new Solo({ options: { maxInflightBytes: 10 } });
    solo.leadAndCommit();
    assertEquals(sent(solo.propose("0123456789abc"), "append").length, 1);
    assertEquals(sent(solo.propose("x"), "append").length, 0);
  });

  it("what was lost from it is found out by the next heartbeat", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.filter = (m) => m.to !== "b" || m.type !== "append";
    for (let i = 0; i < 10; i++) cluster.propose("a", `${i}`);
    cluster.settle();
    cluster.heal();
    cluster.advance(250);
    assertEquals(cluster.texts("b").length, 10);
  });

  it("appends are limited by bytes and count, one entry at least", () => {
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

describe("the quota of what is not applied", () => {
  const reason = (effects: ReturnType<Solo["step"]>) => of(effects, "rejected")[0]?.reason;

  it("takes any size when nothing waits, then refuses, always takes empty ones, and returns to zero", () => {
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

  it("a proposal that is too large, or not a leader's, is answered so", () => {
    const solo = new Solo({ options: { maxEntryBytes: 3 } });
    assertEquals(reason(solo.propose("x")), "notLeader");
    solo.leadAndCommit();
    assertEquals(reason(solo.propose("x", "0123")), "tooLarge");
    assertEquals(solo.core.status.lastIndex, 2, "a batch is never split");
  });
});

describe("silent members are sent no snapshots", () => {
  /** Leads with `c` behind its log, which begins after a snapshot at 3. */
  const ahead = (hears: boolean) => {
    const solo = new Solo({ options: { trailingEntries: 0, checkQuorum: false } });
    solo.leadAndCommit();
    if (hears) solo.acknowledge("c");
    solo.propose("x");
    solo.flush();
    solo.acknowledge("b");
    solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(3, "s") });
    return solo;
  };
  const toC = (effects: ReturnType<Solo["step"]>) =>
    of(effects, "sendSnapshot").map(({ to, atLeast }) => [to, atLeast]);
  const answer = (solo: Solo) =>
    solo.receive({ type: "heartbeatReply", from: "c", term: 2, round: 0 });

  it("nor those that fell silent", () => {
    const solo = ahead(true);
    solo.step({ type: "unreachable", node: "c" });
    solo.now = 1000;
    assertEquals(toC(solo.propose("y")), []);
    assertEquals(toC(answer(solo)), [["c", 3]]);
  });

  it("nor those that have not responded in this term", () => {
    const solo = ahead(false);
    assertEquals(toC(solo.step({ type: "transferLeadership", to: "c" })), []);
    assertEquals(toC(answer(solo)), [["c", 3]]);
  });

  it("until they answer", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"], options: { trailingEntries: 0 } });
    cluster.elect("a");
    cluster.partition(["a", "b"], ["c"]);
    cluster.propose("a", "x");
    cluster.settle();
    cluster.snapshot("a");
    cluster.step("a", { type: "transferLeadership", to: "b" });
    cluster.settle();
    const leader = cluster.leader!;
    cluster.snapshot("b");
    leader.events = [];
    cluster.advance(3000);
    assertEquals(of(leader.events, "sendSnapshot"), []);
    cluster.heal();
    cluster.advance(2500);
    assertEquals(cluster.texts("c"), ["x"]);
  });
});
