// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { five, termsOf, withLogs } from "./_harness_logs.ts";
import { brief, Cluster, stateWith } from "./_harness.ts";
import { entriesAfter, of, order, sent, Solo } from "./_harness_solo.ts";
import { RaftCore } from "../core.ts";
import { RecoveredStateError } from "../recovery.ts";

describe("entries of earlier terms (Figure 8)", () => {
  it("commit only with an entry of the current term", () => {
    const solo = new Solo({ terms: [2, 2], hard: { term: 4 } });
    solo.lead();
    solo.flush();
    solo.acknowledge("b", 3);
    assertEquals(solo.core.status.commitIndex, 1);
    solo.acknowledge("b", 4);
    assertEquals(solo.core.status.commitIndex, 4);
  });

  it("can be overwritten even when on a majority", () => {
    // Figure 8 (b) to (d): a replicated its term 2 entry, but e has a term 3 entry, so it can still
    // win and overwrite it.
    const cluster = withLogs({ a: [2], b: [2], c: [2], d: [], e: [3] });
    cluster.partition(["d", "e"], ["a", "b", "c"]);
    cluster.elect("a");
    assertEquals(cluster.leader!.id, "a");
    const { commitIndex } = cluster.leader!.core.status;
    assertEquals(commitIndex, 3, "the no-op commits the old entry");
    const other = withLogs({ a: [2], b: [2], c: [2], d: [], e: [3] });
    other.elect("e");
    assertEquals(other.leader!.id, "e");
    for (const id of five) assertEquals(termsOf(other, id), [1, 3, 4], id);
  });
});

describe("the commit quorum", () => {
  it("includes the leader once its write is durable", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.propose("x");
    solo.flush();
    assertEquals(solo.core.status.commitIndex, 2);
    solo.acknowledge("b", 3);
    assertEquals(solo.core.status.commitIndex, 3);
  });

  it("includes the leader only through its durable index", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    const [first] = of(solo.propose("x"), "persist");
    solo.propose("y");
    solo.acknowledge("b", 4);
    solo.step({ type: "persisted", token: first!.token });
    assertEquals(solo.core.status.commitIndex, 3);
    solo.flush();
    assertEquals(solo.core.status.commitIndex, 4);
  });

  it("can consist of followers alone", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    const [write] = of(solo.propose("x"), "persist");
    solo.acknowledge("b", 3);
    assertEquals(solo.core.status.commitIndex, 2);
    const effects = solo.acknowledge("c", 3);
    assertEquals(solo.core.status.commitIndex, 3);
    assertEquals(of(effects, "apply"), []);
    const then = solo.step({ type: "persisted", token: write!.token });
    assertEquals(brief(of(then, "apply")[0]!.entries), ["3/2"]);
  });

  it("is a majority for each group size", () => {
    const table: [members: number, acknowledged: number, committed: boolean][] = [
      [1, 0, true],
      [3, 0, false],
      [3, 1, true],
      [5, 1, false],
      [5, 2, true],
      [4, 1, false],
      [4, 2, true],
    ];
    for (const [members, acknowledged, committed] of table) {
      const solo = new Solo({ members: five.slice(0, members) });
      solo.lead();
      solo.flush();
      for (const id of five.slice(1, acknowledged + 1)) solo.acknowledge(id);
      assertEquals(solo.core.status.commitIndex === 2, committed, `${acknowledged} of ${members}`);
    }
  });

  it("excludes learners", () => {
    const cluster = new Cluster({
      members: [
        { id: "a", address: "a" },
        { id: "b", address: "b" },
        { id: "l", address: "l", voter: false },
      ],
    });
    cluster.elect("a");
    cluster.filter = (m) => m.to !== "b";
    cluster.propose("a", "x");
    cluster.drain();
    assertEquals(cluster.at("a").core.status.progress.map((p) => p.match), [2, 3]);
    assertEquals(cluster.at("a").core.status.commitIndex, 2);
  });

  it("is sent the append before the local write starts (thesis §10.2.1)", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.acknowledge("c");
    const effects = solo.propose("x", "y");
    assertEquals(order(effects), ["proposed", "send:append", "send:append", "persist"]);
    const [b, c] = sent(effects, "append");
    assertEquals([b!.to, c!.to], ["b", "c"]);
    assertEquals([b!.prevIndex, b!.prevTerm, brief(b!.entries)], [2, 2, ["3/2", "4/2"]]);
    assert(b!.entries === c!.entries, "followers share one slice");
    assertEquals(of(effects, "proposed")[0]!.firstIndex, 3);
  });
});

describe("a follower's commit index", () => {
  it("stops at the last entry that the append verified", () => {
    // The log has an old leader's uncommitted entries. The new leader's commit index covers them,
    // but its append does not verify them.
    const solo = new Solo({ terms: [2, 2, 2] });
    const effects = solo.append(3, [2, 2], [], 4);
    assertEquals(solo.core.status.commitIndex, 2);
    assertEquals(brief(of(effects, "apply")[0]!.entries), ["2/2"]);
    solo.append(3, [2, 2], [3], 4);
    assertEquals(solo.core.status.commitIndex, 3);
  });

  it("is capped at its match index in heartbeats", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.propose("x");
    solo.flush();
    solo.acknowledge("b", 3);
    const beats = sent(solo.wait(100), "heartbeat");
    assertEquals(beats.map((m) => [m.to, m.commit]), [["b", 3], ["c", 0]]);
  });
});

describe("the commit index", () => {
  it("does not decrease when a leader sends a lower one", () => {
    const solo = new Solo({ terms: [2, 2], hard: { commit: 3 } });
    solo.append(3, [3, 2], [3], 2);
    solo.receive({ type: "heartbeat", term: 3, commit: 1, round: 0 });
    assertEquals(solo.core.status.commitIndex, 3);
  });

  it("is validated with the recovered log at startup", () => {
    const start = (recovered: ReturnType<typeof stateWith>) =>
      new RaftCore({ id: "a", recovered, random: () => 0, now: 0 });
    const lost = stateWith(["a", "b", "c"], [2, 2], { commit: 9 });
    assertThrows(() => start(lost), RecoveredStateError, "before its commit index 9");
    const full = stateWith(["a", "b", "c"], [2, 2]);
    const gap = { ...full, entries: full.entries.filter((entry) => entry.index !== 2) };
    assertThrows(() => start(gap), RecoveredStateError, "entry 3 is out of order");
    const late = { ...full, entries: full.entries.slice(1) };
    assertThrows(() => start(late), RecoveredStateError, "begins at 2");
    const ahead = stateWith(["a", "b", "c"], [2, 7], { term: 3 });
    assertThrows(() => start(ahead), RecoveredStateError, "term of entry 3");
  });

  it("is persisted without a sync after a heartbeat", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2, 2]);
    solo.flush();
    const effects = solo.receive({ type: "heartbeat", term: 2, commit: 3, round: 0 });
    const [hint] = of(effects, "persist");
    assertEquals([hint!.sync, hint!.hardState!.commit, hint!.entries.length], [false, 3, 0]);
    assertEquals(order(solo.append(2, [3, 2], [], 3)), ["send:appendReply"]);
  });
});

describe("overwritten writes", () => {
  it("lower the durable index", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2, 2]);
    solo.flush();
    assertEquals(solo.core.status.durableIndex, 3);
    solo.append(3, [1, 1], [3]);
    assertEquals(solo.core.status.durableIndex, 1);
    solo.flush();
    assertEquals(solo.core.status.durableIndex, 2);
  });

  it("do not make a rewritten entry durable", () => {
    const solo = new Solo();
    const write = (effects: ReturnType<Solo["step"]>) => of(effects, "persist")[0]!.token;
    const first = write(solo.append(2, [1, 1], [2]));
    const second = write(solo.receive({
      type: "append",
      from: "c",
      term: 3,
      prevIndex: 1,
      prevTerm: 1,
      commit: 0,
      entries: entriesAfter(1, [3]),
    }));
    const third = write(solo.append(4, [1, 1], [2], 0));
    assertEquals(of(solo.effects, "persist")[0]!.truncateFrom, 2);
    solo.step({ type: "persisted", token: first });
    assertEquals(solo.core.status.durableIndex, 1);
    solo.step({ type: "persisted", token: second });
    assertEquals(solo.core.status.durableIndex, 1);
    solo.step({ type: "persisted", token: third });
    assertEquals(solo.core.status.durableIndex, 2);
  });
});

describe("applying entries", () => {
  it("waits for the local write even after the commit", () => {
    const solo = new Solo();
    assertEquals(of(solo.append(2, [1, 1], [2, 2], 3), "apply"), []);
    assertEquals(solo.core.status.commitIndex, 3);
    assertEquals(brief(of(solo.flush(), "apply")[0]!.entries), ["2/2", "3/2"]);
  });

  it("uses contiguous, byte-bounded pages of at least one entry", () => {
    const cluster = new Cluster({
      members: ["a"],
      immediateApply: false,
      options: { maxApplyingBytes: 40 },
    });
    cluster.elect("a");
    cluster.apply("a");
    cluster.propose("a", "x".repeat(100), "1", "2", "3", "4");
    const pages: number[][] = [];
    for (let i = 0; i < 10; i++) {
      const page = cluster.at("a").applying.map((entry) => entry.index);
      if (page.length === 0) break;
      pages.push(page);
      const member = cluster.at("a");
      member.applied.push(...member.applying.splice(0));
      cluster.step("a", { type: "applied", index: page.at(-1)! });
    }
    assertEquals(pages, [[3], [4, 5], [6, 7]]);
  });

  it("takes no entries once the backlog reaches its bound, but answers an empty append", () => {
    const { core } = new Solo({ options: { maxApplyingBytes: 1, maxBacklogBytes: 17 } });
    const append = (prevIndex, length) => {
      const entries = entriesAfter(prevIndex, Array(length).fill(1))
        .map((entry) => ({ ...entry, data: Uint8Array.of(0) })); // each counts as 17 bytes
      const body = { term: 1, prevIndex, prevTerm: 1, commit: prevIndex + length, entries };
      const message = { type: "append", from: "b", to: "a", ...body };
      const effects = core.step({ type: "message", message }, 0);
      for (const { token } of of(effects, "persist")) core.step({ type: "persisted", token }, 0);
      return effects;
    };
    append(1, 2); // one is being applied, and one waits
    assertEquals(of(append(3, 1), "refused").map(({ reason }) => reason), ["backlog"]);
    assertEquals(sent(append(3, 0), "appendReply").length, 1);
    core.step({ type: "applied", index: 2 }, 0);
    append(3, 1);
    assertEquals(core.status.lastIndex, 4);
  });

  it("replays committed entries after the snapshot on restart", () => {
    const cluster = new Cluster({ members: ["a"] });
    cluster.elect("a");
    cluster.propose("a", "x", "y");
    cluster.drain();
    cluster.snapshot("a");
    cluster.propose("a", "z");
    cluster.advance(100);
    cluster.crash("a");
    cluster.restart("a");
    assertEquals(cluster.appliedCommands("a"), ["x", "y"]);
    assertEquals(cluster.at("a").core.deadline, cluster.now);
    cluster.advance(0);
    assertEquals(cluster.appliedCommands("a"), ["x", "y", "z"]);
  });
});
