// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log } from "../_harness.ts";
import { memberNamed } from "../state.ts";
import { failureTolerance } from "./failure_tolerance.ts";
import { describeShortfall, isShortfall, missingMembers, ShortfallTracker } from "./shortfall.ts";

const CRASH_MS = 10_000;
const TOGETHER_MS = 1_000;

/** `profiles` has the changes to each member's profile, by name. */
function clusterOf(profiles) {
  const log = new Log().bootstrap(1);
  const join = (name, changes) => log.join(`${name}~1`, changes);
  for (const [name, changes] of Object.entries(profiles)) join(name, changes);
  const tracker = new ShortfallTracker();
  const settle = (by = tracker) => {
    for (let step = 0, update; step < 50 && (update = by.next(log.state)); step++) log.do(update);
    assertEquals(by.next(log.state), undefined);
    return missingMembers(log.state).join("");
  };
  const crash = (name, atMs = CRASH_MS) => {
    const { id, session } = memberNamed(log.state, name);
    log.do({ type: "end", member: id, session: session.number, atMs, leads: [] });
  };
  const evict = (name, reason = "evicted") => {
    const member = memberNamed(log.state, name);
    tracker.evicting(log.state, member, member.lastSeenMs, TOGETHER_MS);
    settle();
    log.do({ type: "evict", member: member.id, reason, atMs: 0 });
    return settle();
  };
  return { log, tracker, join, settle, crash, evict };
}

describe("a shortfall", () => {
  const cases = [
    ["the third member", { a: {}, b: {}, c: {} }, "c"],
    ["the fourth member", { a: {}, b: {}, c: {}, d: {} }, ""],
    ["a third member that only votes", { a: {}, b: {}, c: { weight: 0 } }, "c"],
    ["a third holder among four members", { a: {}, b: {}, c: {}, d: { weight: 0 } }, "c"],
    ["a member with a replacement", { a: {}, c: {}, d: { joinedMs: CRASH_MS } }, ""],
    ["a member that joined just before", { a: {}, c: {}, d: { joinedMs: CRASH_MS - 1 } }, "c"],
    ["a start that it was part of", {
      a: {},
      c: { joinedMs: CRASH_MS },
      d: { joinedMs: CRASH_MS + TOGETHER_MS - 1 },
    }, "c"],
  ];
  for (const [what, profiles, missing] of cases) {
    it(`is "${missing}" after the eviction of ${what}`, () => {
      const { crash, evict } = clusterOf(profiles);
      crash("c");
      assertEquals(evict("c"), missing);
    });
  }

  it("does not count a member that was leaving, or one that is removed meanwhile", () => {
    const leaving = clusterOf({ a: {}, b: {}, c: {} });
    leaving.log.do({ type: "leave", member: "c~1", returns: false });
    leaving.crash("c");
    assertEquals(leaving.evict("c"), "");
    const removed = clusterOf({ a: {}, b: {}, c: {} });
    removed.crash("c");
    assertEquals(removed.evict("c", "removed"), "");
  });

  it("does not count a predecessor that was down long before", () => {
    const { crash, evict } = clusterOf({ a: {}, b: { joinedMs: 5_000 }, c: { joinedMs: 20_000 } });
    crash("a", 4_000);
    crash("b");
    assertEquals([evict("b"), evict("a")], ["", ""]);
  });

  it("is continued by the next controller, and leaves no name on any member when it ends", () => {
    const { log, join, settle, crash, evict } = clusterOf({ a: {}, b: {}, c: {} });
    for (const name of "bc") crash(name);
    assertEquals([evict("b"), evict("c")], ["b", "bc"]);
    const next = new ShortfallTracker();
    join("d");
    assertEquals([settle(next), next.current(log.state).members], ["bc", 3]);
    next.dismiss(log.state, "b");
    assertEquals(
      [settle(next), /^"c" was.*remove it/.test(describeShortfall(log.state))],
      ["c", true],
    );
    join("e");
    assertEquals([settle(next), next.current(log.state)], ["", undefined]);
    assertEquals(log.state.members.flatMap(({ shortfall }) => shortfall?.evicted ?? []), []);
    join("f");
    assertEquals(next.next(log.state), undefined);
  });

  it("is recorded again after an earlier one, and not at all in a large cluster", () => {
    const { log, join, settle, crash, evict } = clusterOf({ a: {}, b: {}, c: {}, d: {} });
    crash("d");
    evict("d");
    crash("c");
    evict("c");
    assertEquals(log.state.members[0].shortfall.revision, 1);
    join("e");
    settle();
    crash("e");
    assertEquals([evict("e"), log.state.members[0].shortfall.revision], ["e", 3]);
  });

  it("is accepted from a peer only in its exact shape", () => {
    const good = { revision: 1, evicted: ["a"], members: 3, holders: 3 };
    const changes = [
      {},
      { revision: "1" },
      { evicted: "a" },
      { evicted: [1] },
      { evicted: Array(17).fill("a") },
    ];
    assertEquals(changes.map((one) => isShortfall({ ...good, ...one })), [
      true,
      false,
      false,
      false,
      false,
    ]);
  });
});

describe("failureTolerance", () => {
  function toleranceOf({ inSync = "abc", profiles = {}, down = "", ...quorum }) {
    const { log, crash } = clusterOf({ a: {}, b: {}, c: {}, d: {}, e: {}, ...profiles });
    for (const name of down) crash(name);
    const partitions = [{ inSync: [...inSync].map((name) => ({ member: `${name}~1` })) }];
    return failureTolerance({ ...log.state, partitions }, { hasMinReplicas: true, ...quorum });
  }
  const idle = { d: { weight: 0 }, e: { disk: "fails" } };
  for (
    const [situation, tolerance] of [
      [{}, 2],
      [{ down: "a" }, 1],
      [{ inSync: "" }, 0],
      [{ spareVoters: 1 }, 1],
      [{ spareVoters: -1 }, 0],
      [{ profiles: idle }, 1],
      [{ profiles: idle, hasMinReplicas: false }, 2],
    ]
  ) {
    it(`is ${tolerance} for ${JSON.stringify(situation)}`, () =>
      assertEquals(toleranceOf(situation), tolerance));
  }
});
