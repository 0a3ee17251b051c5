import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { brief, Cluster, stateWith } from "./_harness.ts";
import { behind, configOf, meta, offer } from "./_harness_snapshots.ts";
import { of, order, sent, Solo } from "./_harness_solo.ts";
import type { ClusterConfig, SnapshotMeta } from "../entry.ts";

describe("taking a snapshot over", () => {
  it("replaces log and configuration", () => {
    const solo = new Solo({ terms: [1, 1] });
    const effects = offer(solo, meta(10, 4, configOf(["a", "b", "d"], ["l"])));
    assertEquals(order(effects), ["role", "config", "persist", "restore", "send:appendReply"]);
    const [write] = of(effects, "persist");
    assertEquals([write!.resetLog, write!.snapshot!.index, write!.hardState!.commit], [
      true,
      10,
      10,
    ]);
    const { lastIndex, commitIndex, config } = solo.core.status;
    assertEquals([lastIndex, commitIndex, config.voters, config.learners], [
      10,
      10,
      ["a", "b", "d"],
      ["l"],
    ]);
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    assertEquals(sent(solo.append(5, [10, 4], [5]), "appendReply")[0]!.rejected, false);
    assertEquals(solo.core.status.lastIndex, 11);
  });

  it("an old one is answered with the commit index", () => {
    const solo = new Solo({ terms: [2, 2, 2], hard: { commit: 3 } });
    const effects = offer(solo, meta(3, 2));
    assertEquals(order(effects), ["role", "persist", "send:appendReply"]);
    assertEquals(sent(effects, "appendReply")[0]!.index, 3);
    assertEquals(solo.core.status.lastIndex, 4);
  });

  it("a snapshot older than the local log does not reset it", () => {
    const recovered = {
      hardState: { term: 5, votedFor: undefined, commit: 10 },
      snapshot: meta(10, 4),
      entries: [],
    };
    const solo = new Solo({ recovered });
    const effects = offer(solo, meta(5, 3));
    assertEquals(order(effects), ["role", "send:appendReply"]);
    assertEquals(sent(effects, "appendReply")[0]!.index, 10);
    assertEquals([solo.core.status.lastIndex, solo.core.status.commitIndex], [10, 10]);
  });

  it("what was written of the log that it replaces proves nothing of it", () => {
    const solo = new Solo();
    const [write] = of(solo.append(2, [1, 1], new Array<number>(12).fill(2)), "persist");
    offer(solo, meta(10, 4));
    solo.step({ type: "persisted", token: write!.token });
    assertEquals(solo.core.status.durableIndex, 1);
    solo.flush();
    assertEquals(solo.core.status.durableIndex, 10);
  });

  it("one that the log knows only moves the commit index", () => {
    const solo = new Solo({ terms: [2, 2, 2] });
    const effects = offer(solo, meta(3, 2));
    assertEquals(brief(of(effects, "apply")[0]!.entries), ["2/2", "3/2"]);
    assertEquals(of(effects, "restore"), []);
    assertEquals([solo.core.status.commitIndex, solo.core.status.lastIndex], [3, 4]);
    assertEquals(sent(effects, "appendReply")[0]!.index, 3);
  });

  it("only of a leader: one of an old term is told of the new", () => {
    const solo = new Solo({ hard: { term: 9 } });
    const [reply] = sent(offer(solo, meta(10, 4)), "appendReply");
    assertEquals([reply!.term, reply!.index], [9, 0]);
    assertEquals(solo.core.status.lastIndex, 1);
    const leading = new Solo();
    leading.lead();
    assertEquals(order(offer(leading, meta(10, 2), 2)), ["refused"]);
  });

  it("a malformed one is refused", () => {
    const table: SnapshotMeta[] = [
      meta(0, 1),
      meta(10, 6),
      meta(10, 0),
      { ...meta(10, 4), configIndex: 11 },
      { ...meta(10, 4), id: "../x" },
      meta(10, 4, { ...configOf(["a"]), learners: ["a"] }),
    ];
    for (const snapshot of table) {
      const solo = new Solo();
      assertEquals(order(offer(solo, snapshot)), ["refused"]);
      assertEquals(solo.core.status.term, 1);
    }
  });
});

describe("a snapshot whose configuration lacks the node", () => {
  // The policy, said in `receiveSnapshot`: it is taken over. The leader sends snapshots to members only, so what takes the node in follows.
  it("is taken over by one that joins", () => {
    const cluster = new Cluster({
      members: ["a"],
      blank: ["x"],
      options: { trailingEntries: 0 },
    });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.settle();
    cluster.snapshot("a");
    cluster.settle();
    cluster.step("a", {
      type: "changeConfig",
      proposal: 1,
      change: {
        type: "change",
        changes: [{ type: "addVoter", id: "x", address: "x:1" }],
        transition: "auto",
      },
    });
    cluster.advance(500);
    assertEquals(of(cluster.at("x").events, "restore")[0]!.meta.config.voters, ["a"]);
    assertEquals(cluster.at("x").core.status.config.voters, ["a", "x"]);
    assertEquals(cluster.texts("x"), ["x"]);
  });

  it("and by a member, which then cannot campaign", () => {
    const solo = new Solo();
    offer(solo, meta(10, 4, configOf(["b", "c"])));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    assertEquals(solo.core.deadline, Infinity);
  });
});

describe("a node learns what it is from a snapshot", () => {
  it("a voter that it is a learner", () => {
    const solo = new Solo();
    offer(solo, meta(10, 4, configOf(["b", "c"], ["a"])));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    solo.step({ type: "campaign" });
    assertEquals([solo.core.status.role, solo.core.deadline], ["follower", Infinity]);
  });

  it("a learner that it is a voter", () => {
    const base = stateWith(["b", "c"], []);
    const solo = new Solo({ members: ["a"], recovered: base });
    assertEquals(solo.core.deadline, Infinity);
    offer(solo, meta(10, 4, configOf(["a", "b", "c"])));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    assert(solo.core.deadline < Infinity);
  });

  it("and of a joint phase, which it may have to end", () => {
    const joint: ClusterConfig = {
      ...configOf(["a", "b"]),
      votersOutgoing: ["a", "c"],
      autoLeave: true,
      addresses: ["a", "b", "c"].map((id) => [id, `${id}:1`]),
    };
    const solo = new Solo({ options: { checkQuorum: false } });
    offer(solo, meta(10, 4, joint));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    solo.step({ type: "campaign" });
    for (const from of ["b", "c"]) {
      solo.receive({ type: "voteReply", from, term: 6, preVote: true, granted: true });
    }
    solo.flush();
    for (const from of ["b", "c"]) {
      solo.receive({ type: "voteReply", from, term: 6, preVote: false, granted: true });
    }
    assertEquals(solo.core.status.role, "leader");
    solo.flush();
    for (const from of ["b", "c"]) solo.acknowledge(from);
    assertEquals(solo.core.status.config.votersOutgoing, []);
    assertEquals(solo.core.status.config.voters, ["a", "b"]);
  });
});

describe("acknowledged when durable, promotable when restored", () => {
  it("in this order", () => {
    const solo = new Solo();
    assertEquals(order(offer(solo, meta(10, 4))).slice(-3), [
      "persist",
      "restore",
      "send:appendReply",
    ]);
    assertEquals(solo.core.deadline, Infinity);
    solo.flush();
    assertEquals(solo.core.deadline, Infinity);
    solo.step({ type: "restored", index: 10 });
    assert(solo.core.deadline < Infinity);
    assertEquals(solo.core.status.appliedIndex, 10);
  });
});

describe("nothing is applied while a snapshot is restored", () => {
  it("what follows waits; a second snapshot replaces the first", () => {
    const solo = new Solo();
    offer(solo, meta(10, 4));
    solo.append(5, [10, 4], [5], 11);
    assertEquals(of(solo.flush(), "apply"), []);
    offer(solo, meta(20, 5));
    solo.flush();
    assertEquals(of(solo.step({ type: "restored", index: 10 }), "apply"), []);
    assertEquals(solo.core.status.appliedIndex, 1);
    solo.append(5, [20, 5], [5], 21);
    solo.flush();
    const effects = solo.step({ type: "restored", index: 20 });
    assertEquals(brief(of(effects, "apply")[0]!.entries), ["21/5"]);
  });
});

describe("a state machine is replaced, not changed in place", () => {
  it("by one effect, after the write", () => {
    const effects = offer(new Solo(), meta(10, 4));
    assertEquals(order(effects).slice(2, 4), ["persist", "restore"]);
    assertEquals(of(effects, "restore").map((e) => e.meta.id), ["s-10"]);
    assertEquals(of(effects, "apply"), []);
  });

  it("and holds what a replay of all would", () => {
    const cluster = behind();
    cluster.heal();
    cluster.advance(500);
    assertEquals(of(cluster.at("c").events, "restore").length, 1);
    assertEquals(brief(cluster.at("c").applied), brief(cluster.at("b").applied));
  });
});
