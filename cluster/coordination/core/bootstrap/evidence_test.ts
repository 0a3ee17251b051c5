// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { isLost } from "./evidence.ts";

const voters = (names) => [...names].map((name) => [`${name}~1`, `${name}:1`]);
const hello = (name, index, outgoing = "") => ({
  name,
  incarnation: 1,
  addr: `${name}:1`,
  probers: [],
  cluster: {
    id: "x.1",
    voters: voters("abc"),
    outgoing: voters(outgoing),
    position: [0, 1, index],
  },
});
const isLostWithoutA = (...hellos) => isLost("x.1", hellos, (addr) => addr === "a:1");

describe("a cluster whose only voter was lost while it added two", () => {
  const learner = hello("e", 9);

  it("is lost if only a learner has left the joint configuration", () => {
    assertEquals(isLostWithoutA(learner, hello("b", 8, "a"), hello("c", 8, "a")), true);
  });

  it("survives if a voter has left it, or may have", () => {
    assertEquals(isLostWithoutA(learner, hello("b", 8, "a"), hello("c", 9)), false);
    assertEquals(isLostWithoutA(learner, hello("b", 8, "a")), false);
  });
});
