/**
 * Ordinary bad days on members with a small budget. Each drill ends with its data deleted.
 *
 * @module
 */
import type { CleanCursor } from "../../../cluster/services/bullmq/core/removal.ts";
import { BULLMQ_NAMESPACE } from "../../../cluster/store/core/keys.ts";
import { queue } from "../../../cluster/services/messaging.ts";
import { keyIn, PARTITIONS, type Process, TIMES } from "../process.ts";
import { fullestOf, isFull, replicasOf } from "../store/budget.ts";
import { checkBackup, checkSmallUsers, expect, replace } from "./checks.ts";
import { KIB, LAST_SHARE } from "./invariants.ts";
import { jobBytesOf, type JobOptions, type JobQueue } from "./job_queue.ts";
import { DOOMED, type Site } from "./site.ts";
import type { Script } from "./texts.ts";

const HOUR_MS = 3_600_000;
const DRAIN_MS = 30_000;
/** What a job takes beside its data, with its events. */
const JOB_OVERHEAD_BYTES = 600;

/** A backlog that fits the budget fails, until its provider is back. */
export async function failingBacklog(site: Site): Promise<void> {
  const { world, invariants, invariants: { budgetBytes } } = site;
  const jobs = site.jobQueue("backlog");
  const count = site.pick([60, 120, 240]);
  const dataBytes = (0.4 + 0.4 * world.random()) * budgetBytes / count - JOB_OVERHEAD_BYTES;
  const errorBytes = budgetBytes / site.pick([64, 200]);
  invariants.itemBytes = jobBytesOf(dataBytes, errorBytes);
  const opts = { attempts: 3, backoff: site.pick([0, 300]), removeOnComplete: true };
  await addAll(site, jobs, count, dataBytes, opts);
  const logs = world.chance(0.5);
  await checkSmallUsers(site, async () => {
    const close = jobs.work(() => {
      const error = site.text("error", errorBytes);
      return logs ? { error, log: error } : { error };
    }, { concurrency: site.pick([8, 32]) });
    await untilIdle(site, jobs, 8_000);
    await close();
  });
  await checkFull(site, "backlog");
  // Shortened errors replace long ones, so the member may have room again.
  if (fullestOf(holdersOf(site, "bullmq")) > 1.05) {
    expect(!await jobs.add("more", {}), "a large queue accepts jobs on a full member");
  }
  await checkCopies(site, jobs);
  await jobs.enqueueAll("failed");
  await drain(site, jobs);
  await jobs.obliterate();
}

/** Many jobs with long errors become due, or are retried, at the same time. */
export async function dueJobs(site: Site): Promise<void> {
  const { invariants, invariants: { budgetBytes } } = site;
  const jobs = site.jobQueue("imports");
  const count = 80, errorBytes = budgetBytes / 5 / count;
  invariants.itemBytes = jobBytesOf(100, errorBytes);
  const how = site.pick(["due", "delayed", "failed"] as const);
  const attempts = how === "failed" ? 1 : 2;
  await addAll(site, jobs, count, 100, { attempts, backoff: HOUR_MS, removeOnComplete: true });
  const close = jobs.work(() => ({ error: site.text("error", errorBytes) }), { concurrency: 40 });
  await site.until(DRAIN_MS, async () => await jobs.count("waiting", "active") > 0 && "jobs wait");
  await close();
  if (how === "due") jobs.laterMs = 2 * HOUR_MS;
  else await jobs.enqueueAll(how);
  await drain(site, jobs);
  await jobs.obliterate();
}

/** Jobs that are removed at once return more than the budget, which only their events hold. */
export async function resultsInEvents(site: Site): Promise<void> {
  const { invariants, invariants: { budgetBytes } } = site;
  const jobs = site.jobQueue("pages");
  const count = 60, resultBytes = budgetBytes / 40;
  invariants.itemBytes = 2 * resultBytes + 4 * KIB; // in its job and in an event
  await checkSmallUsers(site, async () => {
    const close = jobs.work(() => ({ result: site.text("page", resultBytes) }), { concurrency: 2 });
    const completions = jobs.completions(count, DRAIN_MS);
    // The events of the last two seconds stay, and take 40 % of the budget.
    for (let i = 0; i < count; i++, await site.sleep(125)) {
      expect(await jobs.add("url", { removeOnComplete: true }), "events have filled the budget");
    }
    const { length } = await completions;
    expect(length === count, `a listener that kept up got ${length} of ${count} results`);
    await site.sleep(2_500);
    await jobs.add("url", { removeOnComplete: true });
    await close();
  });
  const bytes = Math.max(
    ...site.members.map((one) => replicasOf(one).usage.bytesOf(BULLMQ_NAMESPACE)),
  );
  expect(bytes < budgetBytes / 8 + 4 * resultBytes, `events have filled ${bytes} bytes`);
  await jobs.obliterate();
}

/** Running jobs return more than fits. Each succeeds once, and a result is replaced only at the last limit. */
export async function largeResults(site: Site): Promise<void> {
  const { invariants, invariants: { budgetBytes } } = site;
  const jobs = site.jobQueue("reports");
  const count = 64, resultBytes = 2.5 * budgetBytes / count;
  invariants.itemBytes = 2 * resultBytes + 4 * KIB; // in its job and in an event
  await addAll(site, jobs, count, 100, {});
  await checkSmallUsers(site, async () => {
    const close = jobs.work(async (id) => {
      await site.sleep(300 + 300 * site.world.random());
      return { result: site.text(id, resultBytes, "chinese") };
    }, { concurrency: 24 });
    await untilIdle(site, jobs, 8_000);
    await close();
  }, LAST_SHARE);
  for (const [id, result] of jobs.results) {
    const job = await jobs.producer.call(jobs.name, "job", id, false);
    expect(job?.state === "completed", `${id} succeeded, and is ${job?.state}`);
    if (JSON.parse(job.fields.returnvalue!) === result) continue;
    site.world.count("markers");
    const { peakShare } = invariants;
    expect(peakShare >= LAST_SHARE, `a result was dropped at ${peakShare} of the budget`);
  }
  await checkCopies(site, jobs);
  await clean(jobs);
  await drain(site, jobs);
  await jobs.obliterate();
}

/** Completed jobs fill the budget. Retention by age, or a scheduled clean-up, frees it with no operator. */
export async function cleanUp(site: Site, isScheduled: boolean): Promise<void> {
  const { invariants, invariants: { budgetBytes } } = site;
  const jobs = site.jobQueue("history"), cleaner = site.jobQueue("cleaner");
  const dataBytes = budgetBytes / 40;
  invariants.itemBytes = jobBytesOf(dataBytes, 100);
  if (isScheduled) {
    const { nowMs } = cleaner;
    const schedule = { name: "clean", every: HOUR_MS, startDate: nowMs + HOUR_MS };
    const first = { dueMs: 0, nowMs, data: "{}", opts: {} };
    await cleaner.producer.call(cleaner.name, "upsertScheduler", "hourly", schedule, first);
  }
  const closers = [
    jobs.work(() => ({ result: "done" }), {
      concurrency: 2,
      completed: isScheduled ? {} : { age: HOUR_MS / 1_000 },
    }),
    cleaner.work(() => clean(jobs).then(() => ({ result: "done" })), { concurrency: 1 }),
  ];
  // Events that are trimmed late make room again.
  do while (await jobs.add(site.text("data", dataBytes, "chinese"), {})); while (
    await site.sleep(2_500), await jobs.add("data", {})
  );
  await checkFull(site, "history");
  jobs.laterMs = cleaner.laterMs = 1.5 * HOUR_MS;
  await site.until(
    10_000,
    () =>
      fullestOf(site.members) > 0.5 &&
      `the ${isScheduled ? "scheduled clean-up" : "retention"} has not run`,
  );
  await Promise.all(closers.map((close) => close()));
  await Promise.all([jobs.obliterate(), cleaner.obliterate()]);
}

/** A store, objects, or a native queue whose tasks fail, grow until they are refused. */
export async function fullHolder(site: Site): Promise<void> {
  const { world, invariants, invariants: { budgetBytes } } = site;
  const kind = site.pick(["store", "queue", "queue", "objects"] as const);
  world.report(`fills-${kind}`);
  const bytes = invariants.itemBytes = budgetBytes / 24;
  const partition = world.int(PARTITIONS);
  const holder = () => site.application().holder(kind, DOOMED);
  const texts = new Map<string, string>();
  await checkSmallUsers(site, async () => {
    for (;; await site.sleep(50)) {
      const key = keyIn(partition, `key${texts.size}-`), text = site.text(key, bytes);
      const error = await holder().put(key, text).then(() => undefined, (error) => error);
      if (isFull(error)) break;
      if (error !== undefined) throw error;
      texts.set(key, text);
    }
    expect(
      invariants.peakShare >= 1,
      `${kind} was refused at ${invariants.peakShare} of the budget`,
    );
    await site.until(DRAIN_MS, async () => {
      const { waiting, delayed, active } = await queue(site.pick(site.members).cluster, DOOMED)
        .stats();
      return waiting + delayed + active > 0 && "tasks have not failed";
    });
  });
  await checkFull(site, kind === "objects" ? "object" : DOOMED);
  await checkBackup(site);
  await replace(site, [site.pick(holdersOf(site, keyIn(partition)))]);
  await Promise.all([...texts].map(async ([key, text]) => {
    expect(await holder().get(key) === text, `${kind} lost ${key} on a full member`);
    await holder().delete(key);
  }));
}

/** A deploy replaces all members while the data is far above their budget, as earlier releases could leave it. */
export async function deployAboveBudget(site: Site): Promise<void> {
  const { invariants, invariants: { budgetBytes } } = site;
  const jobs = site.jobQueue("archive");
  const count = 40, dataBytes = 0.7 * budgetBytes / count;
  invariants.itemBytes = jobBytesOf(dataBytes, 100);
  await addAll(site, jobs, count, dataBytes, { removeOnComplete: true }, "chinese");
  const sessions = () => site.application().holder("store", "sessions");
  const keys = Array.from({ length: PARTITIONS }, (_, partition) => keyIn(partition));
  await Promise.all(keys.map((key) => sessions().put(key, key)));
  invariants.budgetBytes = budgetBytes / 4;
  for (const member of site.members) replicasOf(member).maxBytes = invariants.budgetBytes;
  await checkFull(site, "archive");
  await replace(site, site.members);
  for (const key of keys) expect(await sessions().get(key) === key, "a deploy lost a session");
  await jobs.checkData();
  await drain(site, jobs);
  await jobs.obliterate();
}

async function addAll(
  site: Site,
  jobs: JobQueue,
  count: number,
  dataBytes: number,
  opts: JobOptions,
  script?: Script,
): Promise<void> {
  const adds = Array.from(
    { length: count },
    (_, i) => jobs.add(site.text(`data${i}`, dataBytes, script), opts),
  );
  expect((await Promise.all(adds)).every(Boolean), "a job was refused although it fits");
}

/** Waits until no attempt has ended for longer than any backoff, or for `maxMs` if jobs trickle on. */
async function untilIdle(site: Site, jobs: JobQueue, maxMs: number): Promise<void> {
  const { time } = site.world, startMs = jobs.lastAttemptMs = time.nowMs;
  while (time.nowMs < Math.min(jobs.lastAttemptMs + 1_500, startMs + maxMs)) await site.sleep(250);
}

/** Runs all pending jobs with a worker that has `removeOnComplete`. */
async function drain(site: Site, jobs: JobQueue): Promise<void> {
  const close = jobs.work(() => ({ result: "done" }), { concurrency: 16, completed: { count: 0 } });
  await site.until(DRAIN_MS, () => jobs.pending.size > 0 && `${jobs.pending.size} jobs do not run`);
  await close();
}

/** As `Queue.clean()` of all completed jobs. */
async function clean({ producer, name, nowMs }: JobQueue): Promise<void> {
  let cursor: CleanCursor | undefined;
  do ({ cursor } = await producer.call(
    name,
    "clean",
    "completed",
    nowMs,
    0,
    cursor ?? null,
  )); while (cursor !== undefined);
}

/** Checks that health names the consumer that has filled a member. */
async function checkFull(site: Site, consumer: string): Promise<void> {
  await site.until(2 * TIMES.leaseMs, () => {
    const reasons = site.members.flatMap(({ cluster }) => cluster.health.reasons).join("; ");
    return !reasons.includes(consumer) && `health does not name ${consumer} (${reasons})`;
  });
}

/** Checks that a backup and a new member can each take a queue's jobs. */
async function checkCopies(site: Site, jobs: JobQueue): Promise<void> {
  await checkBackup(site);
  await replace(site, [site.pick(holdersOf(site, "bullmq"))]);
  await jobs.checkData();
}

function holdersOf({ members }: Site, key: string): Process[] {
  return members.filter(({ cluster }) => cluster.replicas(key).some(({ self }) => self));
}
