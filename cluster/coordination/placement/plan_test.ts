// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { type PlacementMember, type Plan, plan, type ReplicaSet } from "./mod.ts";

const named = (count: number): PlacementMember[] =>
  Array.from({ length: count }, (_, i) => ({ name: `node-${i}` }));

const carriedOut = ({ replicas }: Plan): ReplicaSet[] => replicas.map((replicas) => ({ replicas }));

const copiesIn = ({ repairs, moves }: Plan) => repairs.length + moves.length;

/** How many partitions each member has, and how many it leads. */
function loads({ replicas }: Plan, members: readonly PlacementMember[]) {
  const holds = new Map(members.map(({ name }) => [name, 0]));
  const leads = new Map(holds);
  for (const names of replicas) {
    leads.set(names[0]!, leads.get(names[0]!)! + 1);
    for (const name of names) holds.set(name, holds.get(name)! + 1);
  }
  return { holds: [...holds.values()], leads: [...leads.values()] };
}

const spread = (counts: readonly number[]) => Math.max(...counts) - Math.min(...counts);

describe("plan()", () => {
  it("members that come and go: loads differ by 1, and a newcomer costs its share only", () => {
    for (const partitions of [1, 7, 64, 250]) {
      for (const replicas of [1, 2, 3, 5]) {
        let current: ReplicaSet[] = [];
        for (const count of [1, 2, 3, 4, 5, 6, 10, 11, 10, 9, 3, 2]) {
          const members = named(count);
          const before = current[0]?.replicas.length ?? 0;
          const result = plan({ members, partitions, replicas, current });
          const { holds, leads } = loads(result, members);
          assertLessOrEqual(spread(holds), 1);
          assertLessOrEqual(spread(leads), 1);
          if (before === replicas && [4, 5, 6, 11].includes(count) && current.length > 0) {
            assertEquals(copiesIn(result), Math.floor(partitions * replicas / count));
          }
          current = carriedOut(result);
        }
      }
    }
  });

  it("spreads a newcomer's transfers over the leaders, however the cluster has grown", () => {
    for (const counts of [[3, 4], [1, 3, 4], [1, 2, 3, 4]]) {
      let result;
      for (const count of counts) {
        const current = result && carriedOut(result);
        result = plan({ members: named(count), partitions: 64, replicas: 3, current });
      }
      const sent = named(3).map(({ name }) =>
        result.moves.filter(({ sources }) => sources[0] === name).length
      );
      assertLessOrEqual(spread(sent), 4, `${counts}: ${sent}`);
    }
  });

  it("weights set shares, up to one replica of every partition", () => {
    const members = [{ name: "a", weight: 1_000 }, { name: "b", weight: 2 }, { name: "c" }];
    const { holds, leads } = loads(plan({ members, partitions: 60, replicas: 2 }), members);
    assertEquals(holds, [60, 40, 20]);
    assertEquals(leads, [30, 20, 10]);
  });

  it("three zones of any size hold one replica each", () => {
    const members = named(7).map(({ name }, i) => ({ name, zone: "aaabbbc"[i]! }));
    const { replicas } = plan({ members, partitions: 64, replicas: 3 });
    const zoneOf = new Map(members.map(({ name, zone }) => [name, zone]));
    for (const names of replicas) {
      assertEquals(names.map((name) => zoneOf.get(name)).sort(), ["a", "b", "c"]);
    }
  });

  it("a plan that was carried out leaves nothing to do, whatever the order of members", () => {
    const members = named(9).map(({ name }, i) => ({
      name,
      zone: `zone-${i % 4}`,
      weight: 1 + i % 3,
    }));
    const first = plan({ members, partitions: 100, replicas: 3 });
    const again = plan({
      members: members.toReversed(),
      partitions: 100,
      replicas: 3,
      current: carriedOut(first),
    });
    assertEquals(again, {
      replicas: first.replicas,
      repairs: [],
      moves: [],
      surplus: [],
      lost: [],
    });
    assertEquals(plan({ members: members.toReversed(), partitions: 100, replicas: 3 }), first);
  });

  it("a member that is down keeps its replicas but leads nothing", () => {
    const members = named(6);
    const before = plan({ members, partitions: 64, replicas: 3 });
    const silent = members.map(({ name }, i) => ({ name, live: i !== 2 }));
    const during = plan({
      members: silent,
      partitions: 64,
      replicas: 3,
      current: carriedOut(before),
    });
    assertEquals([copiesIn(during), during.surplus.length], [0, 0]);
    assert(during.replicas.every(([leader]) => leader !== "node-2"));
    const after = plan({ members, partitions: 64, replicas: 3, current: carriedOut(during) });
    assertEquals([copiesIn(after), after.surplus.length], [0, 0]);
  });

  it("repairs a partition with fewer than `minReplicas` live replicas", () => {
    const members = named(5).map(({ name }, i) => ({ name, live: i > 1 }));
    const current = [{ replicas: ["node-0", "node-1", "node-2"] }];
    const input = { members, partitions: 1, replicas: 3, current };
    assertEquals(copiesIn(plan({ ...input, minReplicas: 1 })), 0);
    const { repairs, replicas: [names] } = plan({ ...input, minReplicas: 2 });
    assertEquals(repairs.map(({ from, sources }) => [from, sources]), [["node-1", ["node-2"]]]);
    assertEquals(names!.length, 3);
    assertEquals(copiesIn(plan({ ...input, minReplicas: 3 })), 2);
  });

  it("empties a draining member first and assigns it nothing", () => {
    const members = named(6);
    const before = plan({ members: members.slice(0, 5), partitions: 64, replicas: 3 });
    const result = plan({
      members: members.map(({ name }, i) => ({ name, weight: i === 0 ? 0 : 1 })),
      partitions: 64,
      replicas: 3,
      current: carriedOut(before),
    });
    assert(result.replicas.every((names) => !names.includes("node-0")));
    const held = before.replicas.filter((names) => names.includes("node-0")).length;
    assertEquals(result.moves.slice(0, held).map(({ from }) => from), Array(held).fill("node-0"));
    assertEquals(result.repairs, []);
  });

  it("nothing is taken from the last members, though they drain", () => {
    const current = [{ replicas: ["a", "b"] }];
    const draining = [{ name: "a", weight: 0 }, { name: "b", weight: 0 }];
    const nowhere = { partitions: 1, replicas: 2, current };
    assertEquals(plan({ ...nowhere, members: draining }).replicas, [["a", "b"]]);
    const silent = [...draining, { name: "c", live: false }];
    assertEquals(plan({ ...nowhere, members: silent }).replicas, [["a"]]);
  });

  it("names the sources of moves, reports lost partitions and leaves offline ones alone", () => {
    const members = [{ name: "a" }, { name: "b" }, { name: "c", live: false }, { name: "d" }];
    const { repairs, replicas, lost } = plan({
      members,
      partitions: 4,
      replicas: 2,
      current: [
        { replicas: ["gone", "b"] },
        { replicas: ["gone"] },
        { replicas: ["c"], lagging: ["a"] },
      ],
    });
    const sources = (partition: number) =>
      repairs.filter((move) => move.partition === partition).map(({ sources }) => sources);
    assertEquals(sources(0), [["b"]]);
    assertEquals(sources(1), [[], []]);
    assertEquals(sources(2), []);
    assertEquals(replicas[2], ["c", "a"]);
    assertEquals(sources(3), [[], []]);
    assertEquals(lost as readonly number[], [1]);
  });

  it("continues a transfer that has started", () => {
    const members = named(4);
    const before = plan({ members: members.slice(0, 3), partitions: 16, replicas: 2 });
    const input = { members, partitions: 16, replicas: 2 };
    const first = plan({ ...input, current: carriedOut(before) });
    const begun = first.moves.slice(0, 3);
    const current = carriedOut(before).map(({ replicas }, partition) => ({
      replicas,
      lagging: begun.filter((move) => move.partition === partition).map(({ to }) => to),
    }));
    const second = plan({ ...input, current });
    assertEquals(second.moves.length, first.moves.length - begun.length);
    assertEquals(second.surplus.length, begun.length);
    for (const { partition, to } of begun) assert(second.replicas[partition]!.includes(to));
  });

  it("replanning after every step adds no moves or leader changes", () => {
    const input = { members: named(6), partitions: 32, replicas: 3 };
    let current = carriedOut(plan({ ...input, members: named(5) }));
    const first = plan({ ...input, current });
    const changes =
      first.replicas.filter(([leader], i) => leader !== current[i]!.replicas[0]).length;
    let [replicaCount, led] = [0, 0];
    for (let next = first;; next = plan({ ...input, current })) {
      const [move] = next.moves;
      const surplus = next.surplus.find(({ partition, member }) =>
        current[partition]!.replicas[0] !== member
      );
      const handed = next.replicas.findIndex(([leader], i) =>
        leader !== current[i]!.replicas[0] && current[i]!.replicas.includes(leader!)
      );
      const change = (partition: number, to: (replicas: readonly string[]) => string[]) => {
        current = current.with(partition, { replicas: to(current[partition]!.replicas) });
      };
      if (handed >= 0) {
        const leader = next.replicas[handed]![0]!;
        change(handed, (names) => [leader, ...names.filter((name) => name !== leader)]);
        led++;
      } else if (surplus !== undefined) {
        change(surplus.partition, (names) => names.filter((name) => name !== surplus.member));
      } else if (move !== undefined) {
        change(move.partition, (names) => [...names, move.to]);
        replicaCount++;
      } else break;
      assertLessOrEqual(replicaCount + led, copiesIn(first) + changes);
    }
    assertEquals([replicaCount, led], [copiesIn(first), changes]);
  });

  it("results are frozen, and input stays as it was", () => {
    const members = Object.freeze(named(4).map(Object.freeze)) as readonly PlacementMember[];
    const current = Object.freeze([
      Object.freeze({ replicas: Object.freeze(["node-3", "node-1"]) }),
    ]);
    const result = plan({ members, partitions: 4, replicas: 3, current });
    const frozen = (value: unknown): boolean =>
      typeof value !== "object" || value === null ||
      Object.isFrozen(value) && Object.values(value).every(frozen);
    assert(frozen(result));
    assertEquals(current[0]!.replicas, ["node-3", "node-1"]);
  });

  it("numbers out of range are refused", () => {
    const input = { members: named(3), partitions: 4, replicas: 3 };
    for (
      const wrong of [
        { partitions: 0 },
        { partitions: 4_097 },
        { replicas: 8 },
        { minReplicas: 4 },
        { members: [{ name: "a", weight: -1 }] },
        { members: [{ name: "a", weight: NaN }] },
      ]
    ) assertThrows(() => plan({ ...input, ...wrong }), RangeError, "Cannot plan partitions");
  });
});
