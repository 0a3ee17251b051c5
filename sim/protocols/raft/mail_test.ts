import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { RaftInput } from "../../../raft/core/contract.ts";
import { draw } from "../../campaign/swarm.ts";
import { raft } from "../raft.ts";
import { Group } from "./group.ts";

/** Sends a snapshot from n0 to n1, whose disk takes a second to keep it. @returns The group, and what n0 is told of its end. */
function sending() {
  const group = new Group(draw(raft, { seed: 1, nodes: 3 }));
  for (const { slot } of group.machines) group.start(slot);
  const sender = group.at(0)!;
  const told: RaftInput[] = [];
  sender.feed = (input) => {
    if (input.type === "snapshotSent") told.push(input);
  };
  group.machines[1]!.diskUs.sync = 500_000;
  const meta = { ...sender.status, index: 1, term: 1, id: "s1" };
  const state = sender.registers.serialize();
  group.network.sendSnapshot(sender, { node: "n1", term: 1 }, { meta, state });
  return { group, told };
}

describe("Mail: the sender of a snapshot learns", () => {
  it("that it is kept, and not before", () => {
    const { group, told } = sending();
    group.simulation.run(900_000);
    assertEquals(told, []);
    group.simulation.run(1_200_000);
    assertEquals(told, [{ type: "snapshotSent", node: "n1", ok: true }]);
  });

  it("that the receiver died before it was kept", () => {
    const { group, told } = sending();
    group.simulation.run(900_000);
    group.crash(1);
    group.start(1);
    group.simulation.run(1_200_000);
    assertEquals(told, [{ type: "snapshotSent", node: "n1", ok: false }]);
  });
});
