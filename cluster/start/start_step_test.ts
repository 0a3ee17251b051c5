// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { startStep } from "./start_step.ts";

function step(isReported) {
  const [warnings, clock, done] = [[], new VirtualClock(), Promise.withResolvers()];
  const startMs = clock.now();
  const logger = { warn: (line) => warnings.push([clock.now() - startMs, line]) };
  const result = startStep(logger, "loading modules", () => done.promise, { clock, isReported });
  return { warnings, clock, done, result };
}

describe("startStep", () => {
  it("names a slow step once", () => {
    const { warnings, clock } = step();
    clock.run(30_000);
    assertEquals(warnings, [[
      10_000,
      "the start has been loading modules for over 10 s, and continues",
    ]]);
  });

  it("logs the end of a step that it has named", async () => {
    const { warnings, clock, done, result } = step();
    clock.run(12_000);
    done.resolve();
    await result;
    assertEquals(warnings.slice(1), [[12_000, "the start has finished loading modules"]]);
  });

  it("cancels its timer when the step ends", async () => {
    const { warnings, clock, done, result } = step();
    done.reject(new Error("failed"));
    await assertRejects(() => result, Error, "failed");
    clock.run(30_000);
    assertEquals(warnings, []);
  });

  it("leaves the warning to another reporter", () => {
    const { warnings, clock } = step(() => true);
    clock.run(30_000);
    assertEquals(warnings, []);
  });
});
