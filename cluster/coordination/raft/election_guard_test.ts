// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { timingOf } from "../core/timing.ts";
import { ElectionGuard } from "./election_guard.ts";

/** The guard of "a", whose log ends at 10. A hello counts for 4 s. */
function guarding(voters) {
  const node = {
    status: { id: "a", lastIndex: 10, config: { voters: [...voters] } },
    events: new EventTarget(),
    postponeElection: (ms) => node.postponedMs = ms,
    campaign: () => node.campaignedMs = clock.now(),
  };
  let nowMs = 0, timer;
  const clock = {
    now: () => nowMs,
    setTimer: (afterMs, fire) => (timer = { afterMs, fire }, () => timer = undefined),
  };
  const runTimers = () => {
    for (let due; (due = timer);) timer = undefined, nowMs += due.afterMs, due.fire();
  };
  const guard = new ElectionGuard(node, clock, timingOf(1_000), () => true);
  const log = (name, index) => ({
    ...{ member: `${name}~1`, voters: [["a~1", "a:1"]] },
    ...{ position: [0, 5, index], commitIndex: index },
  });
  const accepted = () =>
    [
      { type: "append" },
      { type: "vote", lastIndex: 5, transfer: true },
      { type: "vote", lastIndex: 20 },
      { type: "vote", lastIndex: 19 },
      { type: "voteReply" },
    ].map((message) => Number(guard.accepts(message))).join("");
  return {
    guard,
    node,
    clock,
    accepted,
    runTimers,
    follow: (leader) => node.events.dispatchEvent(new CustomEvent("role", { detail: { leader } })),
    seeLater: () => guard.observe(log("a", 10), log("d", 20)),
  };
}

describe("a Raft node that abstains", () => {
  it("drops votes and postpones its election while it listens, until it has a leader", () => {
    const { guard, node, accepted, follow } = guarding("abc");
    guard.listen(1_000);
    follow(undefined);
    assertEquals([accepted(), node.postponedMs], ["11000", 1_000]);
    follow("b");
    assertEquals([accepted(), node.postponedMs], ["11111", 0]);
  });

  const never = () => ({});
  const closedUntil = (untilMs) => (nowMs) => ({ isPortClosed: nowMs <= untilMs });
  const slow = () => ({ hasSlowProbe: true });
  for (
    const [when, voters, probes, expected] of [
      ["for a second, and then campaigns", "a", never, [1_000, 1_000, 0]],
      ["for two if a peer is slow", "a", slow, [2_000, 2_000, 0]],
      ["for one beside other voters, and leaves the rest to Raft", "abc", slow, [
        1_000,
        undefined,
        0,
      ]],
      ["for a second after its port has opened", "a", closedUntil(3_000), [4_000, 4_000, 0]],
      ["until it warns that its port stays closed", "a", closedUntil(9_000), [3_100, 3_100, 1]],
    ]
  ) {
    it(`listens at its start ${when}`, () => {
      const { guard, node, clock, accepted, runTimers } = guarding(voters);
      let warnings = 0;
      guard.start(() => probes(clock.now()), () => warnings++);
      assertEquals(accepted(), "11000");
      runTimers();
      assertEquals([clock.now(), node.campaignedMs, warnings], expected);
      assertEquals([accepted(), node.postponedMs], ["11111", 0]);
    });
  }

  for (
    const [when, act] of [
      ["if it lacks commits", ({ seeLater }) => seeLater()],
      ["once it is closed", ({ guard }) => guard.close()],
      ["once it has a leader", ({ follow }) => follow("b")],
    ]
  ) {
    it(`does not campaign at its start ${when}`, () => {
      const test = guarding("a");
      test.guard.start(never, () => {});
      act(test);
      test.runTimers();
      assertEquals(test.node.campaignedMs, undefined);
    });
  }

  it("keeps its election timeout while it lags, and votes again once it has caught up", () => {
    const { node, accepted, seeLater } = guarding("abc");
    seeLater();
    assertEquals([accepted(), node.postponedMs], ["11100", 0]);
    node.status.lastIndex = 20;
    assertEquals(accepted(), "11111");
  });

  it("postpones its election for a peer's commits if it is the only voter", () => {
    const [sole, learner] = [guarding("a"), guarding("b")];
    for (const { seeLater } of [sole, learner]) seeLater();
    assertEquals([sole.node.postponedMs, learner.node.postponedMs], [4_000, 0]);
    sole.guard.forget("d");
    assertEquals(sole.node.postponedMs, 0);
  });
});
