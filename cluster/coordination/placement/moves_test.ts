// @ts-nocheck: test code
import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { describe, it } from "node:test";
import { type Move, nextMoves, type PartitionId, plan } from "./mod.ts";

const max = (names: readonly string[]) =>
  Math.max(0, ...names.map((name) => names.filter((other) => other === name).length));

describe("nextMoves()", () => {
  it("starts as many moves as possible, with two from and to each member", () => {
    const members = Array.from({ length: 6 }, (_, i) => ({ name: `m${i}` }));
    const settings = { partitions: 64, replicas: 3 };
    const before = plan({ ...settings, members: members.slice(1) });
    const { repairs } = plan({
      ...settings,
      members: members.slice(0, 5),
      current: before.replicas.map((replicas) => ({ replicas })),
    });
    let waiting = repairs;
    let running: readonly Move[] = [];
    let rounds = 0;
    while (waiting.length > 0) {
      const begun = nextMoves(waiting, running);
      waiting = waiting.filter((move) => !begun.includes(move));
      running = [...running, ...begun];
      assertLessOrEqual(max(running.map(({ to }) => to)), 2);
      assertLessOrEqual(max(running.map(({ sources }) => sources[0]!)), 2);
      assertEquals(nextMoves(waiting, running), []);
      running = running.slice(1); // one is over
      assertLess(rounds++, repairs.length);
    }
    assert(rounds > 1);
  });

  it("runs one move per partition, and needs no source for an empty one", () => {
    const move = (partition: number, to: string): Move => ({
      partition: partition as PartitionId,
      from: undefined,
      to,
      sources: [],
    });
    const waiting = [move(0, "a"), move(0, "b"), move(1, "b"), move(2, "c"), move(3, "a")];
    assertEquals(nextMoves(waiting, []), [0, 2, 3, 4].map((i) => waiting[i]!));
    assertEquals(nextMoves(waiting, [], { perMember: 1 }), [0, 2, 3].map((i) => waiting[i]!));
  });
});
