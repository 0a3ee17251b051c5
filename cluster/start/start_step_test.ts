// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { startStep } from "./start_step.ts";

function step(isReported) {
  const [warnings, timers, done] = [[], new Set(), Promise.withResolvers()];
  let nowMs = 0;
  const clock = {
    now: () => nowMs,
    setTimer: (_, fire) => (timers.add(fire), () => timers.delete(fire)),
  };
  const logger = { warn: (line) => warnings.push([nowMs, line]) };
  const run = () => (assertEquals(timers.size, 1), done.promise);
  const result = startStep(logger, "loading modules", run, { clock, isReported });
  while ((nowMs += 1_000) <= 30_000) for (const fire of [...timers]) timers.delete(fire), fire();
  return { warnings, timers, done, result };
}

describe("startStep", () => {
  it("has a timer for exactly as long as the step runs, and names a slow step once", async () => {
    const { warnings, timers, done, result } = step();
    assertEquals(warnings, [[
      10_000,
      "the start has been loading modules for over 10 s, and continues",
    ]]);
    assertEquals(timers.size, 1);
    done.reject(new Error("failed"));
    await assertRejects(() => result, Error, "failed");
    assertEquals(timers.size, 0);
  });

  it("leaves the warning to another reporter", () => {
    assertEquals(step(() => true).warnings, []);
  });
});
