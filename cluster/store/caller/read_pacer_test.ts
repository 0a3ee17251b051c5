// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Pacer } from "../../../kit/scheduling/pacer.ts";
import { ReadPacer } from "./read_pacer.ts";

function turns() {
  let nowMs = 0;
  const deferred = [];
  const environment = { clock: { now: () => nowMs }, defer: (act) => deferred.push(act) };
  const reads = new ReadPacer({ ...environment, pacer: new Pacer(environment) });
  /** Reads until one must wait, ends the turn, and returns how many did not wait. */
  return async function readTurn(costMs) {
    let count = 0, wait;
    for (; count < 100_000 && (wait = reads.admit(nowMs)) === undefined; count++) nowMs += costMs;
    assertEquals(reads.admit(nowMs += 5), wait, "a later read overtook it");
    for (const act of deferred.splice(0)) act();
    await wait;
    return count;
  };
}

describe("ReadPacer", () => {
  it("lets costly handlers read at once until the slice of user code has ended", async () => {
    const readTurn = turns();
    assertEquals([await readTurn(0.5), await readTurn(0.5), await readTurn(30)], [50, 50, 1]);
  });

  it("ends a turn of frequent reads after a quarter of a millisecond, and seven reads at least", async () => {
    const readTurn = turns();
    assertEquals([await readTurn(1 / 16), await readTurn(1 / 1_024)], [7, 256]);
  });
});
