// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Tombstones } from "./tombstones.ts";
import { ALIVE, DEAD, type Member } from "./member.ts";
import { MemberTable } from "./member_table.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

function member(name: string, fields: Partial<Member> = {}): Member {
  return {
    name,
    addr: new Uint8Array(4),
    port: 1,
    address: "0.0.0.0:1",
    otherMeta: undefined,
    generation: 1,
    vsn: new Uint8Array(6),
    incarnation: 3,
    state: ALIVE,
    changedAt: 0,
    formerIncarnation: -1,
    suspicion: undefined,
    index: 0,
    ...fields,
  };
}

function table(count: number): MemberTable {
  const members = new MemberTable(seeded(count));
  for (let i = 0; i < count; i++) members.insert(member(`n${i}`));
  return members;
}

describe("MemberTable", () => {
  it("keeps list, index, names and counts consistent", () => {
    const members = table(20);
    for (let i = 0; i < 20; i += 3) members.remove(members.named(`n${i}`)!);
    members.turn(members.named("n1")!, DEAD, 5);
    members.shuffle();
    assertEquals([members.size, members.count(ALIVE), members.count(DEAD)], [13, 12, 1]);
    members.list.forEach((each, i) => assertEquals(each.index, i));
    assertEquals(new Set(members.list).size, 13);
    assertEquals(members.named("n0"), undefined);
  });

  it("pick() finds every matching member of a small table", () => {
    const members = table(5);
    for (let i = 0; i < 50; i++) {
      const picked = members.pick(3, ({ name }) => name !== "n0" && name !== "n1");
      assertEquals(picked.map(({ name }) => name).sort(), ["n2", "n3", "n4"]);
    }
  });

  it("pick() samples distinct matching members of a large table uniformly", () => {
    const members = table(50);
    const seen = new Map<string, number>();
    for (let i = 0; i < 5000; i++) {
      const picked = members.pick(3, ({ name }) => name !== "n7");
      assertEquals(new Set(picked).size, 3);
      for (const { name } of picked) seen.set(name, (seen.get(name) ?? 0) + 1);
    }
    assertEquals(seen.size, 49);
    // 306 expected; six standard deviations are 105.
    for (const [name, times] of seen) assert(times > 200 && times < 411, `${name}: ${times}`);
  });

  it("pick() is empty when no member matches", () => {
    assertEquals(table(30).pick(3, () => false), []);
  });
});

describe("Tombstones", () => {
  const check = (
    names: Tombstones,
    update: readonly [number | undefined, number],
    now: number,
  ) =>
    names.check(
      { name: "x", generation: update[0], incarnation: update[1] },
      { now, verifyEveryMs: 100 },
    );

  it("admits unknown names, newer generations and higher incarnations", () => {
    const names = new Tombstones(1000, 10);
    assertEquals(check(names, [1, 1], 0), "admit");
    names.remember(member("x"), 0);
    assertEquals(check(names, [2, 1], 1), "admit");
    names.remember(member("x"), 0);
    assertEquals(check(names, [1, 4], 1), "admit");
    assertEquals(names.size, 0);
  });

  it("requests rate-limited pings for the reaped incarnation and older generations", () => {
    const names = new Tombstones(1000, 10);
    names.remember(member("x"), 0);
    assertEquals(
      [check(names, [1, 3], 1), check(names, [1, 3], 2), check(names, [0, 9], 2)],
      ["verify", "stale", "stale"],
    );
    // Only this node saw the duplicate with the newer generation, so the older one may still be
    // running.
    assertEquals(check(names, [0, 9], 101), "verify");
    assertEquals(check(names, [0, 9], 102), "stale");
    names.remember(member("x"), 0);
    assertEquals(
      [check(names, [1, 2], 101), check(names, [undefined, 1], 101)],
      ["verify", "admit"],
    );
  });

  it("expires tombstones, and evicts the oldest at capacity", () => {
    const names = new Tombstones(1000, 3);
    names.remember(member("x"), 0);
    assertEquals(check(names, [1, 1], 1000), "admit");
    for (let i = 0; i < 5; i++) names.remember(member(i === 0 ? "x" : `y${i}`), 0);
    assertEquals([names.size, check(names, [1, 1], 1)], [3, "admit"]);
  });

  it("keeps no tombstone for a member without a generation", () => {
    const names = new Tombstones(1000, 3);
    names.remember(member("x", { generation: undefined }), 0);
    assertEquals(names.size, 0);
  });
});
