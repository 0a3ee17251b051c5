// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { SimProcess } from "../../cluster/coordination/memory/process.ts";
import { VirtualTime } from "../../cluster/coordination/memory/virtual_time.ts";
import { Timeouts } from "./timeouts.ts";

it("Timeouts expire at their own times or on close(), unless cancelled", async () => {
  const time = new VirtualTime();
  const timeouts = new Timeouts(new SimProcess(time).clock);
  const expiredS: number[] = [];
  const add = () => timeouts.add(10_000, () => expiredS.push(Math.round(time.nowMs / 1_000)));
  add()();
  for (const afterMs of [3_000, 1_000, 20_000, 15_000]) {
    await time.advance(afterMs);
    add();
  }
  timeouts.close();
  assertEquals(expiredS, [13, 14, 34, 39]);
});
