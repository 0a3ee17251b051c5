import timers from "node:timers";
import type { Timers } from "./clock.ts";

/**
 * The timers as they were before a test could install fake ones. Periodic work on a real connection
 * needs them: a test that advances its fake clock by a month would run that work millions of times.
 */
export const REAL_TIMERS: Timers = /* @__PURE__ */ (() => ({
  performance: { now: performance.now.bind(performance) },
  setTimeout: timers.setTimeout as unknown as Timers["setTimeout"],
  clearTimeout: timers.clearTimeout as Timers["clearTimeout"],
}))();
