// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Proposals } from "./proposals.ts";

describe("a leader's proposals", () => {
  it("request no second handoff while one is pending", async () => {
    const record = { version: 1 };
    const changes = [];
    const urgent = new Set();
    const proposals = new Proposals({
      state: { members: [], partitions: [record] },
      leaderships: { markUrgent: (partition) => urgent.add(partition) },
      defer: (task) => queueMicrotask(task),
      propose({ changes: [change] }) {
        changes.push(change.nextLeader ?? change.inSync);
        record.nextLeader = change.nextLeader ?? record.nextLeader;
        record.version++;
        return Promise.resolve();
      },
    });
    const propose = async (type, replica) => {
      const replicas = { inSync: ["a#1", "b#1", "c#1"], lagging: [] };
      proposals.add(0, { type, replica, version: record.version }, replicas);
      await Promise.resolve();
    };

    for (const replica of ["b#1", "b#1", "c#1"]) await propose("yield", replica);
    assertEquals([changes, [...urgent]], [["b"], [0]]);

    await propose("demote", "b#1");
    record.nextLeader = undefined;
    await propose("yield", "c#1");
    assertEquals(changes, ["b", ["a", "c"], "c"]);
  });

  it("begin no store on a member whose former directory is awaited, when they begin all others", async () => {
    const on = (member) => [{ member, addedVersion: 1 }];
    const partitions = [
      { inSync: on("a~1") },
      { inSync: on("a~1") },
      { inSync: [...on("a~1"), ...on("b~2")] },
      { inSync: [], displaced: on("b~1"), storeGeneration: 1 },
      ...Array(32).fill({ inSync: on("a~1"), storeGeneration: 1 }),
    ];
    let begun;
    const proposals = new Proposals({
      state: { members: [], partitions },
      leaderships: { epochOf: () => 1 },
      defer: (task) => queueMicrotask(task),
      propose: ({ epochs }) => Promise.resolve(begun = epochs.map(([partition]) => partition)),
    });
    await proposals.markStored(0, 1);
    assertEquals(begun, [0, 1]);
  });
});
