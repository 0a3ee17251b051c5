// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { timingOf } from "../core/timing.ts";
import { ElectionGuard } from "./election_guard.ts";
import { HistoryGuard } from "./history_guard.ts";

const summary = (voters, version, { gaps = [], term = 5, hasLeader = false } = {}) => ({
  id: "7f.1",
  voters: [...voters].map((name) => [`${name}~1`, `${name}:1`]),
  position: [0, term, 9],
  hasLeader,
  history: { version, gaps, sessions: [] },
});
const INTACT = summary("abc", 50);
const older = (voters, more) => summary(voters, 1_005, { gaps: [[10, 1_000]], term: 9, ...more });

/** The guard of "b". `see` returns what a hello, by default of "a", makes it do. */
function guarding(own, isContradicted) {
  const acts = [], clock = { nowMs: 0, now: () => clock.nowMs };
  const act = (what) => Promise.resolve(void acts.push(what));
  const status = { lastIndex: own.position[2], config: { voters: [] } };
  const node = { status, events: new EventTarget(), postponeElection() {} };
  const group = {
    ...{ cluster: own.id, position: own.position, state: own.history, isContradicted },
    elections: new ElectionGuard(node, clock, timingOf(1_000), () => true),
    close: () => act("suspends"),
  };
  const guard = new HistoryGuard({
    identity: {
      ...{ group, member: "b~1", summary: () => own, reopen: () => act("reopens") },
      replaceLog: (_, __, hasForked) => act(hasForked ? "gives up all" : "gives up its log"),
    },
    ...{ clock, timing: timingOf(1_000), logger: { error() {} }, dropSession() {} },
    transition: (change) => change(),
  });
  const see = (cluster, name = "a", incarnation = 1) => {
    guard.observe({ name, incarnation, cluster });
    return acts.splice(0);
  };
  return { guard, see, clock, group };
}

describe("a member whose Raft log a leader contradicts", () => {
  const leading = { hasLeader: true, term: 9 };
  for (
    const [peer, cluster, acts] of [
      ["an older sole voter", older("a", leading), ["reopens"]],
      ["that voter before its gap", summary("a", 10, leading), []],
      ["as many voters, not all its own, before their gap", summary("acd", 10, leading), []],
      ["a follower of the former leader", summary("abc", 50, { hasLeader: true }), ["reopens"]],
      ["an older majority without a leader", older("abc"), []],
      ["an older majority", older("abc", leading), ["gives up its log"]],
      ["as many voters with an earlier state", summary("abc", 40, leading), ["gives up its log"]],
      ["fewer voters with the same state", summary("a", 50, leading), ["gives up its log"]],
      ["a majority that shows no gap", summary("abc", 60, leading), ["gives up its log"]],
    ]
  ) {
    it(`${acts[0] ?? "waits"} when it meets ${peer}`, () => {
      assertEquals(guarding(INTACT, true).see(cluster), acts);
    });
  }

  it("gives up its log once one leader has shown no gap for four leases", () => {
    const { see, clock } = guarding(INTACT, true);
    const seeAt = (nowMs, term) => {
      clock.nowMs = nowMs;
      return see(summary("acd", 10, { hasLeader: true, term })).includes("gives up its log");
    };
    const early = [
      seeAt(100, 8),
      seeAt(4_099, 8),
      seeAt(5_000, 9),
      seeAt(8_999, 9),
      seeAt(9_000, 8),
    ];
    assertEquals([early.includes(true), seeAt(9_000, 9)], [false, true]);
  });

  it("reopens it once no leader has shown up for four leases", () => {
    const { guard, see, clock } = guarding(INTACT, true);
    assertMatch(guard.waiting, /a leader contradicts/);
    const acts = [100, 4_099, 4_100].map((nowMs) => (clock.nowMs = nowMs, see(INTACT)));
    assertEquals(acts, [[], [], ["reopens"]]);
  });
});

describe("a voter that was restored to a history which its cluster has abandoned", () => {
  const leading = (sessions) => {
    const cluster = older("abc", { hasLeader: true });
    return { ...cluster, history: { ...cluster.history, sessions } };
  };

  it("gives in only once the leader no longer counts on its previous process", () => {
    const { see, clock } = guarding(INTACT, false);
    const acts = [0, 1_999, 2_000].map((ms) => (clock.nowMs = ms, see(leading([["b~1", 1_001]]))));
    assertEquals(acts, [[], [], ["gives up its log"]]);
  });

  it("gives in at once to a leader that it has never followed", () => {
    const sessions = [["a~1", 1_001], ["b~1", 50]];
    assertEquals(guarding(INTACT, false).see(leading(sessions)), ["gives up its log"]);
  });
});

describe("a member whose voters were restored a second time", () => {
  const continued = (voters) => summary(voters, 2_005, { gaps: [[50, 2_000]] });
  const CONTINUED = continued("abc");

  it("names the choice while they have not continued, and gives in only to their leader", () => {
    const { guard, see } = guarding(older("abc"), false);
    assertEquals([guard.abstaining, see(INTACT), see(INTACT, "c")], [undefined, [], []]);
    assertMatch(guard.abstaining, /^a's directory is older than that of b.* recover\(\) on b/);
    const leading = { ...INTACT, hasLeader: true };
    assertEquals([see(leading), see(leading, "c")], [[], ["gives up all"]]);
  });

  it("suspends itself once the rest are no majority, and gives in to their leader", () => {
    const { see } = guarding(older("abc"), false);
    assertEquals(
      [see(CONTINUED), see(CONTINUED), see(CONTINUED, "d"), see(CONTINUED, "c", 2)].flat(),
      [],
    );
    assertEquals([see(CONTINUED, "c"), see(CONTINUED)], [["suspends"], []]);
    assertEquals(see({ ...CONTINUED, hasLeader: true }), ["gives up all"]);
  });

  it("counts no voter that has given up its log since", () => {
    const { see } = guarding(older("abc"), false);
    assertEquals([see(CONTINUED), see(undefined, "a", 2), see(CONTINUED, "c")], [[], [], []]);
  });

  it("suspends itself for one of two voters", () => {
    assertEquals(guarding(older("ab"), false).see(continued("ab")), ["suspends"]);
  });

  it("resumes when one of them is back with its own history", () => {
    const { see } = guarding(older("abc"), false);
    assertEquals([see(CONTINUED), see(CONTINUED, "c")], [[], ["suspends"]]);
    assertEquals([see({ ...CONTINUED, history: undefined }), see(older("abc"))], [[], ["reopens"]]);
  });
});

describe("a member that has continued from an older copy", () => {
  it("suspends itself once, and gives in only to a leader", () => {
    const { guard, see } = guarding(older("b"), false);
    assertEquals([guard.waiting, see(INTACT), see(INTACT)], [undefined, ["suspends"], []]);
    assertMatch(guard.waiting, /older than that of a/);
    assertEquals(see({ ...INTACT, hasLeader: true }), ["gives up all"]);
  });

  it("resumes once all peers that it waits for have given up their logs", () => {
    const { guard, see } = guarding(older("b"), false);
    assertEquals([see(INTACT), see(INTACT, "c")], [["suspends"], []]);
    assertEquals([see(undefined, "d", 2), see(undefined, "a", 2)], [[], []]);
    assertMatch(guard.waiting, /older than that of c/);
    assertEquals([see(undefined, "c", 2), see(undefined, "c", 2)], [["reopens"], ["reopens"]]);
  });

  it("stays suspended while a peer replays its log, or has rejoined the winning side", () => {
    const { see } = guarding(older("b"), false);
    assertEquals(see(INTACT), ["suspends"]);
    assertEquals([see(undefined), see(summary("abc", 5)), see(INTACT, "a", 2)], [[], [], []]);
    assertEquals(see(undefined, "a", 3), ["reopens"]);
  });

  it("resumes if the peer's side can no longer form a majority without it", () => {
    const { see } = guarding(older("b"), false);
    const shrunk = summary("ab", 51);
    assertEquals([see(INTACT), see(shrunk, "c"), see(shrunk)], [["suspends"], [], ["reopens"]]);
  });

  it("compares nothing while it replays its log", () => {
    const { see, group } = guarding(older("b"), false);
    group.isReplaying = true;
    assertEquals(see(INTACT), []);
  });

  it("keeps serving beside one member of a group that is no larger", () => {
    assertEquals(guarding(older("bde"), false).see(INTACT), []);
  });

  it("keeps serving beside half of such a group", () => {
    const { see } = guarding(older("bdef"), false);
    const four = summary("abcg", 50);
    assertEquals([see(four), see(four, "c"), see(four, "g")], [[], [], ["suspends"]]);
  });

  it("suspends itself for a majority of such a group, unless one of them has fallen silent", () => {
    const { see, clock } = guarding(older("bde"), false);
    assertEquals([see(INTACT), see(INTACT), see(INTACT, "f")], [[], [], []]);
    clock.nowMs = 4_000;
    assertEquals([see(INTACT, "c"), see(INTACT)], [[], ["suspends"]]);
  });
});
