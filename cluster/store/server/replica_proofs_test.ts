// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { deleteDurable } from "../../coordination/core/deletion.ts";
import { NO_STATE } from "../../coordination/core/state.ts";
import { InvariantError } from "../../../kit/pure/assert.ts";
import { judgeReplica } from "./replica_proofs.ts";
import { Replicas } from "./replicas.ts";

/** A replica of "a", which has committed three writes in epoch 20. */
function written() {
  const replicas = new Replicas();
  replicas.apply(["make", 0, "a~1#5", 10, true]);
  const local = replicas.get(0);
  for (const position of [1, 2, 3]) {
    local.replica.put({ position, epoch: 20, timeMs: 0, writes: [[`s\0${position}`, "1"]] });
  }
  local.replica.commit(3);
  return { replicas, local };
}

function reasonOf({ record = {}, departure, local: changes = {}, start } = {}) {
  const state = {
    ...NO_STATE,
    partitions: [{ storeGeneration: 10, inSync: [{ member: "b~1", addedVersion: 5 }], ...record }],
    departed: departure ? [{ name: "a", incarnation: 1, reason: "evicted", ...departure }] : [],
  };
  return judgeReplica(state, 0, { ...written().local, ...changes }, start).reason;
}

describe("the proof for deleting a replica", () => {
  const empty = { storeGeneration: undefined };
  const snapshot = (epoch, position) => ({ epoch, from: { position, epoch } });
  const cases = [
    ["another in-sync replica", {}, "replicated"],
    ["no other in-sync replica", { record: { inSync: [{ member: "a~1", addedVersion: 5 }] } }],
    ["an eviction", { departure: {} }, "replicated"],
    ["an eviction beside a loaded replica", { departure: { uncompared: true } }],
    ["a partition that started empty", { record: empty }],
    ["a removal", { departure: { reason: "removed" } }, "replicated"],
    ["a removal that gave up the data", { record: empty, departure: { reason: "removed" } }],
    ["a namesake's eviction", { departure: { uncompared: true, incarnation: 2 } }, "replicated"],
    ["a load", { record: { storeGeneration: 30, persistedGeneration: 10 } }, "persisted"],
    ["a load of later data", { record: { storeGeneration: 30, persistedGeneration: 11 } }],
    ["an older cluster state", { record: { storeGeneration: 9, persistedGeneration: 9 } }],
    ["a later loss", { record: { lossVersion: 21 } }],
    ["an earlier loss", { record: { lossVersion: 20 } }, "replicated"],
    [
      "a loss after a comparison",
      { record: { lossVersion: 21 }, local: { reportedIndex: 3 } },
      "replicated",
    ],
    ["a loss after an outdated comparison", {
      record: { lossVersion: 21 },
      local: { reportedIndex: 2 },
    }],
    ["a snapshot with all commits", { start: snapshot(30, 3) }, "replicated"],
    ["a snapshot that lacks a commit", { start: snapshot(30, 2) }],
    ["a late snapshot of the same leader", { start: snapshot(20, 2) }, "replicated"],
    ["a leader that contradicts it", { start: snapshot(30, 9), local: { hasDiverged: true } }],
  ];
  for (const [name, situation, reason] of cases) {
    it(`is ${reason ?? "missing"} after ${name}`, () => assertEquals(reasonOf(situation), reason));
  }

  describe("with timelines", () => {
    const A = { id: "A", parent: "", fork: { position: 0, epoch: 0 }, version: 0 };
    const forkAt = (position) => ({
      epoch: 30,
      timelines: [A, { id: "B", parent: "A", fork: { position, epoch: 20 }, version: 0 }],
    });
    const flagged = {
      ...NO_STATE,
      partitions: [{ storeGeneration: 10, inSync: [], lossVersion: 21 }],
      departed: [{ name: "a", incarnation: 1, reason: "evicted", uncompared: true }],
    };

    /** What the disk sees of a drop. The replica also has two writes that are not known to be committed. */
    function dropped(history, timelines = [A]) {
      const { replicas, local } = written(), steps = [];
      Object.assign(local, { hasDiverged: true }).replica.timelines = timelines;
      for (const position of [4, 5]) {
        local.replica.put({ position, epoch: 20, timeMs: 0, writes: [["s\0k", "1"]] });
      }
      replicas.attach(
        { add: ([type]) => steps.push(type) },
        () => steps.push("copy"),
        ({ changes }) => steps.push(changes.map(({ position }) => position)),
      );
      replicas.drop(0, (local) => judgeReplica(flagged, 0, local, undefined, history));
      return steps;
    }

    it("depends on the fork alone", () => {
      assertEquals([5, 4, 3, 2].map((position) => dropped(forkAt(position))), [
        ["drop"],
        [[5], "drop"],
        [[4, 5], "drop"],
        ["copy", "drop"],
      ]);
    });

    it("is missing if the leader has none", () =>
      assertEquals(dropped(undefined), ["copy", "drop"]));

    it("depends on the end of a shared epoch for a replica that has none", () => {
      const ending = (position, epoch) => ({
        epoch: 30,
        timelines: [{ ...A, fork: { position: 9, epoch: 25 }, earlier: [{ position, epoch }] }],
      });
      assertEquals([[5, 20], [4, 20], [2, 20], [5, 21]].map((end) => dropped(ending(...end), [])), [
        ["drop"],
        [[5], "drop"],
        ["copy", "drop"],
        ["copy", "drop"],
      ]);
    });
  });

  it("is asserted", () => {
    for (
      const proof of [
        { reason: "empty", entries: 1 },
        { reason: "replicated", holders: [] },
        { reason: "committed", cluster: "" },
        { reason: "persisted", sinceVersion: 0 },
        { doubt: "none" },
      ]
    ) assertThrows(() => deleteDurable(proof, () => {}), InvariantError);
  });

  it("cannot be bypassed by any record", () => {
    for (const record of [["drop", 0], ["make", 0, "a~1#6", 10, false], ["cluster", "other"]]) {
      const { replicas } = written();
      replicas.attach({ add() {} }, () => {});
      assertThrows(() => replicas.apply(record), InvariantError);
    }
  });

  it("is replaced by one copy of the files, which a later write outdates", () => {
    const { replicas, local } = written();
    const steps = [];
    replicas.attach({ add: ([type]) => steps.push(type) }, (why) => steps.push(why));
    replicas.setAside("first");
    replicas.setAside("unchanged");
    local.replica.put({ position: 4, epoch: 20, timeMs: 0, writes: [["s\0new", "1"]] });
    replicas.drop(0, () => ({ doubt: "second" }));
    assertEquals(steps, ["first", 0, "second", "drop"]);
  });
});
