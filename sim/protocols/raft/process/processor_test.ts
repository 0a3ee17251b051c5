// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Simulation } from "../../../simulation.ts";
import { Processor } from "./processor.ts";

/** Creates a processor that logs each task with its run time and clock reading, in milliseconds. */
function processorAt(stepMs: number) {
  const simulation = new Simulation(1);
  const machine = { stepUs: stepMs * 1000 };
  const counted: string[] = [];
  const count = (situation: string): void => void counted.push(situation);
  const capture = (): number => simulation.now / 1000;
  const processor = new Processor({ machine, simulation, count, capture });
  const did: (readonly [string, number, number])[] = [];
  const enter = (name: string, canBeLost = false): void =>
    processor.enter(() => did.push([name, simulation.now / 1000, processor.captured]), canBeLost);
  return { simulation, machine, processor, counted, did, enter };
}

describe("Processor", () => {
  it("runs tasks immediately when steps take no time", () => {
    const { did, enter } = processorAt(0);
    enter("a");
    assertEquals(did, [["a", 0, 0]]);
  });

  it("runs slow tasks in order, each with the clock reading from its start", () => {
    const { simulation, did, enter } = processorAt(10);
    enter("a");
    enter("b");
    simulation.run(12_000);
    enter("c");
    simulation.run(1e6);
    assertEquals(did, [["a", 10, 0], ["b", 20, 10], ["c", 30, 20]]);
  });

  it("catches up after the current step when the slowdown ends", () => {
    const { simulation, machine, did, enter } = processorAt(10);
    for (const name of ["a", "b", "c"]) enter(name);
    simulation.run(5000);
    machine.stepUs = 0;
    enter("d");
    simulation.run(1e6);
    assertEquals(did, [["a", 10, 0], ["b", 10, 10], ["c", 10, 10], ["d", 10, 10]]);
  });

  it("reports a backlog and drops messages to bound its queue", () => {
    const { simulation, counted, did, enter } = processorAt(1);
    for (let i = 0; i < 3000; i++) enter("message", true);
    enter("timeout");
    assertEquals(counted, ["slow process fell behind"]);
    simulation.run(1e9);
    assertEquals([did.length, did.at(-1)![0]], [2001, "timeout"]);
  });

  it("pauses and resumes in the middle of a step", () => {
    const { simulation, processor, did, enter } = processorAt(10);
    enter("a");
    simulation.run(5000);
    processor.pause();
    enter("b");
    simulation.run(100_000);
    assertEquals(did, []);
    processor.resume();
    simulation.run(1e6);
    assertEquals(did, [["a", 110, 100], ["b", 120, 110]]);
  });

  it("runs no tasks after the process exits", () => {
    const { simulation, processor, did, enter } = processorAt(10);
    enter("a");
    processor.end();
    enter("b");
    simulation.run(1e6);
    assertEquals(did, []);
  });
});
