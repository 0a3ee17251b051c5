// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { JournalModel } from "./journal_model.ts";
import { WriteHistory } from "./write_history.ts";

/** A journal whose replica of partition 0 has one change for each write, of which some are committed. */
function journalOf(history, writes, commitIndex = writes.length) {
  const model = new JournalModel(), removals = [];
  model.observer = {
    committed: (_, write, previous) => history.add(write, previous),
    removed: (_, removal) => removals.push(removal),
  };
  model.apply(["make", 0, "a#1", 1, true]);
  writes.forEach((text, i) => model.apply([0, ["change", [i + 1, 1, 0, [["k", text]], null]]]));
  model.apply([0, ["done", commitIndex]]);
  return { model, removals, replica: model.replicas.get(0) };
}

const write = (position, text) => ({ key: "k", text, position });

describe("the model of a journal", () => {
  it("reports what each kind of record takes from a replica", () => {
    const all = { entries: [write(1, "a")], tail: [write(2, "b"), write(3, "c")] };
    for (
      const [record, removal] of [
        [["drop", 0], { how: "deletes", ...all }],
        [["cluster", "other"], { how: "deletes", ...all }],
        [["make", 0, "a#2", 1, false], { how: "deletes", ...all }],
        [[0, ["begin", { position: 9, reign: 2 }, 0, [2, 1]]], { how: "empties", ...all }],
        [[0, ["change", [3, 2, 0, [], null]]], {
          how: "truncates",
          entries: [],
          tail: [write(3, "c")],
        }],
      ]
    ) {
      const { model, removals } = journalOf(new WriteHistory(), ["a", "b", "c"], 1);
      model.apply(record);
      assertEquals(removals, [removal]);
    }
  });
});

describe("the history of writes", () => {
  it("counts a write as acknowledged once any member has committed it", () => {
    const history = new WriteHistory();
    journalOf(history, ["a", "b"], 1);
    assert(!history.isAcknowledged(write(2, "b")));
    journalOf(history, ["a", "b"]);
    assert(history.isAcknowledged(write(2, "b")));
  });

  it("finds a write in a tail, or in a later one that has seen it", () => {
    const history = new WriteHistory();
    assert(history.isKept(write(2, "b"), [journalOf(history, ["a", "b"], 1).replica]));
    assert(history.isKept(write(1, "a"), [journalOf(history, ["a", "b", "c"]).replica]));
  });

  it("takes no write of another fork for it, whatever its position", () => {
    const history = new WriteHistory();
    journalOf(history, ["a", "b"]);
    for (const writes of [["a"], ["a", "x"], ["a", "x", "y"], ["a", "x", null]]) {
      assert(!history.isKept(write(2, "b"), [journalOf(history, writes).replica]), `${writes}`);
    }
  });

  it("needs no replica for a deleted value, but one for the deletion", () => {
    const history = new WriteHistory();
    const { replica } = journalOf(history, ["a", null]);
    assert(history.isKept(write(1, "a"), []));
    assert(history.isKept(write(2, null), [replica]));
    assert(!history.isKept(write(2, null), [journalOf(history, ["a"]).replica]));
  });
});
