// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { NO_STATE } from "../state.ts";
import { holdsData, judgeRival } from "./rivals.ts";

const party = (addr, seeds, cluster = {}, more = {}) => ({
  ...{ addr, seeds: [...seeds], disk: false, ...more },
  cluster: { id: `${addr}.1`, position: [10, 1, 1], hasLeader: true, ...cluster },
});
const lone = (addr, seeds, kind = "empty", base = 10) =>
  party(addr, seeds, { lone: kind, position: [base, 1, 1] });
const LEADERLESS = { hasLeader: false };
const YOUNGER = { position: [20, 1, 1] };

describe("two clusters that meet", () => {
  const seed = lone("a", "a"), first = lone("a", "a", "written");
  for (
    const [what, own, other, verdicts] of [
      ["a lone seed yields", seed, party("b", "a"), ["yield", "report"]],
      ["also with data", lone("a", "a", "written"), party("b", "a"), ["yield", "report"]],
      ["also under an alias", seed, party("b", "x", {}, { toSeed: true }), ["yield", "report"]],
      ["also to a younger lone member", seed, lone("b", "a", "empty", 20), ["yield", "report"]],
      ["also to survivors", seed, party("b", "a", LEADERLESS), ["yield", undefined]],
      ["but not to a leftover directory", seed, party("b", "a", LEADERLESS, { disk: true }), []],
      ["nor to an empty log", seed, party("b", "a", { ...LEADERLESS, position: [0, 0, 0] }), []],
      ["a lone member that is no seed stays", lone("a", "b"), party("b", "b"), [
        "report",
        "report",
      ]],
      ["a seed with a peer stays", party("a", "a"), party("b", "a"), ["report", "report"]],
      ["data outranks age", lone("a", "ab"), lone("b", "ab", "written", 20), ["yield", "report"]],
      ["the younger yields", lone("a", "ab", "empty", 20), lone("b", "ab"), ["yield", "report"]],
      ["ids break a tie", lone("b", "ab"), lone("a", "ab"), ["yield", "report"]],
      ["data that was there first stays", first, party("b", "a", YOUNGER), ["report", "report"]],
      [
        "unless the other only looks younger",
        first,
        party("b", "a", { ...YOUNGER, id: "b.2-91" }),
        [
          "yield",
          "report",
        ],
      ],
      ["generations are no rivals", seed, party("b", "a", { id: "a.2-91c0" }), []],
      ["nor is a new process", seed, { addr: "b", seeds: ["a"], disk: false }, []],
    ]
  ) {
    it(what, () => {
      assertEquals([judgeRival(own, other), judgeRival(other, own)], [verdicts[0], verdicts[1]]);
    });
  }
});

describe("a cluster's data", () => {
  it("is a setting, a written partition or a paused queue, and no mere policy", () => {
    const states = [
      { settings: [{}] },
      { partitions: [{}, { hasData: true }] },
      { queues: [{ paused: true }] },
      { partitions: [{}], queues: [{ policy: {} }] },
    ];
    assertEquals(states.map((one) => holdsData({ ...NO_STATE, ...one })), [
      true,
      true,
      true,
      false,
    ]);
  });
});
