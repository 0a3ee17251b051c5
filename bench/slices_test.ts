// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { alternate } from "./slices.ts";

describe("alternating slices", () => {
  it("keep the ratio of the sides on a machine that slows down steadily", async () => {
    let speed = 100;
    const means = await alternate(
      { a: 1, b: 1, c: 2 },
      4,
      (factor) => Promise.resolve({ rate: factor * (speed -= 4) }),
    );
    assertEquals(means, { a: { rate: 74 }, b: { rate: 74 }, c: { rate: 148 } });
  });

  it("give each side each place in the order", async () => {
    let order = "";
    await alternate({ a: "a", b: "b", c: "c" }, 6, (name) => (order += name, Promise.resolve({})));
    assertEquals(order, "abccba" + "bcaacb" + "cabbac");
  });
});
