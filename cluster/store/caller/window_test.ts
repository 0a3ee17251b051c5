// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { SendWindow } from "./window.ts";

const MIB = 1024 * 1024;

/** A window, and its calls in flight, oldest first. */
function start() {
  const inFlight = [];
  const window = new SendWindow((call) => inFlight.push(call));
  const add = (partition, bytes, more) =>
    window.add({ partition, bytes, sequence: 0, operation: { type: "set" }, ...more });
  const finish = (at) => {
    const [call] = inFlight.splice(at, 1);
    window.release(Object.assign(call, { isFinished: true }));
    return call;
  };
  return { inFlight, add, finish };
}

describe("SendWindow", () => {
  it("starves none of 64 callers that keep writing large values", () => {
    const { inFlight, add, finish } = start();
    let added = 0;
    const write = () => add(added * 37 % 128, 500_000, { number: added++ });
    for (let i = 0; i < 64; i++) write();
    for (let finished = 0; finished < 2_000; finished++, write()) {
      assertEquals(inFlight.length, 17);
      assertEquals(finish(0).number, finished);
    }
  });

  it("admits every call in its partition's order, and bounds the large ones in flight", async () => {
    const bytes = fc.constantFrom(500, 100_000, MIB);
    const steps = fc.array(fc.tuple(fc.nat(24), bytes, fc.nat(99)), {
      maxLength: 300,
      size: "max",
    });
    await fc.assert(fc.property(steps, (steps) => {
      const { inFlight, add, finish } = start();
      const finished = [];
      steps.forEach(([partition, bytes, draw], number) => {
        add(partition, bytes, { number });
        if (draw < 40) finished.push(finish(draw % inFlight.length));
        assert(inFlight.reduce((sum, call) => sum + call.bytes, 0) < 9.1 * MIB);
      });
      while (inFlight.length > 0) finished.push(finish(0));
      assertEquals(finished.length, steps.length);
      const sent = new Map();
      for (const { partition, sequence } of finished.sort((a, b) => a.number - b.number)) {
        assertEquals(sequence, (sent.get(partition) ?? 0) + 1);
        sent.set(partition, sequence);
      }
    }));
  });
});
