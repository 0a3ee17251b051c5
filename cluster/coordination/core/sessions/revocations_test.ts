// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { withRevocations } from "./revocations.ts";

const members = [
  { id: "a", session: { number: 1 } },
  { id: "b", session: { number: 2 } },
  { id: "c" },
];
const on = (names, more) => ({
  storeGeneration: 5,
  inSync: [...names].map((member) => ({ member, addedVersion: 3 })),
  ...more,
});
const partitions = [
  on("abc"),
  on("ab"),
  on("ab", { recovering: true }),
  on("ab", { storeGeneration: undefined }),
];
const before = { level: 3, version: 9, members, partitions };
const after = { ...before, version: 10, partitions: partitions.map(() => on("a")) };
const revocations = [{ session: 2, version: 10, partitions: [0, 1] }];

describe("a revocation", () => {
  it("starts when a live member loses a replica that it may read, from level 3 on", () => {
    assertEquals(withRevocations(before, after, { type: "assign" }).revocations, revocations);
    assertEquals(withRevocations({ ...before, level: 2 }, after, { type: "assign" }), after);
  });

  it("ends only with its confirmation or its session", () => {
    const state = { ...after, revocations };
    const next = (command, more) =>
      withRevocations(state, { ...state, ...more }, command).revocations;
    assertEquals(next({ type: "revoked", session: 2, through: 9 }), revocations);
    assertEquals(next({ type: "revoked", session: 1, through: 10 }), revocations);
    assertEquals(next({ type: "revoked", session: 2, through: 10 }), undefined);
    assertEquals(next({ type: "end" }, { members: [members[0], { id: "b" }] }), undefined);
  });
});
