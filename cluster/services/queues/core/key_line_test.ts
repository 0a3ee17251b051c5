// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { it } from "node:test";
import { Partition } from "./_harness.ts";

it("runs an unordered key's due tasks by priority, whatever happened to the key before", async () => {
  const actions = ["add", "add", "claim", "claim", "done", "failed", "released", "switch", "load"];
  const steps = fc.array(fc.tuple(fc.constantFrom(...actions), fc.nat(7), fc.nat(2)), {
    minLength: 60,
  });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 3 }), steps, (concurrency, all) => {
      const q = new Partition({ concurrency, ordered: false });
      for (const [action, number, priority] of all) {
        const [id, nowMs, { ordered }] = [`a${number}`, ++q.step.wallMs, q.record.policy];
        const tasks = [...q.index?.tasks.values() ?? []];
        const active = tasks.filter(({ status }) => status === "active");
        if (action === "add") {
          q.add(id, {
            priority,
            delayMs: number % 3 * 4,
            attempts: 2,
            backoffMs: 5,
            onDuplicate: "replace",
          });
        } else if (action === "switch") {
          q.record = { policy: { concurrency, ordered: ordered === false ? undefined : false } };
        } else if (action === "load") q.failOver();
        else if (action === "claim") {
          const due = tasks.filter(({ status, timeMs }) =>
            /waiting|delayed/.test(status) && timeMs <= nowMs
          )
            .sort((a, b) =>
              b.priority - a.priority || a.timeMs - b.timeMs || a.sequence - b.sequence
            )
            .slice(0, concurrency - active.length).map(({ name }) => name.slice(0, 2));
          const claimed = q.claim().replaceAll("'", "");
          if (ordered === false) assertEquals(claimed, due.join(" "));
        } else if (active.length > 0) q.end(active[0].name.slice(0, 2), action, "1");
      }
    }),
    { seed: 54 },
  );
});

it("keeps the rate of an unordered key, and orders it again with the policy", () => {
  const q = new Partition({ concurrency: 9, ordered: false, rate: { limit: 1, windowMs: 10 } });
  for (const priority of [1, 2, 3]) q.add(`a${priority}`, { priority });
  assertEquals([q.claim(), q.claimAfter(10)], ["a3", ""]);
  q.record = { policy: { concurrency: 9 } };
  assertEquals(q.claim(), "a1 a2");
});
