// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { brief, Cluster, stateWith } from "./_harness.ts";
import { configOf, meta, offer, withLaggingFollower } from "./_harness_snapshots.ts";
import { of, order, sent, Solo } from "./_harness_solo.ts";
import type { ClusterConfig, SnapshotMeta } from "../entry.ts";

describe("installing a snapshot", () => {
  it("replaces the log and configuration", () => {
    const solo = new Solo({ terms: [1, 1] });
    const effects = offer(solo, meta(10, 4, configOf(["a", "b", "d"], ["l"])));
    assertEquals(order(effects), ["role", "config", "persist", "restore", "send:appendReply"]);
    const [write] = of(effects, "persist");
    assertEquals(
      [write!.resetLog, write!.snapshot!.index, write!.hardState!.commit],
      [true, 10, 10],
    );
    const { lastIndex, commitIndex, config } = solo.core.status;
    assertEquals(
      [lastIndex, commitIndex, config.voters, config.learners],
      [10, 10, ["a", "b", "d"], ["l"]],
    );
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    assertEquals(sent(solo.append(5, [10, 4], [5]), "appendReply")[0]!.rejected, false);
    assertEquals(solo.core.status.lastIndex, 11);
  });

  it("responds with the commit index if it is stale", () => {
    const solo = new Solo({ terms: [2, 2, 2], hard: { commit: 3 } });
    const effects = offer(solo, meta(3, 2));
    assertEquals(order(effects), ["role", "persist", "send:appendReply"]);
    assertEquals(sent(effects, "appendReply")[0]!.index, 3);
    assertEquals(solo.core.status.lastIndex, 4);
  });

  it("does not reset a log that has a newer one", () => {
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

  it("ignores in-flight writes of the replaced log", () => {
    const solo = new Solo();
    const [write] = of(solo.append(2, [1, 1], new Array<number>(12).fill(2)), "persist");
    offer(solo, meta(10, 4));
    solo.step({ type: "persisted", token: write!.token });
    assertEquals(solo.core.status.durableIndex, 1);
    solo.flush();
    assertEquals(solo.core.status.durableIndex, 10);
  });

  it("only advances the commit index if the log has its last entry", () => {
    const solo = new Solo({ terms: [2, 2, 2] });
    const effects = offer(solo, meta(3, 2));
    assertEquals(brief(of(effects, "apply")[0]!.entries), ["2/2", "3/2"]);
    assertEquals(of(effects, "restore"), []);
    assertEquals([solo.core.status.commitIndex, solo.core.status.lastIndex], [3, 4]);
    assertEquals(sent(effects, "appendReply")[0]!.index, 3);
  });

  it("is rejected unless the sender is the current leader", () => {
    const solo = new Solo({ hard: { term: 9 } });
    const [reply] = sent(offer(solo, meta(10, 4)), "appendReply");
    assertEquals([reply!.term, reply!.index], [9, 0]);
    assertEquals(solo.core.status.lastIndex, 1);
    const leading = new Solo();
    leading.lead();
    assertEquals(order(offer(leading, meta(10, 2), 2)), ["refused"]);
  });

  it("is rejected for malformed metadata", () => {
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
  // See `receiveSnapshot`: leaders send snapshots only to members, so a later entry adds the node.
  it("is installed by a joining node", () => {
    const cluster = new Cluster({
      members: ["a"],
      blank: ["x"],
      options: { trailingEntries: 0 },
    });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.drain();
    cluster.snapshot("a");
    cluster.drain();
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
    assertEquals(cluster.appliedCommands("x"), ["x"]);
  });

  it("is installed by a member, which then cannot campaign", () => {
    const solo = new Solo();
    offer(solo, meta(10, 4, configOf(["b", "c"])));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    assertEquals(solo.core.deadline, Infinity);
  });
});

describe("a snapshot's configuration", () => {
  it("can demote the receiver", () => {
    const solo = new Solo();
    offer(solo, meta(10, 4, configOf(["b", "c"], ["a"])));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    solo.step({ type: "campaign" });
    assertEquals([solo.core.status.role, solo.core.deadline], ["follower", Infinity]);
  });

  it("can promote the receiver", () => {
    const base = stateWith(["b", "c"], []);
    const solo = new Solo({ members: ["a"], recovered: base });
    assertEquals(solo.core.deadline, Infinity);
    offer(solo, meta(10, 4, configOf(["a", "b", "c"])));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    assert(solo.core.deadline < Infinity);
  });

  it("can be joint, and is left once the receiver leads", () => {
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

describe("a snapshot's receiver", () => {
  it("acknowledges after the write, and can campaign after the restore", () => {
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

describe("a restore in progress", () => {
  it("holds back later entries, and is superseded by a newer snapshot", () => {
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

describe("restoring the state machine", () => {
  it("takes one effect, after the write", () => {
    const effects = offer(new Solo(), meta(10, 4));
    assertEquals(order(effects).slice(2, 4), ["persist", "restore"]);
    assertEquals(of(effects, "restore").map((e) => e.meta.id), ["s-10"]);
    assertEquals(of(effects, "apply"), []);
  });

  it("yields the same state as replaying the log", () => {
    const cluster = withLaggingFollower();
    cluster.heal();
    cluster.advance(500);
    assertEquals(of(cluster.at("c").events, "restore").length, 1);
    assertEquals(brief(cluster.at("c").applied), brief(cluster.at("b").applied));
  });
});
