// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Log } from "../_harness.ts";
import { historyOf, isForeignVersion, judgeFork } from "./forks.ts";
import { readHello } from "./hello.ts";

const placed = (names) => [...names].map((name) => [`${name}~1`, `${name}:1`]);
const side = (name, voters, version, gaps = [], sessions = {}, outgoing = "") => ({
  member: `${name}~1`,
  voters: placed(voters),
  outgoing: placed(outgoing),
  history: { version, gaps, sessions: Object.entries(sessions).map(([n, s]) => [`${n}~1`, s]) },
});
function upgraded() {
  const log = new Log().bootstrap(1);
  log.do({ type: "upgrade", level: 2 });
  return log;
}
const [FORGETS, REMEMBERS] = [true, false];

describe("a fork of a Raft cluster", () => {
  const older = side("a", "a", 1_005, [[10, 1_000]]);
  const cases = [
    ["a sole voter loses to three", older, side("b", "abc", 50), FORGETS, false],
    ["also if they resumed earlier", older, side("b", "abc", 905, [[50, 900]]), FORGETS, false],
    ["also if they resumed later", older, side("b", "abc", 2_005, [[50, 2_000]]), FORGETS, false],
    ["also from the same version", older, side("b", "abc", 2_005, [[10, 2_000]]), FORGETS, false],
    ["a sole voter wins against its learner", older, side("b", "a", 50), FORGETS, true],
    [
      "a restored majority wins before it has sessions",
      side("a", "abc", 1_000, [[10, 1_000]]),
      side("c", "abc", 50),
      FORGETS,
      true,
    ],
    [
      "also after one of its voters has started a new incarnation",
      { ...side("c", "", 1_000, [[10, 1_000]]), voters: [...placed("ac"), ["b~2", "b:1"]] },
      side("a", "abc", 50),
      FORGETS,
      true,
    ],
    [
      "but not with an earlier incarnation, whose successor may still run",
      { ...side("c", "", 1_000, [[10, 1_000]]), voters: [...placed("ac"), ["b~0", "b:1"]] },
      side("a", "abc", 50),
      FORGETS,
      false,
    ],
    [
      "a sole voter wins with a second voter's new session",
      side("a", "a", 1_005, [[10, 1_000]], { b: 1_001 }),
      side("c", "abc", 50),
      FORGETS,
      true,
    ],
    [
      "a session from before the fork counts for nothing",
      side("a", "a", 1_005, [[10, 1_000]], { b: 9 }),
      side("c", "abc", 50),
      FORGETS,
      false,
    ],
    [
      "new members give the older copy no majority",
      side("d", "ade", 1_050, [[10, 1_000]], { a: 1_001, d: 1_002, e: 1_003 }),
      side("b", "abc", 50),
      FORGETS,
      false,
    ],
    [
      "two of five voters are no majority",
      side("a", "abc", 1_000, [[10, 1_000]]),
      side("e", "abcde", 50),
      FORGETS,
      false,
    ],
    ["half of the voters block the others", older, side("b", "ab", 50), FORGETS, true],
    ["joint consensus needs both halves", older, side("b", "abc", 50, [], {}, "a"), FORGETS, true],
    [
      "the earlier of two like histories remembers",
      side("a", "abc", 905, [[10, 900]]),
      side("b", "abc", 1_005, [[10, 1_000]]),
      REMEMBERS,
      false,
    ],
  ];
  for (const [name, own, other, hasForgotten, wins] of cases) {
    it(name, () => {
      // No history in these cases has lost after it continued.
      const left = (abandoned) => hasForgotten === wins ? { abandoned } : {};
      const [loser, mirrored] = wins ? ["other", "own"] : ["own", "other"];
      assertEquals(judgeFork(own, other), { hasForgotten, wins, ...left(loser) });
      assertEquals(judgeFork(other, own), {
        ...{ hasForgotten: !hasForgotten, wins: !wins },
        ...left(mirrored),
      });
    });
  }

  it("abandons no history that has continued since", () => {
    const first = side("a", "abc", 1_005, [[10, 1_000]]);
    const second = side("b", "abc", 2_005, [[50, 2_000]]);
    assertEquals(judgeFork(first, second), { hasForgotten: true, wins: true });
    assertEquals(judgeFork(second, first), { hasForgotten: false, wins: false });
  });

  it("is never found between states of one history, also if some gaps are not recorded", async () => {
    const steps = fc.array(fc.tuple(fc.integer({ min: 0, max: 500 }), fc.boolean()), {
      maxLength: 50,
    });
    await fc.assert(fc.property(steps, fc.nat(), (steps, pick) => {
      const log = upgraded();
      const states = [log.state];
      for (const [skip] of steps) {
        log.do({ type: "advance", past: log.state.version + skip });
        states.push(log.state);
      }
      const earlier = states[pick % states.length];
      const gaps = earlier.gaps?.filter((_, i) => steps[i][1]);
      const of = (state) => ({ ...side("a", "abc", 0), history: historyOf(state) });
      assertEquals(judgeFork(of(log.state), of({ ...earlier, gaps })), undefined);
      assert(!isForeignVersion(log.state, earlier.version));
    }));
  });

  it("shows in the version of a renewal", () => {
    const log = upgraded();
    log.do({ type: "advance", past: 5_000 });
    assertEquals(log.state.gaps, [[1_002, 5_000]]);
    assertEquals(
      [1_002, 1_003, 4_999, 5_000, 6_024, 6_025].map((one) => isForeignVersion(log.state, one)),
      [false, true, true, false, false, true],
    );
  });

  it("keeps the latest 32 gaps, and lists sessions only once it has one", () => {
    const log = upgraded();
    const session = log.join("a~1", { protocols: [1, 8] });
    assertEquals(historyOf(log.state).sessions, []);
    for (let i = 1; i <= 40; i++) log.do({ type: "advance", past: i * 10_000 });
    const { gaps, sessions } = historyOf(log.state);
    assertEquals(
      [gaps.length, gaps.at(-1), sessions],
      [
        32,
        [390_000, 400_000],
        [[
          "a~1",
          session,
        ]],
      ],
    );
  });

  it("is judged without an error for any history that a hello passes", async () => {
    const hello = (history) => ({
      ...{ name: "b", processId: "p", addr: "b:1", clusterName: "c", incarnation: 1 },
      ...{ minClusterSize: 1, seeds: [], probers: [], disk: true },
      cluster: { id: "7f.1", hasLeader: true, voters: [], position: [0, 0, 0], history },
    });
    const number = fc.oneof(fc.integer({ min: 0, max: 2_000 }), fc.jsonValue());
    const pairs = (first) => fc.oneof(fc.array(fc.tuple(first, number)), fc.jsonValue());
    const history = fc.record({
      version: number,
      gaps: pairs(number),
      sessions: pairs(fc.string()),
    });
    assert(readHello(hello(older.history)));
    const committing = (commitIndex) =>
      readHello({ ...hello(), cluster: { ...hello().cluster, commitIndex } })?.cluster.commitIndex;
    assertEquals([7, "7", null, 0.5].map(committing), [7, undefined, undefined, undefined]);
    assertEquals(readHello(hello({ ...older.history, gaps: [[1, "2"]] })), undefined);
    await fc.assert(fc.property(history, (history) => {
      const cluster = readHello(hello(history))?.cluster;
      if (cluster) judgeFork(older, { ...cluster, member: "b~1" });
    }));
  });
});
