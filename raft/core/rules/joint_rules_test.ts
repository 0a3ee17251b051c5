// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { change, reason, voters, withLeader } from "./_harness_changes.ts";
import { five } from "./_harness_logs.ts";
import { Cluster } from "./_harness.ts";
import { of, Solo } from "./_harness_solo.ts";
import { bootstrapState } from "../bootstrap.ts";
import { decodeConfig, encodeConfig } from "../group/config.ts";

describe("a new leader in a joint configuration", () => {
  it("leaves it only after committing in its term, even if a transfer times out", () => {
    const base = bootstrapState(["a", "b", "c"].map((id) => ({ id, address: `${id}:1` })));
    const { voters, ...config } = decodeConfig(base.entries[0]!.data);
    const data = encodeConfig({ ...config, voters, votersOutgoing: voters, autoLeave: true });
    const recovered = {
      ...base,
      hardState: { ...base.hardState, commit: 2 },
      entries: [...base.entries, { index: 2, term: 1, kind: "config" as const, data }],
    };
    const solo = new Solo({ recovered });
    solo.lead();
    solo.flush();
    solo.step({ type: "transferLeadership", to: "b" });
    for (let i = 0; i < 3; i++) {
      for (const from of ["b", "c"]) {
        solo.receive({ type: "heartbeatReply", from, term: 2, round: 0 });
      }
      solo.wait(400);
    }
    assertEquals([solo.core.status.role, solo.core.status.transferTo], ["leader", undefined]);
    assertEquals([solo.core.status.lastIndex, solo.core.status.configIndex], [3, 2]);
    solo.acknowledge("b");
    assertEquals([solo.core.status.configIndex, solo.core.status.config.votersOutgoing], [4, []]);
  });
});

describe("joint consensus", () => {
  it("needs both majorities to commit", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    change(solo, "+d +e -b -c", "explicit");
    solo.flush();
    for (const id of ["d", "e"]) solo.acknowledge(id);
    assertEquals(solo.core.status.isConfigCommitted, false);
    solo.acknowledge("b");
    assertEquals(solo.core.status.isConfigCommitted, true);
  });

  it("needs both majorities to elect a leader", () => {
    const cluster = withLeader(["a", "b", "c"], ["d", "e"]);
    change(cluster, "+d +e -a -b", "explicit");
    cluster.drain();
    cluster.crash("a");
    cluster.now = 1e5;
    cluster.partition(["c", "d", "e"], ["b"]);
    cluster.elect("d");
    assertEquals(cluster.leader, undefined, "c alone is not a majority of a, b, c");
    cluster.partition(["b", "c"], ["d", "e"]);
    cluster.now = 2e5;
    cluster.elect("b");
    assertEquals(cluster.leader, undefined, "c alone is not a majority of c, d, e");
    cluster.heal();
    cluster.now = 3e5;
    cluster.elect("d");
    assertEquals(cluster.leader!.id, "d");
  });

  for (const [half, missing] of [["incoming", ["d", "e"]], ["outgoing", ["b", "c"]]] as const) {
    const joint = () => {
      const cluster = withLeader(["a", "b", "c"], ["d", "e"]);
      change(cluster, "+d +e -b -c", "explicit");
      cluster.drain();
      cluster.partition(five.filter((id) => !missing.some((other) => other === id)), missing);
      cluster.at("a").events = [];
      return cluster;
    };

    it(`fails CheckQuorum without the ${half} majority`, () => {
      const cluster = joint();
      cluster.advance(1500);
      assertEquals(cluster.leaders, []);
    });

    it(`blocks reads without the ${half} majority`, () => {
      const cluster = joint();
      cluster.step("a", { type: "readIndex", read: 1 });
      cluster.drain();
      assertEquals(of(cluster.at("a").events, "readReady"), []);
      cluster.heal();
      cluster.advance(100);
      assertEquals(of(cluster.at("a").events, "readReady").length, 1);
    });
  }

  it("needs a heartbeat round for reads even with a sole incoming voter", () => {
    const cluster = withLeader(["a", "b", "c"]);
    change(cluster, "-b -c", "explicit");
    cluster.drain();
    cluster.partition(["a"], ["b", "c"]);
    cluster.at("a").events = [];
    cluster.step("a", { type: "readIndex", read: 1 });
    cluster.drain();
    assertEquals(of(cluster.at("a").events, "readReady"), []);
  });

  it("needs both majorities for a lease", () => {
    const cluster = new Cluster({
      members: ["a", "b", "c"],
      blank: ["d", "e"],
      options: { leaseReads: true },
    });
    cluster.advance(1000);
    cluster.elect("a");
    change(cluster, "+d +e -b -c", "explicit");
    cluster.drain();
    const lease = (isolated: readonly string[]) => {
      cluster.partition(five.filter((id) => !isolated.includes(id)), isolated);
      cluster.advance(950);
      cluster.at("a").events = [];
      cluster.step("a", { type: "readIndex", read: 1 });
      const served = of(cluster.at("a").events, "readReady").length;
      cluster.heal();
      cluster.advance(200);
      return served;
    };
    assertEquals([lease([]), lease(["d", "e"]), lease(["b", "c"])], [1, 0, 0]);
  });
});

describe("leaving a joint configuration", () => {
  it("happens automatically after its commit, with one entry", () => {
    const cluster = withLeader(["a", "b", "c"], ["d", "e"]);
    change(cluster, "+d +e");
    cluster.drain();
    for (const id of ["a", "b", "c", "d", "e"]) assertEquals(voters(cluster, id), "a b c d e");
    const kinds = cluster.at("a").written.entries.map((entry) => entry.kind);
    assertEquals(kinds, ["config", "noop", "config", "config"]);
    cluster.advance(1000);
    assertEquals(cluster.at("a").written.entries.length, 4);
  });

  it("is completed by a later leader", () => {
    const cluster = withLeader(["a", "b", "c"], ["d", "e"]);
    // All members receive the joint entry, but the leader crashes before they learn of a commit.
    cluster.filter = (m) => m.type !== "appendReply";
    change(cluster, "+d +e", "joint");
    cluster.drain();
    cluster.crash("a");
    cluster.heal();
    cluster.advance(5000);
    assertEquals(cluster.leader!.core.status.config.votersOutgoing, []);
    assertEquals(voters(cluster, cluster.leader!.id), "a b c d e");
  });

  it("waits for the joint entry to commit", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    change(solo, "+d +e", "joint");
    solo.flush();
    solo.acknowledge("b");
    solo.wait(100);
    assertEquals([solo.core.status.configIndex, solo.core.status.isConfigCommitted], [3, false]);
    solo.acknowledge("d");
    assertEquals(solo.core.status.configIndex, 4);
  });

  it("waits for a leadership transfer to end", () => {
    const cluster = withLeader(["a", "b", "c"], ["d"]);
    cluster.partition(["a", "b", "c"], ["d"]);
    change(cluster, "+d", "joint");
    cluster.step("a", { type: "transferLeadership", to: "d" });
    cluster.drain();
    assert(cluster.at("a").core.status.isConfigCommitted);
    assertEquals(cluster.at("a").core.status.config.votersOutgoing.length, 3);
    cluster.advance(1100);
    assertEquals(cluster.at("a").core.status.config.votersOutgoing.length, 0);
  });

  it("ignores the proposal quota", () => {
    const solo = new Solo({ members: ["a"], options: { maxUncommittedBytes: 1 } });
    solo.lead();
    solo.flush();
    solo.propose("0123456789");
    assertEquals(reason(change(solo, "~l", "joint")), undefined);
    solo.flush();
    solo.flush();
    assertEquals(solo.core.status.config.votersOutgoing, []);
    assertEquals(solo.core.status.config.learners, ["l"]);
  });

  it("requires leaveJoint after an explicit transition", () => {
    const cluster = withLeader(["a", "b", "c"], ["d"]);
    change(cluster, "+d", "explicit");
    cluster.advance(3000);
    assertEquals(cluster.leader!.core.status.config.votersOutgoing.length, 3);
    change(cluster, "leave");
    cluster.drain();
    assertEquals(cluster.leader!.core.status.config.votersOutgoing, []);
  });
});

describe("a voter demoted while joint", () => {
  it("keeps its progress through demotion and promotion", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.acknowledge("c");
    change(solo, "~c +d", "explicit");
    const match = (id: string) => solo.core.status.progress.find((p) => p.id === id)!.match;
    assertEquals([match("c"), solo.core.status.config.learnersNext], [2, ["c"]]);
    solo.flush();
    for (const id of ["b", "c", "d"]) solo.acknowledge(id);
    change(solo, "leave");
    assertEquals([match("c"), solo.core.status.config.learners], [3, ["c"]]);
    solo.flush();
    for (const id of ["b", "d"]) solo.acknowledge(id);
    change(solo, "+c");
    assertEquals([match("c"), solo.core.status.config.learners], [3, []]);
  });
});
