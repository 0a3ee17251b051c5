import { assert, assertEquals } from "@std/assert";
import fc from "fast-check";
import { describe, it } from "node:test";
import type { Answer, Append, Change, Table } from "./change.ts";
import { Copy } from "./copy.ts";
import { Reign } from "./reign.ts";

const table = (reign: number, leader: string, more: Partial<Table> = {}): Table => ({
  number: reign,
  leader,
  reign,
  synced: ["a#1", "b#1", "c#1"],
  behind: [],
  down: [],
  floor: 2,
  ...more,
});
const entries = (copy: Copy) =>
  copy.entries.keys().map((key) => [key, copy.entries.get(key)!.text]).sort();

/** What may happen to one message: it arrives and is answered, only arrives, or is lost; or somebody writes, or another one leads. */
const steps = fc.array(
  fc.record({
    to: fc.nat(2),
    fate: fc.constantFrom("answered", "answered", "heard", "lost", "write", "write", "leads"),
  }),
  { maxLength: 80 },
);

describe("Reign", () => {
  it("what is confirmed stays, on every copy, whoever leads next and whatever is lost", () => {
    fc.assert(
      fc.property(steps, (steps) => {
        const names = ["a#1", "b#1", "c#1"];
        const copies = new Map(names.map((name) => [name, new Copy(true)]));
        const confirmed = new Map<number, Change>();
        let reign = new Reign(copies.get("a#1")!, table(1, "a#1"), 0, 1_000);
        let leader = "a#1";
        let written = 0;
        const look = () => {
          for (const copy of copies.values()) {
            for (let at = 1; at <= copy.done; at++) {
              const change = copy.log.at(at)!;
              assertEquals(confirmed.get(at) ?? change, change);
              confirmed.set(at, change);
            }
          }
        };
        for (const { to, fate } of steps) {
          const name = names[to]!;
          if (fate === "write") {
            reign.append([[`key-${written % 3}`, String(++written)]], undefined, written);
          } else if (fate === "leads") {
            leader = name;
            reign = new Reign(copies.get(name)!, table(reign.number + 1, name), written, 1_000);
          } else if (name !== leader && fate !== "lost") {
            const message = reign.messageFor(name, written);
            const answer = copies.get(name)!.receive(message);
            if (fate === "answered") reign.answered(message, answer, written);
            reign.settle();
          }
          look();
        }
        for (let round = 0; round < 6; round++) {
          for (const name of names.filter((name) => name !== leader)) {
            const message = reign.messageFor(name, written);
            reign.answered(message, copies.get(name)!.receive(message), written);
            reign.settle();
            look();
          }
        }
        assert(reign.ready);
        const [first, ...others] = names.map((name) => entries(copies.get(name)!));
        for (const other of others) assertEquals(other, first);
      }),
      { numRuns: 200, seed: 1 },
    );
  });

  it("waits for enough copies, and has a silent one taken out only if enough stay", () => {
    const reign = new Reign(new Copy(true), table(1, "a#1"), 0, 1_000);
    const change = reign.append([["key", "1"]], undefined, 0);
    const has = (match: number): Answer => ({
      type: "has",
      match,
      have: match,
      whole: true,
      attempt: [0, 0],
    });
    const message: Append = reign.messageFor("b#1", 0);
    reign.messageFor("c#1", 0);
    reign.answered(message, has(change.position), 10);
    assertEquals(reign.settle(), []);
    assertEquals(reign.look(1_001), [{ type: "demote", copy: "c#1", number: 1 }]);
    const without = table(1, "a#1", { number: 2, synced: ["a#1", "b#1"], behind: ["c#1"] });
    assertEquals(reign.update(without).length, 2);
    reign.messageFor("b#1", 2_000);
    assertEquals(reign.look(9_000), []);
  });

  describe("that goes on under the same token after its lease ran out", () => {
    const filling = table(1, "a#1", { synced: ["a#1"], behind: ["b#1"], floor: 1 });
    const exchange = (reign: Reign, other: Copy, nowMs = 0) => {
      const message = reign.messageFor("b#1", nowMs);
      return reign.answered(message, other.receive(message), nowMs);
    };

    it("waits for a copy whose promotion may still be committed", () => {
      const [own, other] = [new Copy(true), new Copy(true)];
      const first = new Reign(own, filling, 0, 1_000);
      assertEquals(exchange(first, other), [{ type: "promote", copy: "b#1", number: 1 }]);
      first.messageFor("b#1", 0);
      const second = new Reign(own, filling, 5_000, 1_000);
      assertEquals(second.ready, false);
      assertEquals(second.look(5_000), [], "the own pause is nobody's silence");
      exchange(second, other);
      assertEquals(second.settle().length, 1);
      assert(new Reign(own, { ...filling, number: 2 }, 6_000, 1_000).ready);
    });

    it("does not mix the pieces of two fillings", () => {
      const [own, other] = [new Copy(true), new Copy(false)];
      for (const [nowMs, key] of [[0, "old"], [20_000, "new"]] as const) {
        const [effect] = exchange(new Reign(own, filling, nowMs, 1_000), other, nowMs);
        assert(effect?.type === "fill");
        other.fill(effect.fill);
        const piece = { ...effect.fill, index: 0, isLast: false, till: own.done, writers: [] };
        other.piece({ ...piece, type: "piece", entries: [[key, "1", 1]] });
      }
      assertEquals(other.keys(), ["new"]);
    });
  });

  it("commits nothing with fewer in-sync replicas than the minimum", () => {
    const alone = { number: 1, reign: 1, leader: "a#1", synced: ["a#1"], behind: [], down: [] };
    const commits = (floor: number) => new Reign(new Copy(true), { ...alone, floor }, 0, 100).ready;
    assertEquals([commits(1), commits(2)], [true, false]);
  });

  it("a later leader is followed, an earlier one refused", () => {
    const copy = new Copy(true);
    const message = (reign: number) =>
      new Reign(new Copy(true), table(reign, "a#1"), 0, 1_000).messageFor("b#1", 0);
    assertEquals(copy.receive(message(2)).type, "has");
    assertEquals(copy.receive(message(1)), { type: "deposed", reign: 2 });
  });
});
