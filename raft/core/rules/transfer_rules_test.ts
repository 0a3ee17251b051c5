// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./_harness.ts";
import { of, order, sent, Solo } from "./_harness_solo.ts";
import type { Message } from "../message.ts";

describe("transfers", () => {
  const begin = () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.at("a").events = [];
    return cluster;
  };
  const ended = (cluster: Cluster, id = "a") =>
    of(cluster.at(id).events, "transferEnded").map((e) => `${e.ok} ${e.reason}`.trim());

  it("go to the most up-to-date recently active voter", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.now = 900;
    solo.receive({ type: "heartbeatReply", from: "c", term: 2, round: 0 });
    solo.now = 1100;
    solo.step({ type: "transferLeadership" });
    assertEquals(sent(solo.effects, "timeoutNow"), [], "b is caught up but inactive");
    assertEquals(sent(solo.acknowledge("c"), "timeoutNow").map((m) => m.to), ["c"]);
  });

  it("to an up-to-date voter succeed immediately, bypassing leases", () => {
    const cluster = begin();
    cluster.step("a", { type: "transferLeadership", to: "b" });
    cluster.drain();
    assertEquals([cluster.leader!.id, cluster.leader!.core.status.term], ["b", 3]);
    assertEquals(ended(cluster), ["true"]);
  });

  it("default to the most up-to-date voter", () => {
    const cluster = begin();
    cluster.filter = (m) => m.to !== "b";
    cluster.propose("a", "x");
    cluster.drain();
    cluster.heal();
    cluster.step("a", { type: "transferLeadership" });
    cluster.drain();
    assertEquals(cluster.leader!.id, "c");
  });

  it("wait for a lagging target to catch up", () => {
    const cluster = begin();
    cluster.filter = (m) => m.to !== "b";
    cluster.propose("a", "x");
    cluster.drain();
    cluster.heal();
    const timeoutNowSent = () => cluster.network.some((m) => m.type === "timeoutNow");
    cluster.step("a", { type: "transferLeadership", to: "b" });
    assertEquals(timeoutNowSent(), false);
    cluster.drain();
    assertEquals(cluster.leader!.id, "b");
    assertEquals(cluster.appliedCommands("b"), ["x"]);
  });

  it("succeed when the target needs a snapshot", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"], options: { trailingEntries: 0 } });
    cluster.elect("a");
    cluster.partition(["a", "b"], ["c"]);
    for (let i = 0; i < 5; i++) cluster.propose("a", `${i}`);
    cluster.drain();
    cluster.snapshot("a");
    cluster.advance(200);
    cluster.heal();
    cluster.step("a", { type: "transferLeadership", to: "c" });
    cluster.advance(500);
    assertEquals(cluster.leader!.id, "c");
  });

  it("to the leader are no-ops, and fail for non-voters or on a follower", () => {
    const cluster = begin();
    cluster.step("a", { type: "transferLeadership", to: "a" });
    cluster.step("a", { type: "transferLeadership", to: "z" });
    cluster.step("a", {
      type: "changeConfig",
      proposal: 1,
      change: {
        type: "change",
        changes: [{ type: "addLearner", id: "l", address: "l" }],
        transition: "auto",
      },
    });
    cluster.step("a", { type: "transferLeadership", to: "l" });
    cluster.step("b", { type: "transferLeadership", to: "a" });
    assertEquals(ended(cluster), ["true", "false noTarget", "false noTarget"]);
    assertEquals(ended(cluster, "b"), ["false notLeader"]);
    assertEquals(cluster.at("a").core.status.transferTo, undefined);
  });

  it("block proposals, and abort after an election timeout", () => {
    const cluster = begin();
    cluster.filter = (m) => m.to !== "b";
    cluster.step("a", { type: "transferLeadership", to: "b" });
    assertEquals(cluster.at("a").core.status.transferTo, "b");
    const [rejected] = of(
      cluster.step("a", { type: "propose", proposal: 9, commands: [] }),
      "rejected",
    );
    assertEquals(rejected!.reason, "transferring");
    cluster.advance(999);
    assertEquals(ended(cluster), []);
    cluster.advance(2);
    assertEquals(ended(cluster), ["false timeout"]);
    cluster.propose("a", "x");
    cluster.drain();
    assertEquals(cluster.appliedCommands("a"), ["x"]);
  });

  it("time out independently of heartbeats", () => {
    const solo = new Solo({ options: { heartbeatMs: 999, checkQuorum: false } });
    solo.lead();
    solo.now = 10;
    solo.step({ type: "transferLeadership", to: "b" });
    solo.wait(989);
    assertEquals(solo.core.deadline, 1010);
    solo.wait(11);
    assertEquals(of(solo.effects, "transferEnded").map((e) => e.reason), ["timeout"]);
  });

  it("are not extended by a repeated request, and are replaced by a new target", () => {
    const cluster = begin();
    cluster.filter = (m) => m.to !== "b";
    cluster.step("a", { type: "transferLeadership", to: "b" });
    cluster.advance(600);
    cluster.step("a", { type: "transferLeadership", to: "b" });
    assertEquals(ended(cluster), []);
    cluster.step("a", { type: "transferLeadership", to: "c" });
    assertEquals(ended(cluster), ["false replaced"]);
    cluster.drain();
    assertEquals(cluster.leader!.id, "c");
    assertEquals(ended(cluster), ["false replaced", "true"]);
  });

  it("end when the leader steps down before sending TimeoutNow", () => {
    const cluster = begin();
    cluster.filter = (m) => m.to !== "b";
    cluster.propose("a", "x");
    cluster.step("a", { type: "transferLeadership", to: "b" });
    const message: Message = {
      type: "appendReply",
      from: "c",
      to: "a",
      term: 9,
      rejected: false,
      index: 0,
      hintIndex: 0,
      hintTerm: 0,
    };
    cluster.step("a", { type: "message", message });
    assertEquals(ended(cluster), ["false steppedDown"]);
  });

  it("can return leadership to the previous leader", () => {
    const cluster = begin();
    cluster.step("a", { type: "transferLeadership", to: "b" });
    cluster.drain();
    cluster.step("b", { type: "transferLeadership", to: "a" });
    cluster.drain();
    assertEquals(cluster.leader!.id, "a");
  });

  it("accept TimeoutNow only from the current leader", () => {
    const solo = new Solo();
    solo.append(5, [1, 1], []);
    assertEquals(of(solo.receive({ type: "timeoutNow", from: "c", term: 5 }), "refused").length, 1);
    assertEquals(order(solo.receive({ type: "timeoutNow", term: 4 })), []);
    assertEquals(solo.core.status.role, "follower");
    const effects = solo.receive({ type: "timeoutNow", term: 5 });
    assertEquals([solo.core.status.role, solo.core.status.term], ["candidate", 6]);
    assert(sent(effects, "vote").every((m) => m.transfer && !m.preVote));
  });
});
