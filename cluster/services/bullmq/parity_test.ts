// @ts-nocheck: test code
/** Random operations through BullMQ, on a member and on a real Redis. All that they show must be equal. */
import { assertEquals } from "@std/assert";
import { createRedisBackend, FlowProducer, Queue, Worker } from "bullmq";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { Cluster } from "../../mod.ts";
import { bullmqBackend } from "../../../adapters/bullmq.ts";
import { needsRedis, startRedis } from "../../../tests/support/redis.ts";
import {
  DEDUPLICATION,
  draw,
  HOUR_MS,
  JOB,
  ON_FAILURE,
  QUEUE,
  REPEAT,
  RETRY,
  unknownOptions,
  WORKER,
} from "./_harness_options.ts";
import { randomOf } from "./core/_harness.ts";

const { skip } = needsRedis();
const SLOW = { timeout: 240_000 };
const STEPS = 120;
const NAMES = ["a", "b"];
const ORDERED = ["waiting", "prioritized", "delayed", "active", "completed", "failed"];

/** Two queues, whose jobs the test takes and finishes by hand. */
function sideOf(factory, connection, prefix, own) {
  const options = { connection, prefix };
  return {
    flows: new FlowProducer(options, factory),
    queues: NAMES.map((name, i) => new Queue(name, { ...options, ...own[i][0] }, factory)),
    workers: NAMES.map((name, i) => new Worker(name, null, { ...options, ...own[i][1] }, factory)),
  };
}

/** Returns a description and a function of a side. `known` are the jobs of Redis, by queue. */
function randomOperation(int, step, known) {
  const pick = (...values) => values[int(values.length)];
  const sometimes = (value) => int(4) === 0 ? value : undefined;
  const at = int(3) === 0 ? 1 : 0;
  const idIn = (...states) => {
    const jobs = known[at].filter(({ state }) => states.includes(state) || int(12) === 0);
    return jobs[int(jobs.length)]?.id;
  };
  const options = () => draw(int, JOB);
  let nodes = 0;
  const flow = (depth) => ({
    name: "node",
    queueName: pick(...NAMES),
    opts: {
      ...options(),
      // Redis orders a released parent by its id among the jobs due in its ms, so no other is.
      delay: sometimes(pick(12, 53, 504)),
      jobId: `f${step}-${nodes++}`,
      ...depth < 2 && sometimes({ [pick(...ON_FAILURE)]: true }),
    },
    children: depth === 2 || (depth === 1 && int(3) === 0)
      ? Array.from({ length: 1 + int(2) }, () => flow(depth - 1))
      : undefined,
  });
  const onQueue = (method, ...args) => [
    [NAMES[at], method, args],
    (side) => side.queues[at][method](...structuredClone(args)),
  ];
  const onJob = (id, method, ...args) => [
    [NAMES[at], id, method, args],
    async (side) => await (await side.queues[at].getJob(id))?.[method](...args),
  ];
  const error = Object.assign(new Error(`error ${step}`), { stack: "stack" });
  const anyId = idIn(...ORDERED, "waiting-children"), activeId = idIn("active");
  const token = int(15) === 0 ? "other" : "token";
  const deduplication = draw(int, DEDUPLICATION);
  const drain = onQueue("drain", int(2) === 0);
  const tree = flow(2);
  const take = [
    [NAMES[at], "getNextJob"],
    (side) => side.workers[at].getNextJob("token", { block: false }),
  ];
  // The limiter's window follows the real clock on Redis.
  const inHours = (
    [description, operate],
  ) => [description, async (side) => Math.round(await operate(side) / HOUR_MS)];
  const parentId = idIn("active", "waiting-children");
  const addChild = [
    [NAMES[at], "add child", parentId],
    ({ queues }) =>
      queues[0].add(
        "child",
        {},
        { parent: { id: parentId ?? "none", queue: queues[at].qualifiedName } },
      ),
  ];
  return pick(
    onQueue(
      "add",
      "job",
      { step },
      { ...options(), delay: pick(undefined, 55, 500), deduplication },
    ),
    pick(
      onQueue("setGlobalRateLimit", 1 + int(3), 2 * HOUR_MS),
      pick(onQueue("removeGlobalRateLimit"), onQueue("rateLimit", 3 * HOUR_MS)),
      onQueue("removeRateLimitKey"),
      onQueue("removeRateLimitKey"),
      inHours(onQueue("getRateLimitTtl")),
      addChild,
      [[NAMES[at], "stall"], (side) => stall(side.workers[at])],
      pick(onQueue("getDelayedCount", Date.now() + 50), onQueue("getMetrics", "completed")),
      onQueue(
        "upsertJobScheduler",
        "s",
        draw(int, REPEAT),
        sometimes({ name: "t", opts: { priority: 2 } }),
      ),
      onQueue("getJobScheduler", "s"),
    ),
    take,
    onQueue("add", "job", { step }, { ...options(), jobId: sometimes(pick("one", "two")) }),
    pick(
      onQueue("add", "job", { step }, { ...options(), deduplication }),
      onQueue("addBulk", [0, 1].map((i) => ({ name: "bulk", data: i, opts: options() }))),
    ),
    [["flow", tree], async (side) => (await side.flows.add(structuredClone(tree))).job],
    take,
    take,
    take,
    onJob(activeId, "moveToCompleted", { step }, token, false),
    onJob(activeId, "moveToCompleted", step, token, false),
    onJob(activeId, "moveToFailed", error, token, false),
    pick(
      onJob(activeId, "moveToDelayed", Date.now() + 35, token),
      inHours(onJob(activeId, "moveToWait", token)),
      onJob(activeId, "moveToWaitingChildren", token),
      onJob(idIn("delayed"), "promote"),
      onJob(idIn("delayed"), "changeDelay", pick(5, 105)),
      onJob(anyId, "changePriority", { priority: int(3), lifo: sometimes(true) }),
      onJob(idIn("failed"), "retry", "failed", draw(int, RETRY)),
      onJob(idIn("completed"), "retry", "completed"),
    ),
    pick(
      onJob(anyId, "updateData", { changed: step }),
      onJob(anyId, "updateProgress", { step }),
      onJob(anyId, "log", `row ${step}`),
      onJob(anyId, "clearLogs", int(2)),
      onJob(anyId, "remove", { removeChildren: int(2) === 0 }),
      onJob(idIn("waiting-children"), "removeUnprocessedChildren"),
      onJob(anyId, "removeDeduplicationKey"),
      onQueue("getJobs", pick(...ORDERED), int(3) - 1, int(5) - 2, int(2) === 0),
      onQueue("getCountsPerPriority", [0, 1, 2]),
      onQueue("getJobLogs", anyId ?? "none", int(2), int(3) - 1, int(2) === 0),
    ),
    pick(
      onQueue("clean", 50, 0, pick("completed", "failed", "wait", "delayed", "prioritized")),
      pick(drain, onQueue("promoteJobs"), onQueue("retryJobs")),
      onQueue(pick("pause", "resume", "resume", "resume")),
      pick(onQueue("setGlobalConcurrency", 2), onQueue("removeGlobalConcurrency")),
      onQueue(
        "upsertJobScheduler",
        "s",
        { every: pick(50, 70), limit: sometimes(3) },
        { data: { step } },
      ),
      pick(onQueue("removeJobScheduler", "s"), onQueue("getJobSchedulers")),
      take,
      take,
    ),
  );
}

/** Takes a job without a lock, which the second check then finds stalled. */
async function stall(worker) {
  await worker.getNextJob("0", { block: false });
  const { backend } = worker, client = await backend.client, stalled = [];
  for (let checks = 0; checks < 2; checks++) {
    if (client === undefined) worker.opts.stalledInterval = 0;
    else await client.del(worker.toKey("stalled-check"));
    stalled.push(...await backend.moveStalledJobsToWait());
  }
  return stalled;
}

const add = (options) => (queue) => queue.add("job", {}, options);
const next = (_, worker) => worker.getNextJob("token", { block: false });
const weekly = (queue) =>
  queue.upsertJobScheduler("s", { every: 168 * HOUR_MS, offset: 1, tz: null });

/** Sequences that few seeds produce. */
const SCRIPTS = {
  "a duplicate that reschedules": [500, HOUR_MS, undefined].map((delay) =>
    add({ delay, deduplication: { id: "x", reschedule: true } })
  ),
  "the window of a global rate limit": [
    (queue) => queue.setGlobalRateLimit(1, 2 * HOUR_MS),
    add(),
    next,
    async (queue) => Math.round(await queue.getRateLimitTtl() / HOUR_MS),
  ],
  "the priorities of jobs that are promoted or retried together": [
    ...[2, undefined, 1].map((priority) => add({ priority, delay: HOUR_MS })),
    (queue) => queue.promoteJobs(),
    ...Array(2).fill(async (queue, worker) =>
      (await next(queue, worker)).moveToCompleted(1, "token", false)
    ),
    (queue) => queue.retryJobs({ state: "completed" }),
  ],
  "a deferred failure under a limiter": [add(), add(), (_, worker) => stall(worker), next, next],
  "a deduplication id that outlives its job": [
    add({ deduplication: { id: "x", ttl: HOUR_MS }, removeOnComplete: true }),
    async (queue, worker) => (await next(queue, worker)).moveToCompleted(1, "token", false),
    add({ deduplication: { id: "x", ttl: HOUR_MS, extend: true, keepLastIfActive: true } }),
    add({ deduplication: { id: "x" } }),
  ],
  "a scheduler whose next intervals are taken": [
    weekly,
    (queue) => queue.getJobSchedulers(),
    async (queue) => (await queue.getDelayed())[0].updateData({ changed: true }),
    ...Array(2).fill([(queue) => queue.promoteJobs(), next]).flat(),
    (queue) => queue.removeJobScheduler("s"),
    weekly,
  ],
};

/** As JSON has it, with Redis's `NaN` for an absent delay as 0, and without the order of sets. */
function plain(value) {
  return JSON.parse(
    JSON.stringify(value, (key, part) => {
      if (key === "delay") return part || 0;
      return key === "unprocessed" || key === "failed" ? part?.toSorted?.() ?? part : part;
    }) ?? "null",
  );
}

async function jobsOf(queue) {
  const lists = await Promise.all([...ORDERED, "waiting-children"].map(async (state) => {
    const ids = await queue.getRanges([state], 0, -1, true);
    return Promise.all((ORDERED.includes(state) ? ids : ids.sort()).map(async (id) => {
      const job = await queue.getJob(id);
      const children = id.startsWith("f") ? await job.getDependencies() : undefined;
      return { id, state, job, children };
    }));
  }));
  return plain(lists.flat());
}

describe("BullMQ on a member and on Redis", { skip }, () => {
  const { now } = Date;
  const startMs = Math.floor(now() / 7_000) * 7_000;
  let redis, cluster, connection, nowMs = startMs;

  before(async () => {
    redis = await startRedis();
    connection = redis.connection;
    cluster = await Cluster.join({ listen: "127.0.0.1:0", logger: false });
    // One clock serves all tests. The member would take a leap forward for a suspend, and lead again
    // without its last check for stalled jobs.
    Date.now = () => nowMs;
  }, SLOW);

  after(() => {
    Date.now = now;
    return Promise.all([cluster?.close(), redis?.end()]);
  }, SLOW);

  it("are compared with every option in BullMQ's types", () => assertEquals(unknownOptions(), []));

  async function compare(label, optionsOf, steps, operationAt) {
    const sides = [createRedisBackend, bullmqBackend(cluster)]
      .map((factory) => sideOf(factory, connection, label, optionsOf()));
    const history = [], cursors = new Map();
    const eventsOf = async (queue) => {
      const id = await queue.backend.publishEvent({ event: "mark" }, 10_000);
      const [[, events]] = await queue.backend.readEvents(cursors.get(queue) ?? "0", 1_000);
      cursors.set(queue, id);
      // Redis removes the children of a flow in no order.
      const lines = events.map(([, fields]) => fields.join(" "));
      return lines.some((line) => line.startsWith("event removed")) ? lines.sort() : lines;
    };
    let known = [[], []];
    nowMs = startMs;
    try {
      for (let step = 0; step < steps; step++, nowMs += 10) {
        const [description, operate] = operationAt(step, known);
        history.push(JSON.stringify(description));
        const [expected, actual] = await Promise.all(sides.map(async (side) => ({
          result: await operate(side).then(plain, ({ message }) => message),
          events: await Promise.all(side.queues.map(eventsOf)),
          jobs: await Promise.all(side.queues.map(jobsOf)),
        })));
        assertEquals(
          actual,
          expected,
          `${label}, step ${step}:\n${history.slice(-3).join("\n")}`,
        );
        known = expected.jobs;
      }
    } finally {
      const all = sides.flatMap(({ flows, queues, workers }) => [flows, ...queues, ...workers]);
      await Promise.all(all.map((one) => one.close()));
    }
  }

  for (let seed = 1; seed <= Number(skip ? 1 : process.env.BULLMQ_SEEDS ?? 6); seed++) {
    it(`agree on results, errors, jobs and events (seed ${seed})`, SLOW, async () => {
      const int = randomOf(seed);
      const optionsOf = (int = randomOf(seed + 1_000)) =>
        NAMES.map(() => [draw(int, QUEUE), draw(int, WORKER)]);
      await compare(
        `seed${seed}`,
        optionsOf,
        STEPS,
        (step, known) => randomOperation(int, step, known),
      );
    });
  }

  for (const [what, script] of Object.entries(SCRIPTS)) {
    it(`agree on ${what}`, SLOW, () => {
      const worker = { autorun: false, maxStalledCount: 0, limiter: { max: 2, duration: HOUR_MS } };
      return compare(
        what.replaceAll(/\W/g, ""),
        () => NAMES.map(() => [{}, worker]),
        script.length,
        (step) => [
          `${script[step]}`,
          async ({ queues, workers }) => await script[step](queues[0], workers[0]),
        ],
      );
    });
  }
});
