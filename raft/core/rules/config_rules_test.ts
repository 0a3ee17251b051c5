// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { change, reason, voters, withLeader } from "./_harness_changes.ts";
import { Cluster } from "./_harness.ts";
import { of, sent, Solo } from "./_harness_solo.ts";
import { blankState, bootstrapFromSnapshot, bootstrapState } from "../bootstrap.ts";
import { decodeConfig, emptyConfig, encodeConfig } from "../group/config.ts";
import { changedConfig } from "../group/config_change.ts";

describe("configurations", () => {
  it("take effect on append, before they commit", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    const effects = change(solo, "+d");
    assertEquals(of(effects, "config")[0]!.committed, false);
    assertEquals(solo.core.status.config.voters, ["a", "b", "c", "d"]);
    assert(sent(effects, "append").some((m) => m.to === "d"));
    solo.flush();
    solo.acknowledge("b");
    assertEquals(solo.core.status.isConfigCommitted, false, "three of four are needed");
    assertEquals(of(solo.acknowledge("c"), "config")[0]!.committed, true);
  });

  it("are rolled back by truncation", () => {
    const solo = new Solo();
    const { config } = solo.core.status;
    const data = encodeConfig({
      ...config,
      voters: ["a", "b"],
      addresses: config.addresses.slice(0, 2),
    });
    solo.receive({
      type: "append",
      term: 2,
      prevIndex: 1,
      prevTerm: 1,
      commit: 1,
      entries: [{ index: 2, term: 2, kind: "config", data }],
    });
    assertEquals(solo.core.status.config.voters, ["a", "b"]);
    solo.flush();
    const effects = solo.receive({
      type: "append",
      from: "c",
      term: 3,
      prevIndex: 1,
      prevTerm: 1,
      commit: 1,
      entries: [{ index: 2, term: 3, kind: "noop", data: new Uint8Array(0) }],
    });
    const [reported] = of(effects, "config");
    assertEquals(
      [reported!.config.voters, reported!.index, reported!.committed],
      [["a", "b", "c"], 1, true],
    );
  });

  it("are recovered from the log on restart", () => {
    const cluster = withLeader(["a", "b", "c"], ["d"]);
    change(cluster, "+d");
    cluster.drain();
    cluster.crash("b");
    cluster.restart("b");
    assertEquals(voters(cluster, "b"), "a b c d");
  });
});

describe("a configuration change", () => {
  it("is rejected while another is uncommitted", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    change(solo, "+d");
    assertEquals(reason(change(solo, "+e")), "configPending");
    solo.flush();
    solo.acknowledge("b");
    solo.acknowledge("c");
    assertEquals(reason(change(solo, "+e")), undefined);
  });

  it("is rejected unless expectedConfigIndex matches", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    assertEquals(reason(change(solo, "+d", "auto", 9)), "configChanged");
    assertEquals(reason(change(solo, "+d", "auto", 1)), undefined);
    solo.flush();
    for (const from of ["b", "c"]) solo.acknowledge(from);
    assertEquals(reason(change(solo, "+e", "auto", 1)), "configChanged");
    assertEquals(reason(change(solo, "+e", "auto", 3)), undefined);
  });

  it("is idempotent", () => {
    const cluster = withLeader(["a", "b", "c"], ["d"]);
    for (let i = 0; i < 3; i++) {
      assertEquals(reason(change(cluster, "+d")), undefined);
      cluster.drain();
    }
    assertEquals(voters(cluster, "d"), "a b c d");
  });
});

describe("a new leader", () => {
  it("rejects changes until it commits in its term, so that quorums overlap", () => {
    const solo = new Solo();
    solo.lead();
    assertEquals(reason(change(solo, "+d")), "configPending");
    solo.flush();
    solo.acknowledge("b");
    assertEquals(reason(change(solo, "+d")), undefined);
    assertEquals(reason(change(new Solo(), "+d")), "notLeader");
  });
});

describe("a change of several voters", () => {
  it("uses joint consensus", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    change(solo, "+d +e");
    const { config } = solo.core.status;
    assertEquals([config.votersOutgoing.join(""), config.autoLeave], ["abc", true]);
  });
});

describe("change validation", () => {
  it("rejects invalid joint transitions and the loss of the last voter", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    assertEquals(reason(change(solo, "leave")), "configIllegal");
    change(solo, "+d", "explicit");
    solo.flush();
    solo.acknowledge("b");
    solo.acknowledge("c");
    assertEquals(reason(change(solo, "+e")), "configIllegal");
    assertEquals(reason(change(solo, "leave")), undefined);
    const lone = new Solo({ members: ["a"] });
    lone.lead();
    lone.flush();
    assertEquals(reason(change(lone, "-a")), "configIllegal");
    assertEquals(reason(change(lone, "~a")), "configIllegal");
  });

  it("rejects a new member without a usable address", () => {
    const { config } = new Solo({ members: ["a"] }).core.status;
    for (const type of ["addVoter", "addLearner"] as const) {
      const result = changedConfig(config, {
        type: "change",
        changes: [{ type, id: "b", address: "" }],
        transition: "auto",
      });
      assertEquals(result, { ok: false, detail: "b has no address" });
    }
  });
});

describe("reconfiguration", () => {
  it("commits pending entries when the quorum shrinks", () => {
    const solo = new Solo({ members: ["a", "b", "c", "d"] });
    solo.leadAndCommit();
    solo.acknowledge("c");
    solo.propose("x");
    solo.flush();
    solo.acknowledge("b");
    assertEquals(solo.core.status.commitIndex, 2);
    change(solo, "-d");
    assertEquals(solo.core.status.commitIndex, 3, "two of three");
  });

  it("lets the leader of two remove its dead peer", () => {
    const cluster = withLeader(["a", "b"]);
    cluster.crash("b");
    change(cluster, "-b");
    cluster.drain();
    cluster.propose("a", "x");
    cluster.drain();
    assertEquals(cluster.appliedCommands("a"), ["x"]);
  });

  it("probes a new member immediately and counts it as recently active", () => {
    const solo = new Solo({ members: ["a"] });
    solo.lead();
    solo.flush();
    solo.now = 50_000;
    const effects = change(solo, "+b");
    assertEquals(sent(effects, "append").map((m) => m.to), ["b"]);
    solo.wait(999);
    assertEquals(solo.core.status.role, "leader");
    solo.wait(2);
    assertEquals(solo.core.status.role, "follower");
  });

  it("is rejected during a transfer, so the target cannot be removed", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.step({ type: "transferLeadership", to: "c" });
    assertEquals(reason(change(solo, "-c")), "transferring");
  });
});

describe("a follower's write", () => {
  it("persists term, commit index and entries atomically", () => {
    const effects = new Solo().append(2, [1, 1], [2, 2], 3);
    assertEquals(of(effects, "persist").length, 1);
    const [write] = of(effects, "persist");
    assertEquals(
      [write!.hardState!.term, write!.hardState!.commit, write!.entries.length],
      [2, 3, 2],
    );
  });
});

describe("removal", () => {
  it("of the leader commits without its vote, after which it steps down", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.acknowledge("c");
    change(solo, "-a");
    solo.flush();
    solo.acknowledge("b");
    assertEquals([solo.core.status.role, solo.core.status.isConfigCommitted], ["leader", false]);
    const effects = solo.acknowledge("c");
    assertEquals([solo.core.status.role, solo.core.status.isConfigCommitted], ["follower", true]);
    assertEquals(sent(effects, "append").map((m) => [m.to, m.commit]), [["b", 3], ["c", 3]]);
    solo.acknowledge("b");
    assertEquals(reason(solo.propose("x")), "notLeader");
    solo.step({ type: "campaign" });
    assertEquals([solo.core.status.role, solo.core.deadline], ["follower", Infinity]);
  });

  it("of the leader lets it lead until the removal commits and is announced", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.acknowledge("c");
    solo.propose("x");
    change(solo, "-a");
    solo.propose("y");
    solo.flush();
    for (const from of ["b", "c"]) solo.acknowledge(from, 3);
    assertEquals([solo.core.status.role, solo.core.status.commitIndex], ["leader", 3]);
    solo.acknowledge("b", 4);
    const effects = solo.acknowledge("c", 4);
    assertEquals([solo.core.status.role, solo.core.status.commitIndex], ["follower", 4]);
    assertEquals(sent(effects, "append").map((m) => [m.to, m.commit]), [["b", 4], ["c", 4]]);
  });

  it("of the leader is followed by an election", () => {
    const cluster = withLeader(["a", "b", "c"]);
    change(cluster, "-a");
    cluster.advance(5000);
    assert(["b", "c"].includes(cluster.leader!.id));
    assertEquals(voters(cluster, "a"), "b c", "a has its removal");
  });

  it("of the leader's vote makes it step down and continue as a learner", () => {
    const cluster = withLeader(["a", "b", "c"]);
    change(cluster, "~a");
    cluster.advance(5000);
    cluster.propose(cluster.leader!.id, "x");
    cluster.advance(500);
    assert(cluster.leader!.id !== "a");
    assertEquals(cluster.appliedCommands("a"), ["x"]);
  });

  it("of the leader can add its replacement in the same change", () => {
    const cluster = withLeader(["a", "b", "c"], ["d"]);
    change(cluster, "+d -a");
    cluster.advance(5000);
    assertEquals(voters(cluster, "d"), "b c d");
    assert(cluster.leader!.id !== "a");
  });

  it("of a follower is replicated to it, so that it stops campaigning", () => {
    const cluster = withLeader(["a", "b", "c"]);
    change(cluster, "-c");
    cluster.drain();
    const { config, isConfigCommitted } = cluster.at("c").core.status;
    assertEquals([config.voters, isConfigCommitted], [["a", "b"], true]);
    assertEquals(cluster.at("c").core.deadline, Infinity);
    cluster.advance(200);
    assertEquals(cluster.at("a").core.status.progress.map((p) => p.id), ["b"]);
  });

  it("of an unreachable follower ends its tracking after a deadline", () => {
    const cluster = withLeader(["a", "b", "c"]);
    cluster.crash("c");
    change(cluster, "-c");
    cluster.advance(9000);
    assertEquals(cluster.at("a").core.status.progress.map((p) => p.id), ["b", "c"]);
    cluster.advance(2000);
    assertEquals(cluster.at("a").core.status.progress.map((p) => p.id), ["b"]);
  });
});

describe("a learner", () => {
  it("does not campaign while a change of the voters is uncommitted", () => {
    const cluster = withLeader(["a", "b", "c"], ["l"]);
    change(cluster, "~l");
    cluster.drain();
    cluster.partition(["a", "l"], ["b", "c"]);
    change(cluster, "-c");
    cluster.drain();
    const { core } = cluster.at("l");
    assertEquals(core.status.isConfigCommitted, false);
    assertEquals(of(cluster.step("l", { type: "campaign" }), "send"), []);
  });
});

describe("a promoted learner", () => {
  it("can become leader", () => {
    const cluster = withLeader(["a", "b"], ["l"]);
    change(cluster, "~l");
    cluster.drain();
    cluster.propose("a", "x");
    cluster.drain();
    assertEquals(cluster.appliedCommands("l"), ["x"]);
    change(cluster, "+l");
    cluster.drain();
    cluster.step("a", { type: "transferLeadership", to: "l" });
    cluster.drain();
    assertEquals(cluster.leader!.id, "l");
  });

  it("grants a valid vote before it learns of its promotion", () => {
    const cluster = withLeader(["a", "b"], ["l"]);
    change(cluster, "~l");
    cluster.drain();
    // The promotion is committed by a and b; l never sees it. Then a dies.
    cluster.filter = (m) => m.to !== "l";
    change(cluster, "+l");
    cluster.drain();
    assert(cluster.at("a").core.status.isConfigCommitted);
    assertEquals(cluster.at("l").core.status.config.learners, ["l"]);
    cluster.crash("a");
    cluster.heal();
    cluster.advance(5000);
    assertEquals(cluster.leader!.id, "b");
  });
});

describe("a member with an empty disk", () => {
  it("does not commit the entries that it lost", () => {
    const cluster = withLeader(["a", "b", "c"]);
    cluster.propose("a", "x");
    cluster.drain();
    cluster.crash("c");
    cluster.add("c", blankState());
    // The leader's commit index relies on old acknowledgements, so c rejects its heartbeats.
    cluster.at("c").events = [];
    cluster.advance(200);
    assert(of(cluster.at("c").events, "refused").length > 0);
    assertEquals(cluster.appliedCommands("c"), []);
  });

  it("starts with new progress when re-added", () => {
    const cluster = withLeader(["a", "b", "c"]);
    cluster.propose("a", "x");
    cluster.drain();
    cluster.crash("c");
    change(cluster, "-c");
    cluster.drain();
    assertEquals(
      cluster.at("a").core.status.progress.map((p) => p.id),
      ["b", "c"],
      "c is departing",
    );
    cluster.add("c", blankState());
    change(cluster, "~c");
    assertEquals(cluster.at("a").core.status.progress[1]!.match, 0);
    cluster.drain();
    cluster.advance(200);
    assertEquals(cluster.appliedCommands("c"), ["x"]);
  });
});

describe("bootstrap", () => {
  const members = [{ id: "b", address: "b:1" }, { id: "a", address: "a:1" }];

  it("gives all initial members the same bytes, regardless of order", () => {
    const state = bootstrapState(members);
    assertEquals(state, bootstrapState([...members].reverse()));
    const [entry] = state.entries;
    assertEquals([entry!.index, entry!.term, entry!.kind], [1, 1, "config"]);
    assertEquals(decodeConfig(entry!.data).voters, ["a", "b"]);
    assertEquals(state.hardState, { term: 1, votedFor: undefined, commit: 1 });
  });

  it("can start from a snapshot", () => {
    const snapshot = { index: 100, term: 7, id: "import" };
    const state = bootstrapFromSnapshot(members, snapshot);
    const cluster = new Cluster({ members: [] });
    for (const { id } of members) {
      const member = cluster.add(id, state);
      member.disk.store.set("import", { meta: state.snapshot!, state: [] });
    }
    cluster.elect("a");
    assertEquals(cluster.leader!.core.status.commitIndex, 101);
    assertEquals(cluster.leader!.core.status.term, 8);
  });

  it("rejects duplicate IDs and a group without voters", () => {
    assertThrows(() => bootstrapState([...members, members[0]!]), TypeError);
    assertThrows(() => bootstrapState([]), TypeError);
    assertThrows(() => bootstrapState([{ id: "a", address: "a", voter: false }]), TypeError);
  });

  it("leaves a blank node idle until it is added", () => {
    const cluster = new Cluster({ members: ["a"], blank: ["x"] });
    cluster.advance(20_000);
    assertEquals(cluster.at("x").core.status.term, 0);
    assertEquals(cluster.at("x").core.status.config, emptyConfig);
    change(cluster, "+x");
    cluster.drain();
    assertEquals(voters(cluster, "x"), "a x");
  });
});
