// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { on, take } from "../../cluster/services/bullmq/_harness.ts";
import { once } from "../../cluster/services/jobs/mod.ts";
import { queue } from "../../cluster/services/messaging.ts";
import { objects } from "../../cluster/services/objects/mod.ts";
import { range } from "../../cluster/store/_harness.ts";
import { runtimeOf } from "../../cluster/store/wal/_harness.ts";
import { needs } from "../_needs.ts";
import { clusterWithClient } from "./_harness.ts";

const WEEK_MS = 7 * 86_400_000;
const STEPS = 30;

/** Counts the entries of all maps and sets that are iterated while `run` lasts. */
async function countVisits(run) {
  let visits = 0;
  const restores = [new Map(), new Set()].flatMap((collection) => {
    const [methods, iterator] = [collection, collection.values()].map(Object.getPrototypeOf);
    const { forEach } = methods, { next } = iterator;
    iterator.next = function () {
      visits++;
      return next.call(this);
    };
    methods.forEach = function (...args) {
      visits += this.size;
      forEach.apply(this, args);
    };
    return [() => iterator.next = next, () => methods.forEach = forEach];
  });
  await run().finally(() => restores.forEach((restore) => restore()));
  return visits;
}

function delayedTasks(queueOf, ran) {
  const mail = queueOf("mail");
  return {
    addIdle: (name) => queueOf(name).add(0, { delayMs: WEEK_MS }),
    start: () =>
      mail.work(({ attempt }) => attempt === 1 ? Promise.reject(new Error("once")) : ran()),
    step: () => mail.add(0, { delayMs: 200, backoffMs: 200 }),
  };
}

/** `addIdle` leaves work for next week under a name. After `start`, `ran` is called once a step. */
const ROWS = {
  "a delayed task and its retry": ({ member }, ran) =>
    delayedTasks((name) => queue(member, name), ran),
  "a delayed task and its retry on a client": ({ client }, ran) =>
    delayedTasks((name) => client.queue(name), ran),
  "a run of a job": ({ member }, ran) => ({
    addIdle: (name) => once(member, name, "0 0 1 6 *", () => {}),
    start: () => once(member, "due", "* * * * * *", ran),
  }),
  "an alarm"({ member }, ran) {
    const timers = objects(member, "timer", (self) => ({
      set: (afterMs) => self.alarm("due", new Date(runtimeOf(member).wallMs() + afterMs)),
      alarm: ran,
    }), { idleMs: Infinity });
    return {
      addIdle: (name) => timers.get(name).set(WEEK_MS),
      step: () => timers.get("due").set(200),
    };
  },
  "a delayed job, a scheduler and a check for stalled jobs in BullMQ"({ bull }, ran) {
    const mail = bull.queue("mail"), worker = bull.manual("mail", { stalledInterval: 500 });
    return {
      async addIdle(name) {
        await bull.queue(name).add("remind", 0, { delay: WEEK_MS });
        bull.events(name);
      },
      async step() {
        await mail.upsertJobScheduler("yearly", { pattern: "0 0 1 1 *" });
        await mail.add("due", 0, { delay: 200, timestamp: Date.now() - 1_000 });
        await worker.moveStalledJobsToWait();
        await (await take(worker)).moveToCompleted(0, "token", false);
        ran();
      },
    };
  },
};

/** Subtracts the visits of a quiet period, in which monitoring also looks at every name. */
async function visitsPerStep(row, idleCount) {
  const env = await clusterWithClient("a", { partitions: 1 });
  const { world } = env;
  await using _member = env.member, _client = env.client, bull = on(env.member);
  let runs = 0;
  const { addIdle, start, step } = row({ ...env, bull }, () => void runs++);
  await Promise.all(range(idleCount).map((i) => addIdle(`idle ${i}`)));
  await world.advance(10_000);
  const quiet = await countVisits(() => world.advance(STEPS * 1_000));
  start?.();
  await world.advance(10_000);
  runs = 0;
  const busy = await countVisits(async () => {
    for (const _ of range(STEPS)) await Promise.all([step?.(), world.advance(1_000)]);
  });
  assertEquals(runs, STEPS);
  return (busy - quiet) / STEPS;
}

describe("work that comes due", needs("env", "read", "sys"), () => {
  for (const [what, row] of Object.entries(ROWS)) {
    it(`visits no more for ${what} beside 500 idle names than beside five`, async () => {
      const few = await visitsPerStep(row, 5), many = await visitsPerStep(row, 500);
      // One walk over the idle names in each step would add 495.
      assert(many < few + 20, `${many} visits beside 500 names, and ${few} beside five`);
    });
  }
});
