// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ANNOUNCEMENT } from "../../codec.ts";
import { profile } from "../../core/_harness.ts";
import { MemberRoster } from "./roster.ts";

const LAYOUT = { partitions: 4, hash: "xxh64" };

function peer(name, protocols, down = false) {
  const own = { ...profile(`${name}:1`), ...LAYOUT, leaving: false, completeReplicas: "0" };
  return { name, down, text: JSON.stringify(ANNOUNCEMENT.encode({ ...own, protocols })) };
}

describe("MemberRoster", () => {
  it("ignores the peers of earlier protocols, and names those that run", () => {
    const roster = new MemberRoster(60_000);
    const all = [peer("a", [9, 9]), peer("b", [1, 9]), peer("c", [1, 8]), peer("d", undefined)];
    const members = roster.update([...all, peer("e", [1, 8], true)], LAYOUT, 0);
    assertEquals(
      [members.map(({ name }) => name), roster.old.map(({ name }) => name)],
      [["a", "b"], ["c", "d"]],
    );
  });
});
