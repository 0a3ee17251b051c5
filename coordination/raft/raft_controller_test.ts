// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { formsQuorum } from "./raft_controller.ts";

const leader = (voters, votersOutgoing = []) => ({
  id: "a.1",
  role: "leader",
  term: 5,
  config: { voters: [...voters].map((name) => `${name}.1`), votersOutgoing },
});

describe("formsQuorum", () => {
  it("holds for a leader and another of at most three voters", () => {
    assertEquals(
      ["a", "ab", "abc", "abcd", "abcde"].map((voters) => formsQuorum(leader(voters), "b", 5)),
      [true, true, true, false, false],
    );
  });

  it("counts neither a learner, nor the leader twice, nor a leader that has no vote", () => {
    assertEquals(formsQuorum(leader("abc"), "d", 5), false);
    assertEquals(formsQuorum(leader("abc"), "a", 5), false);
    assertEquals(formsQuorum(leader("bcd"), "b", 5), false);
  });

  it("fails in another term or role, and during a change of voters", () => {
    assertEquals(formsQuorum(leader("abc"), "b", 6), false);
    assertEquals(formsQuorum({ ...leader("abc"), role: "follower" }, "b", 5), false);
    assertEquals(formsQuorum(leader("abc", ["d.1"]), "b", 5), false);
  });
});
