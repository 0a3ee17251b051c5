// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { encodeTimeline } from "../../../cluster/store/core/timelines.ts";
import { ForgottenEpochs } from "./forgotten_epochs.ts";
import { JournalModel } from "./journal_model.ts";

const change = (
  position,
  epoch,
  ...result
) => ["change", [position, epoch, 0, [], null, ...result]];
const first = (...epochs) => {
  const ends = epochs.map((epoch) => ({ position: epoch, epoch }));
  return { id: "t", parent: "", fork: ends.at(-1), version: 0, earlier: ends.slice(0, -1) };
};

/** Whether a replica with these records is unmatched when it is dropped beside a leader's timeline. */
function isUnmatched(timeline, ...records) {
  const [forgotten, model] = [new ForgottenEpochs(), new JournalModel()];
  model.observer = {
    committed() {},
    began: (partition, timeline) => forgotten.began(partition, timeline),
    removed: (partition, { how }, replica) =>
      how === "deletes" && forgotten.erased("c", partition, replica),
  };
  model.apply(["make", 0, "c", 0, true]);
  for (const record of records) model.apply([0, record]);
  if (timeline) forgotten.began(0, timeline);
  model.apply(["drop", 0]);
  assertEquals([forgotten.wasUnmatched("b", 0), forgotten.wasUnmatched("c", 1)], [false, false]);
  return forgotten.wasUnmatched("c", 0);
}

describe("the simulator's excuse for a replica that was set aside", () => {
  it("holds if the first timeline lists none of its epochs", () => {
    assertEquals(isUnmatched(first(5, 7), change(1, 2), change(2, 3)), true);
    assertEquals(isUnmatched(first(3), change(1, 2), change(2, 3), change(2, 4)), true);
  });

  it("does not hold if the leader knows an epoch, or has no timeline", () => {
    assertEquals(isUnmatched(first(3, 7), change(1, 2), change(2, 3)), false);
    assertEquals(isUnmatched(first(1, 2), change(1, 2), change(2, 3)), false);
    assertEquals(
      isUnmatched(first(2), ["begin", { position: 1, reign: 2 }, 0, 0], ["whole"]),
      false,
    );
    assertEquals(isUnmatched(undefined, change(1, 2)), false);
    assertEquals(isUnmatched({ ...first(7), parent: "s" }, change(1, 2)), false);
  });

  it("does not hold for a replica that has a timeline", () => {
    const own = { ...first(1), id: "own" };
    assertEquals(isUnmatched(first(7), change(1, 1), change(2, 2, encodeTimeline(own))), false);
    const begin = ["begin", { position: 9, reign: 9 }, 0, 0, { timelines: [own] }];
    assertEquals(isUnmatched(undefined, begin, ["whole"]), false);
  });
});
