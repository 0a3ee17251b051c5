// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import type { Job, Lane } from "./job.ts";
import { runAll } from "./pool.ts";
import { nextJob, nextSlots } from "./schedule.ts";

const job = (lane: Lane, name: string = lane, more = {}): Job => ({
  name,
  lane,
  timeoutMs: 1,
  ...more,
});

describe("nextJob()", () => {
  it("starts every job, within the limits of its lane and after its prerequisite", async () => {
    const lanes = fc.constantFrom<Lane>("exclusive", "realtime", "compute", "background");
    const specs = fc.array(fc.tuple(lanes, fc.boolean(), fc.nat(30)), {
      size: "medium",
      maxLength: 30,
    });
    await fc.assert(
      fc.property(specs, fc.integer({ min: 1, max: 4 }), fc.nat(), (all, slots, pick) => {
        let waiting = all.map(([lane, online, after], i) =>
          job(lane, `${i}`, { online, ...after < i && { after: `${after}` } })
        );
        const running: Job[] = [];
        const ended = new Set<string>();
        const inLane = (lane: Lane) => running.filter((one) => one.lane === lane);
        while (waiting.length > 0) {
          const next = nextJob({ waiting, running, slots, cores: 2 });
          if (next === undefined) {
            assert(running.length > 0, "the schedule is stuck");
            ended.add(running.splice(pick % running.length, 1)[0]!.name);
            continue;
          }
          waiting = waiting.filter((one) => one !== next);
          running.push(next);
          assert(next.after === undefined || ended.has(next.after));
          assert(inLane("realtime").length <= slots);
          assert(inLane("realtime").filter(({ online }) => online).length <= 1);
          assert(inLane("compute").length <= 2 && inLane("background").length <= 2);
          assert(
            inLane("exclusive").length === 0 || running.length === inLane("background").length + 1,
          );
        }
      }),
    );
  });

  it("overlaps real-time jobs, and starts computing tests after the last of them", () => {
    const [compute, realtime] = [job("compute"), job("realtime")];
    const schedule = { waiting: [compute, realtime], running: [job("realtime", "a")], cores: 2 };
    assertEquals(nextJob({ ...schedule, slots: 2 }), realtime);
    assertEquals(nextJob({ ...schedule, slots: 1 }), undefined);
    assertEquals(nextJob({ ...schedule, slots: 1, waiting: [compute] }), compute);
  });
});

describe("nextSlots()", () => {
  it("follows the utilization, between the number of cores and the maximum", () => {
    const slots = (used: number, max: number) => {
      const running = [job("background"), ...Array(used).fill(job("realtime"))];
      return [0.2, 0.75, 1].map((share) =>
        nextSlots({ waiting: [], running, cores: 2, slots: 2 }, share, max)
      );
    };
    assertEquals(
      [slots(4, 6), slots(6, 6), slots(2, 6), slots(1, 1)],
      [[5, 4, 3], [6, 6, 5], [3, 2, 2], [1, 1, 1]],
    );
  });
});

describe("runAll()", needs("sys"), () => {
  it("runs each job once, and rejects if one can never start", async () => {
    const ran: string[] = [];
    const jobs = [job("compute"), job("realtime"), job("compute", "loop", { after: "loop" })];
    await assertRejects(() => runAll(jobs, 1, ({ name }) => Promise.resolve(void ran.push(name))));
    assertEquals(ran, ["realtime", "compute"]);
  });
});
