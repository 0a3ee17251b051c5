// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { InheritedEpochs } from "./inherited_epochs.ts";

/** The partitions from which a member resigns, when the leader's epoch is 10. */
function resigned(replicaEpoch, version) {
  const partitions = [];
  const context = {
    local: { member: "b~1" },
    propose: () => Promise.resolve(),
    leaderships: { resign: (partition) => partitions.push(partition) },
  };
  const replicas = { all: new Map([[0, { replica: { epoch: replicaEpoch } }]]) };
  new InheritedEpochs(context, replicas).update({
    version,
    partitions: [{ leader: { epoch: 10 } }],
  });
  return partitions;
}

describe("a leader whose replica has seen a later epoch", () => {
  it("resigns if the state has passed that epoch without issuing it", () => {
    assertEquals([resigned(20, 20), resigned(20, 30)], [[0], [0]]);
  });

  it("waits while its state lags, and stays if the epoch is its own", () => {
    assertEquals([resigned(20, 19), resigned(10, 30)], [[], []]);
  });
});
