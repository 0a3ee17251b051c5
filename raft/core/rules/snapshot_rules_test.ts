// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { brief, Cluster, stateWith } from "./_harness.ts";
import { configOf, meta, offer, withLaggingFollower } from "./_harness_snapshots.ts";
import { of, order, sent, Solo } from "./_harness_solo.ts";
import { encodeConfig } from "../group/config.ts";
import { RaftCore } from "../core.ts";
import type { SnapshotMeta } from "../entry.ts";
import { RecoveredStateError } from "../recovery.ts";

describe("a snapshot's configuration", () => {
  it("is the one at its index, not the latest", () => {
    const cluster = new Cluster({ members: ["a"], blank: ["x"] });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.drain();
    const { appliedIndex } = cluster.at("a").core.status;
    cluster.step("a", {
      type: "changeConfig",
      proposal: 1,
      change: {
        type: "change",
        changes: [{ type: "addLearner", id: "x", address: "x:1" }],
        transition: "auto",
      },
    });
    cluster.drain();
    const { core } = cluster.at("a");
    assertEquals(core.snapshotMeta(appliedIndex, "s").config.learners, []);
    const latest = core.snapshotMeta(appliedIndex + 1, "s");
    assertEquals([latest.config.learners, latest.configIndex], [["x"], appliedIndex + 1]);
    assertThrows(() => core.snapshotMeta(appliedIndex + 2, "s"), RangeError);
  });

  it("is restored when a later change is truncated", () => {
    const solo = new Solo();
    const { config } = solo.core.status;
    solo.append(2, [1, 1], [2], 2);
    solo.receive({
      type: "append",
      term: 2,
      prevIndex: 2,
      prevTerm: 2,
      commit: 2,
      entries: [{ index: 3, term: 2, kind: "config", data: encodeConfig(configOf(["a", "b"])) }],
    });
    solo.flush();
    solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(2, "s") });
    assertEquals(solo.core.status.config.voters, ["a", "b"]);
    solo.append(3, [2, 2], [3], 2);
    assertEquals([solo.core.status.config, solo.core.status.configIndex], [config, 1]);
  });

  it("is recovered on restart", () => {
    const cluster = new Cluster({ members: ["a"], options: { trailingEntries: 0 } });
    cluster.elect("a");
    cluster.step("a", {
      type: "changeConfig",
      proposal: 1,
      change: {
        type: "change",
        changes: [{ type: "addLearner", id: "x", address: "x:1" }],
        transition: "joint",
      },
    });
    cluster.drain();
    cluster.snapshot("a");
    cluster.drain();
    assertEquals(cluster.at("a").disk.entries, []);
    cluster.crash("a");
    cluster.restart("a");
    assertEquals(cluster.at("a").core.status.config.learners, ["x"]);
  });
});

describe("a leader sending a snapshot", () => {
  const start = () => {
    const cluster = withLaggingFollower();
    cluster.step("a", { type: "unreachable", node: "c" });
    // Drop c's acknowledgements, so the snapshot stays unacknowledged.
    cluster.filter = (m) => m.type !== "appendReply" || m.from !== "c";
    return cluster;
  };
  const progress = (cluster: Cluster) =>
    cluster.at("a").core.status.progress.find((p) => p.id === "c")!;

  it("pauses appends to that follower", () => {
    const solo = new Solo({ options: { trailingEntries: 0 } });
    solo.leadAndCommit();
    solo.propose("x");
    solo.flush();
    solo.acknowledge("b");
    solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(3, "s") });
    const effects = solo.receive({ type: "heartbeatReply", from: "c", term: 2, round: 0 });
    assertEquals(of(effects, "sendSnapshot").map((e) => [e.to, e.atLeast]), [["c", 3]]);
    assertEquals(sent(solo.propose("y"), "append").map((m) => m.to), ["b"]);
    const again = solo.receive({ type: "heartbeatReply", from: "c", term: 2, round: 0 });
    assertEquals([...of(again, "sendSnapshot"), ...sent(again, "append")], []);
    // The acknowledgement alone resumes replication.
    assertEquals(sent(solo.acknowledge("c", 3), "append").map((m) => brief(m.entries)), [["4/2"]]);
  });

  it("then probes after the snapshot, or after the match index on failure", () => {
    for (const [ok, next] of [[true, 4], [false, 1]] as const) {
      const solo = new Solo({ options: { trailingEntries: 0 } });
      solo.leadAndCommit();
      solo.propose("x");
      solo.flush();
      solo.acknowledge("b");
      solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(3, "s") });
      solo.receive({ type: "heartbeatReply", from: "c", term: 2, round: 0 });
      solo.step({ type: "snapshotSent", node: "c", ok });
      const [, c] = solo.core.status.progress;
      assertEquals([c!.state, c!.match, c!.next], ["probe", 0, next]);
    }
  });

  it("accepts an older snapshot that its log continues from", () => {
    const solo = new Solo({ options: { trailingEntries: 2 } });
    solo.leadAndCommit();
    solo.propose("x", "y", "z");
    solo.flush();
    solo.acknowledge("b");
    solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(5, "s") });
    assertEquals(solo.core.status.firstIndex, 4);
    solo.receive({ type: "heartbeatReply", from: "c", term: 2, round: 0 });
    assertEquals(solo.core.status.progress[1]!.state, "snapshot");
    const effects = solo.acknowledge("c", 3);
    assertEquals(solo.core.status.progress[1]!.state, "replicate");
    assertEquals(sent(effects, "append").map((m) => brief(m.entries)), [["4/2", "5/2"]]);
  });

  it("retries a failed transfer after a heartbeat", () => {
    const cluster = start();
    cluster.filter = (m) => m.type !== "snapshot";
    cluster.advance(350);
    const tries = of(cluster.at("a").events, "sendSnapshot").length;
    assert(tries >= 2 && tries <= 4, `${tries}`);
    cluster.heal();
    cluster.advance(300);
    assertEquals(progress(cluster).state, "replicate");
    assertEquals(cluster.appliedCommands("c"), cluster.appliedCommands("a"));
  });

  it("does not resend it when the acknowledgement is lost", () => {
    const cluster = start();
    cluster.advance(150);
    assertEquals(of(cluster.at("c").events, "restore").length, 1);
    assertEquals(progress(cluster).state, "probe");
    cluster.heal();
    cluster.advance(200);
    assertEquals(progress(cluster).state, "replicate");
    assertEquals(of(cluster.at("c").events, "restore").length, 1);
  });

  it("catches up a follower whose window is full", () => {
    const cluster = new Cluster({
      members: ["a", "b", "c"],
      options: { trailingEntries: 0, maxInflightMessages: 1 },
    });
    cluster.elect("a");
    cluster.filter = (m) => m.from !== "c" || m.type !== "appendReply";
    for (let i = 0; i < 5; i++) cluster.propose("a", `${i}`);
    cluster.drain();
    cluster.filter = (m) => m.to !== "c" || m.type !== "append";
    for (let i = 0; i < 5; i++) cluster.propose("a", `${i}`);
    cluster.drain();
    cluster.snapshot("a");
    cluster.heal();
    cluster.advance(500);
    assertEquals(cluster.appliedCommands("c"), cluster.appliedCommands("a"));
  });
});

describe("log compaction", () => {
  it("follows the write of the snapshot mark", () => {
    const solo = new Solo({ members: ["a"], options: { trailingEntries: 1 } });
    solo.lead();
    solo.flush();
    solo.propose("x", "y");
    solo.flush();
    const effects = solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(4, "s") });
    assertEquals(order(effects), ["persist", "compact"]);
    assertEquals(of(effects, "persist")[0]!.snapshot!.index, 4);
    assertEquals(of(effects, "compact")[0]!.through, 3);
    assertEquals(solo.core.status.firstIndex, 4);
  });

  it("keeps trailing entries for slow followers, limited by count and bytes", () => {
    const cluster = withLaggingFollower(100);
    cluster.heal();
    cluster.advance(300);
    assertEquals(of(cluster.at("c").events, "restore"), []);
    assertEquals(cluster.appliedCommands("c").length, 6);
    const solo = new Solo({ members: ["a"], options: { trailingBytes: 25 } });
    solo.lead();
    solo.flush();
    solo.propose(...Array.from({ length: 9 }, () => "0123456789"));
    solo.flush();
    solo.step({ type: "snapshotTaken", meta: solo.core.snapshotMeta(11, "s") });
    assertEquals(solo.core.status.firstIndex, 10);
  });

  it("throws for a snapshot of unapplied entries", () => {
    const solo = new Solo();
    assertThrows(
      () => solo.step({ type: "snapshotTaken", meta: meta(9, 1) }),
      RangeError,
      "applied",
    );
  });

  it("ignores a stale snapshot", () => {
    const solo = new Solo();
    offer(solo, meta(10, 4));
    solo.flush();
    solo.step({ type: "restored", index: 10 });
    assertEquals(order(solo.step({ type: "snapshotTaken", meta: meta(1, 1) })), []);
  });

  it("requires the recovered log to match its snapshot", () => {
    const start = (entries: number[], snapshot: SnapshotMeta) => {
      const base = stateWith(["a", "b"], entries, { term: 9 });
      const recovered = { ...base, snapshot };
      return new RaftCore({ id: "a", recovered, random: () => 0, now: 0 });
    };
    assertThrows(() => start([2, 2], meta(9, 2)), RecoveredStateError, "ends at 3");
    assertThrows(() => start([2, 2], meta(3, 4)), RecoveredStateError, "contradicts");
    assertEquals(start([2, 2], meta(3, 2)).status.appliedIndex, 3);
  });

  it("keeps trailing entries across a restart", () => {
    const cluster = withLaggingFollower(3);
    cluster.drain();
    cluster.crash("a");
    cluster.restart("a");
    const { firstIndex, snapshotIndex, lastIndex } = cluster.at("a").core.status;
    // The term before the first entry is not stored, so that entry becomes the offset.
    assertEquals([firstIndex, snapshotIndex, lastIndex], [7, 8, 8]);
  });
});
