// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { InvariantError } from "../../../../kit/pure/assert.ts";
import { Followers, Progress } from "./progress.ts";

const LAGGING = { version: 1, leader: "a", inSync: ["a"], lagging: ["b"], down: [] };
const IN_SYNC = { ...LAGGING, inSync: ["a", "b"], lagging: [] };
const TRANSFER = { snapshot: [1, 1], untilMs: 100 };

function follower(state) {
  const progress = new Progress("b");
  progress.assign(state === "inSync" ? IN_SYNC : LAGGING, true);
  if (state === "promoting") progress.startPromotion();
  return progress;
}

describe("a follower's progress", () => {
  it("leaves a promotion only for a new version of the assignment", () => {
    for (
      const [from, assignment, isNewVersion, to] of [
        ["lagging", LAGGING, false, "lagging"],
        ["lagging", IN_SYNC, true, "inSync"],
        ["promoting", LAGGING, false, "promoting"],
        ["promoting", LAGGING, true, "lagging"],
        ["promoting", IN_SYNC, true, "inSync"],
        ["inSync", IN_SYNC, true, "inSync"],
        ["inSync", LAGGING, false, "lagging"],
      ]
    ) {
      const progress = follower(from);
      progress.assign(assignment, isNewVersion);
      assertEquals(progress.state, to, `from ${from}`);
    }
  });

  it("holds commits at its match index unless it lags, and at its limit until it responds or is down", () => {
    const all = ["lagging", "promoting", "inSync"].map(follower);
    const indexes = () => all.map(({ committableIndex }) => committableIndex);
    for (const progress of all) progress.accepted(5, true);
    assertEquals(indexes(), [Infinity, 5, 5]);
    all[0].limitCommits(7);
    all[1].limitCommits(3);
    assertEquals(indexes(), [7, 3, 5]);
    all[0].settle(false);
    all[1].assign({ ...LAGGING, down: ["b"] }, false);
    assertEquals(indexes(), [Infinity, 5, 5]);
  });

  it("resumes from a pause but not from an append in flight, and waits since the first append", () => {
    const progress = follower("lagging");
    for (
      const [step, flow, waitingSinceMs] of [
        [() => progress.sent(0, 10), "inFlight", 10],
        [() => progress.resume(), "inFlight", 10],
        [() => progress.settle(false), "paused", 10],
        [() => progress.resume(), "ready", 10],
        [() => progress.skip(20), "paused", 10],
        [() => progress.restart(), "ready", undefined],
      ]
    ) {
      step();
      assertEquals([progress.flow, progress.waitingSinceMs], [flow, waitingSinceMs], `${step}`);
    }
  });

  it("lowers its indexes only for a rejection, a divergence or a transfer", () => {
    const progress = follower("lagging");
    for (
      const [step, sentIndex, matchIndex] of [
        [() => progress.accepted(5, false), 5, 0],
        [() => progress.accepted(6, true), 6, 6],
        [() => progress.accepted(4, true), 6, 6],
        [() => progress.rejected(3), 3, 3],
        [() => progress.rejected(4), 4, 3],
        [() => progress.startTransfer(TRANSFER, 9), 9, 0],
        [() => progress.accepted(9, true), 9, 9],
        [() => progress.diverged(), 9, 0],
      ]
    ) {
      step();
      assertEquals([progress.sentIndex, progress.matchIndex], [sentIndex, matchIndex], `${step}`);
    }
  });

  it("expects the snapshot of its transfer until it acknowledges an append while in sync", () => {
    const progress = follower("lagging");
    const expects = (snapshot, isComplete) =>
      progress.hasExpectedSnapshot({ snapshot, isComplete });
    assertEquals([expects([0, 0], true), expects([1, 1], false)], [true, false]);
    progress.startTransfer(TRANSFER, 0);
    progress.accepted(1, true);
    assertEquals([expects([0, 0], true), expects([1, 1], false)], [false, true]);
    assertEquals([progress.isTransferring(100), progress.isTransferring(101)], [true, false]);
    progress.assign(IN_SYNC, true);
    progress.accepted(1, true);
    assertEquals([expects([0, 0], true), progress.isTransferring(0)], [true, false]);
  });

  it("is due an append when its member returns or has a new session", () => {
    const progress = follower("inSync");
    for (
      const [step, announcedIndex] of [
        [() => progress.assign(IN_SYNC, true), 4],
        [() => progress.assign({ ...IN_SYNC, down: ["b"] }, true), 4],
        [() => progress.assign({ ...IN_SYNC, down: ["b"] }, true), 4],
        [() => progress.assign(IN_SYNC, true), -1],
        [() => progress.observeSession(1), -1],
        [() => progress.observeSession(1), 4],
        [() => progress.observeSession(undefined), 4],
      ]
    ) {
      progress.sent(4, 0);
      progress.settle(true);
      step();
      assertEquals(progress.announcedIndex, announcedIndex, `${step}`);
    }
  });

  it("asserts on a transition that its state forbids", () => {
    for (
      const [state, step] of [
        ["inSync", (progress) => progress.startPromotion()],
        ["inSync", (progress) => progress.startTransfer(TRANSFER, 0)],
        ["promoting", (progress) => progress.startTransfer(TRANSFER, 0)],
        ["inSync", (progress) => progress.limitCommits(1)],
        ["inSync", (progress) => progress.skip(0)],
        ["lagging", (progress) => progress.setTransferDeadline(1)],
        ["lagging", (progress) => [progress.sent(0, 0), progress.sent(0, 0)]],
        ["lagging", (progress) => [progress.sent(0, 0), progress.skip(0)]],
      ]
    ) assertThrows(() => step(follower(state)), InvariantError);
  });

  it("outlasts an assignment that still lists the follower", () => {
    const followers = new Followers(1);
    followers.update(LAGGING);
    followers.get("b").startPromotion();
    for (const [version, state] of [[1, "promoting"], [2, "lagging"]]) {
      followers.update({ ...LAGGING, version });
      assertEquals(followers.all.map(({ id, state }) => [id, state]), [["b", state]]);
    }
  });
});
