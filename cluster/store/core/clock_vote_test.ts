// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { isSufficient, voteOnClocks } from "./clock_vote.ts";

const SILENT = "silent", DOWN = "down";

/** Takes the members' clocks in seconds, the local one first. */
function samplesOf([own, ...peers]) {
  return {
    ownMs: 1_000 * own,
    peersMs: peers.filter(Number.isFinite).map((seconds) => 1_000 * seconds),
    asked: peers.filter((peer) => peer !== DOWN).length,
    members: 1 + peers.length,
  };
}

function voteAfter(...rounds) {
  return rounds.reduce((last, clocks) => voteOnClocks(samplesOf(clocks), last), undefined);
}

describe("the vote on clocks", () => {
  for (
    const [clocks, expected] of [
      [[0, 60, 70], 60],
      [[90, 60, 70], 70],
      [[0, 0, 60], 0],
      [[55, 60, 60], 55],
      [[65, 60, 60], 65],
      [[68, 60, 60, 63], 68],
      [[90, 10, 20, 70], 20],
      [[0, 10, 20, 70], 10],
      [[90, 10, 20, 30, 90], 30],
      [[0, 0, 60, 70, 80], 60],
      [[0, 0, 60, 70], 0],
      [[65, 60], 65],
      [[90, 60], 60],
      [[0, 60], 0],
      [[90, 60, DOWN, DOWN, DOWN], 60],
      [[0, 60, 60, 60, 60, ...Array(9).fill(DOWN)], 60],
    ]
  ) {
    it(`chooses ${expected} s among ${clocks.join(", ")}`, () => {
      const { offsetMs, skewMs } = voteAfter(clocks);
      assertEquals([offsetMs, skewMs], [1_000 * expected, 1_000 * (clocks[0] - expected)]);
    });
  }

  for (
    const [name, expected, ...rounds] of [
      ["keeps a correction when a member leaves", "known 0", [60, 0, 0], [60, 0]],
      ["keeps it alone", "known 0", [60, 0, 0], [60]],
      ["keeps ignoring a slow clock", "known 60", [60, 60, 0], [60, 0]],
      ["keeps it in a tie", "known 60", [0, 0, 60, 60, 60], [0, 0, 60, 60]],
      ["keeps it against a minority", "known 0", [60, 60, 0, 0, 0], [60, 60, DOWN, DOWN, DOWN]],
      ["keeps it through a suspend", "known 960", [60, 60, 0], [960, 900, SILENT]],
      ["follows the drift of a right peer", "known 8", [60, 0, 0], [60, 4], [60, 8]],
      ["ends it when the clock is repaired", "known 900", [60, 0, 0], [0], [900]],
      ["ends it when a majority refutes it", "majority 60", [60, 0, 0], [60, 60]],
      ["ends it when all clocks refute it", "earliest 30", [60, 0, 0], [60, 30]],
      ["outvotes a step with one peer", "known 60", [60, 60, 60], [0, 60]],
      ["uses old samples while peers are silent", "known 0", [0, 0, 0], [900, SILENT, SILENT]],
      ["uses them while all peers are down", "known 0", [0, 0, 0], [900, DOWN, DOWN]],
      ["uses those not yet replaced", "known 0", [0, 0, 0, 0], [900, 900, SILENT, SILENT]],
      ["drops those of members that are down", "known 900", [0, 0, 0, 0], [900, 900, DOWN, DOWN]],
      ["learns no skew from them", "known 900", [0, 0, 0], [900, DOWN, DOWN], [900, 800]],
      ["follows a jump of the only member", "known 900", [0, 0, 0], [900]],
      ["takes that back for a peer", "known 0", [0, 0, 0], [900], [900, 0]],
      ["ignores a step back of the only member", "known 60", [60, 60, 60], [0]],
      [
        "ignores one from before the others left",
        "known 60",
        [60, 60, 60],
        [0, SILENT, SILENT],
        [0],
      ],
      ["ignores one of a minority", "known 60", [60, 60, 60, 60, 60], [0, 0, DOWN, DOWN, DOWN]],
      ["keeps the earliest clock when it leaves", "earliest 0", [60, 0], [60]],
      ["keeps it while it is silent", "earliest 0", [60, 0], [60, 60, SILENT, DOWN]],
      ["drops it once it is repaired", "earliest 60", [60, 0], [60, 60, DOWN, DOWN]],
    ]
  ) {
    it(name, () => {
      const { basis, offsetMs } = voteAfter(...rounds);
      assertEquals(`${basis} ${offsetMs / 1_000}`, expected);
    });
  }

  it("reports a difference only if no majority has decided on it", () => {
    const disputed = (...rounds) => voteAfter(...rounds).disputedMs / 1_000;
    assertEquals([disputed([10, 70]), disputed([70, 10]), disputed([70, 10], [70])], [60, 60, 60]);
    assertEquals([disputed([0, 5, DOWN, DOWN]), disputed([60, 0, 0], [60, 0])], [0, 0]);
  });

  it("needs responses from a majority, or from all that were asked", () => {
    const suffice = (...rounds) => rounds.map(samplesOf).map(isSufficient);
    assertEquals(suffice([0], [0, 0, SILENT], [0, 0, DOWN, DOWN]), [true, true, true]);
    assertEquals(suffice([0, DOWN], [0, SILENT], [0, 0, SILENT, SILENT]), [false, false, false]);
  });
});
