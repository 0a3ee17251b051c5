// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Partition } from "./_harness.ts";
import { withData } from "./queries.ts";
import { stateKey } from "./records.ts";
import { shortenedError } from "./room.ts";

describe("a queue on a full member", () => {
  it("cuts an error by its stored bytes, and marks that", () => {
    const texts = ["no", "x".repeat(50), "语".repeat(50), "😀".repeat(50), "\x01".repeat(50)];
    assertEquals(
      texts.map((text) => shortenedError(text, 1)),
      ["no", "x".repeat(37), "语".repeat(12), "😀".repeat(9), "\x01".repeat(6)]
        .map((text) => `${text}…`),
    );
    assertEquals(shortenedError("no", 1.2), "…");
  });

  it("stops keeping details within the report that fills the budget", () => {
    const q = new Partition({});
    q.add("x y z");
    q.claim();
    Object.assign(q.step, { share: 0.5, budgetBytes: 10_000 });
    q.end("x y z", "failed", "no", "语".repeat(1_000));
    const hasDetails = (id) => q.read(stateKey("q", id)).includes("details");
    assertEquals([..."xyz"].map(hasDetails), [true, true, false]);
  });

  it("probes at doubling intervals while tasks fail, and claims two for each success", () => {
    const q = new Partition({});
    q.add("a b c d e f g h i j k l");
    Object.assign(q.step, { share: 1.42, isFull: true });
    assertEquals(
      [0, 999, 1, 1_999, 1].map((ms) => q.claimAfter(ms)),
      ["a", "", "b", "", "c"],
    );
    q.end("a", "failed", "no");
    assertEquals(q.claim(), "");
    q.end("b c", "done");
    assertEquals([q.claim(), q.claim()], ["d e f g", ""]);
    q.step.isFull = false;
    assertEquals(q.claim(), "h i j k l");
  });
});

it("the response to a repeated claim leaves out tasks that have since grown too large", () => {
  const tail = { get: () => ({ text: `[]${"x".repeat(2 ** 20)}` }) };
  const claimed = JSON.stringify([[..."abcdef"].map((id) => [id, 1, 1]), [0, 0]]);
  const lines = withData(tail, "q", claimed).split("\n").slice(1);
  assertEquals(lines.map(({ length }) => length / 2 ** 20), [1, 1, 1, 1, 0, 0]);
});
