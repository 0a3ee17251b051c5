// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { RaftInput } from "../../../raft/core/contract.ts";
import { draw } from "../../campaign/swarm.ts";
import { raft } from "../raft.ts";
import { Group } from "./group.ts";

/** Sends a snapshot from n0 to n1, which takes 1 s to store it, and records the reports to n0. */
function sending() {
  const group = new Group(draw(raft, { seed: 1, nodes: 3 }));
  for (const { slot } of group.machines) group.start(slot);
  const sender = group.at(0)!;
  const reported: RaftInput[] = [];
  sender.feed = (input) => {
    if (input.type === "snapshotSent") reported.push(input);
  };
  group.machines[1]!.diskUs.sync = 500_000;
  const meta = { ...sender.status, index: 1, term: 1, id: "s1" };
  const state = sender.registers.serialize();
  group.network.sendSnapshot(sender, { node: "n1", term: 1 }, { meta, state });
  return { group, reported };
}

describe("snapshot transfer", () => {
  it("reports success only after the snapshot is stored", () => {
    const { group, reported } = sending();
    group.simulation.run(900_000);
    assertEquals(reported, []);
    group.simulation.run(1_200_000);
    assertEquals(reported, [{ type: "snapshotSent", node: "n1", ok: true }]);
  });

  it("reports failure if the receiver crashes before storing the snapshot", () => {
    const { group, reported } = sending();
    group.simulation.run(900_000);
    group.crash(1);
    group.start(1);
    group.simulation.run(1_200_000);
    assertEquals(reported, [{ type: "snapshotSent", node: "n1", ok: false }]);
  });
});
