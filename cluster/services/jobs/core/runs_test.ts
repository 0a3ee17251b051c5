// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Runs } from "./runs.ts";

/** Here a plan's `cron` is its period in ms. */
const every = (cron) => ({ session: 1, plan: { cron } });

function runsOf(saved = []) {
  const env = { parsed: [], checks: 0, isStaying: true };
  env.runs = new Runs(new Map(saved), {
    epoch: 1,
    graceMs: () => 5_000,
    memberNameOf: () => "a",
    hasPlace: () => env.hasPlace ?? true,
    isStaying: () => ++env.checks && env.isStaying,
    scheduleOf(plan) {
      env.parsed.push(plan);
      return (afterMs) => afterMs - afterMs % plan.cron + plan.cron;
    },
  });
  env.assign = (jobs, now) => env.runs.step({ type: "assigned", jobs: new Map(jobs) }, now);
  env.tick = (now) => env.runs.step({ type: "time" }, now);
  return env;
}

describe("the jobs of a partition", () => {
  it("start a run with the same work beside 500 idle and 500 disposed jobs as beside five", () => {
    const [few, many] = [5, 500].map((length) => {
      const env = runsOf();
      const jobs = (prefix) => Array.from({ length }, (_, index) => [prefix + index, every(1e9)]);
      env.assign(jobs("disposed"), 0);
      env.assign([["due", every(70_000)], ...jobs("idle")], 0);
      env.isStaying = false;
      env.tick(60_000);
      Object.assign(env, { parsed: [], checks: 0 });
      assertEquals(env.tick(70_000).at(-1).grant.name, "due");
      return env.parsed.length + env.checks;
    });
    assertEquals(many, few);
  });

  it("keep no parsed plan in a record", () => {
    const { runs, assign, tick, parsed } = runsOf();
    const effects = [500, 1_000].flatMap((periodMs) => assign([["x", every(periodMs)]], 0));
    const { grant } = tick(1_000).at(-1);
    assign([], 1_000);
    runs.step({ type: "replied", grant, outcome: "done" }, 1_000);
    assertEquals(effects.map(({ value }) => parsed.includes(value.plan)), [false, false]);
  });

  it("continue the highest stored token, and settle a stored disposal once its session reports", () => {
    const record = { ...every(1e9), counts: {}, token: 40, disposal: { session: 1, atMs: 0 } };
    const env = runsOf([["job old", record], ["job back", { ...record, token: 7, handledMs: 0 }]]);
    env.isStaying = false;
    assertEquals([env.runs.deadline, env.tick(60_000)], [60_000, []]);
    env.isStaying = true;
    env.assign([["new", every(1_000)], ["back", every(1e9)]], 60_000);
    const [, { grant }, ...settled] = env.tick(61_000);
    assertEquals([grant.token, settled.map(({ key }) => key)], [41, ["job old"]]);
    assert(settled[0].value.disposal.isFinal);
  });
});
