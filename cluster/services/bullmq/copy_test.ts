// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { FlowProducer, Queue, Worker } from "bullmq";
import { after, before, describe, it } from "node:test";
import { Cluster } from "../../mod.ts";
import { SILENT } from "../../../kit/logger.ts";
import { freePorts } from "../../../tests/_free_ports.ts";
import { copyFromRedis } from "../../../adapters/bullmq.ts";
import { needsRedis, startRedis } from "../../../tests/support/redis.ts";
import { on, take } from "./_harness.ts";
import { READS } from "./core/commands.ts";

const SLOW = { timeout: 120_000 };
const WEEK_MS = 7 * 86_400_000;

describe("copyFromRedis()", needsRedis(), () => {
  let redis, connection, cluster, count = 0;
  const warnings = [];
  const logger = { ...SILENT, warn: (message, fields) => warnings.push({ message, ...fields }) };
  const warningsOf = (queue) => warnings.filter((one) => one.queue === queue.qualifiedName);

  before(async () => {
    redis = await startRedis();
    connection = redis.connection;
    cluster = await Cluster.join({ listen: "127.0.0.1:0", logger });
  }, SLOW);
  after(() => Promise.all([cluster?.close(), redis?.end()]), SLOW);

  /** A new queue on Redis and in a cluster, each with a worker. */
  function pair(host = cluster) {
    const name = `queue${++count}`, bullmq = on(host);
    const [from, to] = [new Queue(name, { connection }), bullmq.queue(name)];
    const [oldWorker, flows] = [
      new Worker(name, null, { connection, autorun: false }),
      new FlowProducer({ connection }),
    ];
    return {
      from,
      to,
      oldWorker,
      flows,
      worker: bullmq.manual(name),
      copy: (options) => copyFromRedis(to, { connection, ...options }),
      async [Symbol.asyncDispose]() {
        await Promise.all(
          [from, oldWorker, flows].map((one) => one.waitUntilReady().then(() => one.close())),
        );
        await bullmq[Symbol.asyncDispose]();
      },
    };
  }

  it(
    "keeps jobs, their order and due times, schedulers and limits, and writes nothing to Redis",
    SLOW,
    async () => {
      await using queues = pair();
      const { from, to, oldWorker, copy } = queues;
      await from.add(
        "retried",
        {},
        { attempts: 3, backoff: WEEK_MS, timestamp: Date.now() - 60_000 },
      );
      const retried = await take(oldWorker);
      await retried.updateProgress({ step: 2 });
      await retried.moveToFailed(new Error("first"), "token", false);
      await from.addBulk(Array.from({ length: 1_100 }, (_, i) => ({
        name: "bulk",
        data: { i, text: "é😀" },
        opts: { priority: i < 30 ? i % 3 : 0, lifo: i % 7 === 0 },
      })));
      const late = await from.add(
        "late",
        {},
        { jobId: "late", delay: 3 * WEEK_MS, deduplication: { id: "d" } },
      );
      await from.upsertJobScheduler(
        "nightly",
        { pattern: "0 3 * * *", tz: "Asia/Tokyo" },
        { data: { a: 1 }, opts: { keepLogs: 2 } },
      );
      await from.setGlobalConcurrency(4);
      const client = await from.getBackend().client;
      const changes = async () => /rdb_changes_since_last_save:\d+/.exec(await client.info())[0];
      const before = await changes();
      assertEquals(await copy(), { copied: 1_103, skipped: 0, notCopied: [], outdated: [] });
      assertEquals(await changes(), before);

      const times = [
        retried.processedOn + WEEK_MS,
        late.timestamp + 3 * WEEK_MS,
        late.timestamp + 3 * WEEK_MS + 1,
      ];
      const contents = async (queue) =>
        JSON.parse(JSON.stringify([
          await queue.getJobs(["waiting", "prioritized", "delayed"], 0, -1, true),
          await Promise.all(times.map((ms) => queue.getDelayedCount(ms))),
          await queue.getJobSchedulers(),
          await queue.getDeduplicationJobId("d"),
          await queue.getGlobalConcurrency(),
        ]));
      assertEquals(await contents(to), await contents(from));
    },
  );

  it("adds only new jobs when repeated, whose ids the cluster has not used", SLOW, async () => {
    await using queues = pair();
    const { from, to, worker, copy } = queues;
    await from.add("first", {}, { removeOnComplete: true });
    await copy();
    await (await take(worker)).moveToCompleted(null, "token", false);
    assertEquals((await to.add("new", {})).id, "1000002");
    await from.add("straggler", {});
    assertEquals(await copy(), { copied: 1, skipped: 1, notCopied: [], outdated: [] });
    assertEquals(await to.getRanges(["waiting"], 0, -1, true), ["1000002", "2"]);
    await to.obliterate();
    assertEquals((await copy()).copied, 2);
  });

  it("names the jobs that changed on Redis since their copy, and removes none", SLOW, async () => {
    await using queues = pair();
    const { from, to, oldWorker, copy } = queues;
    const add = (jobId, opts) => from.add("job", {}, { jobId, delay: WEEK_MS, ...opts });
    const deduplication = { id: "d", ttl: WEEK_MS, extend: true, replace: true };
    await from.addBulk(Array(300).fill({ name: "same", opts: { delay: WEEK_MS / 2 } }));
    const jobs = {};
    for (const id of ["cancelled", "postponed", "edited", "urgent", "again", "ours", "reused"]) {
      jobs[id] = await add(id);
    }
    await add("debounced", { deduplication });
    await add("ran", { delay: 0 });
    const next = await from.upsertJobScheduler("yearly", { pattern: "0 3 1 1 *" });
    await copy();

    for (const id of ["cancelled", "again", "reused"]) await jobs[id].remove();
    await jobs.postponed.changeDelay(2 * WEEK_MS);
    await jobs.edited.updateData({ a: 1 });
    await jobs.urgent.changePriority({ priority: 1 });
    await add("again");
    await add("successor", { deduplication });
    await take(oldWorker);
    await from.removeJobScheduler("yearly");
    await (await to.getJob("ours")).promote();
    await to.remove("reused");
    for (const jobId of ["reused", "new"]) await to.add("job", {}, { jobId });

    const before = await to.count();
    const { outdated } = await copy();
    const idsWith = (words) =>
      outdated.filter(({ reason }) => reason.includes(words)).map(({ id }) => id).sort();
    assertEquals(["no longer", "rescheduled", "twice", "its scheduler"].map(idsWith), [
      ["cancelled", "debounced"],
      ["again", "edited", "postponed", "urgent"],
      ["ran"],
      [next.id],
    ]);
    assertEquals([await to.count(), warningsOf(to)], [before + 1, []]);
  });

  it("warns of an empty source, and takes a wrong prefix for no cancellation", SLOW, async () => {
    await using queues = pair();
    const { from, to, copy } = queues;
    await from.add("job", {}, { jobId: "only" });
    await copy();
    assertEquals((await copy({ prefix: "wrong" })).outdated, []);
    assertEquals(warningsOf(to).map(({ source }) => source), [`wrong:${from.name}`]);
    await from.drain();
    assertEquals((await copy()).outdated.map(({ id }) => id), ["only"]);
  });

  it("copies with a warning if the leader cannot list copied jobs", SLOW, async () => {
    await using queues = pair();
    await queues.from.add("job", {});
    const { copied } = READS;
    delete READS.copied;
    assertEquals((await queues.copy().finally(() => READS.copied = copied)).copied, 1);
    assert(warningsOf(queues.to)[0].message.includes("upgrade all members"));
  });

  it("continues a scheduler where it was, unless the cluster has it", SLOW, async () => {
    await using queues = pair();
    const { from, to, oldWorker, worker, copy } = queues;
    await from.upsertJobScheduler("weekly", { every: WEEK_MS, limit: 3 });
    await (await take(oldWorker)).moveToCompleted(null, "token", false);
    await from.promoteJobs();
    await from.upsertJobScheduler("changed", { pattern: "0 3 1 1 *" });
    await to.upsertJobScheduler("changed", { pattern: "0 4 1 1 *" });
    assertEquals(await copy(), { copied: 1, skipped: 1, notCopied: [], outdated: [] });
    await Promise.all([take(worker), take(oldWorker)]);
    assertEquals(await to.getJobScheduler("weekly"), await from.getJobScheduler("weekly"));
    assertEquals((await to.getJobScheduler("weekly")).iterationCount, 3);
    assertEquals(
      [(await to.getJobScheduler("changed")).pattern, await to.count()],
      ["0 4 1 1 *", 2],
    );
  });

  it("reports what stays behind", SLOW, async () => {
    await using queues = pair();
    const { from, to, oldWorker, flows, copy } = queues;
    await from.upsertJobScheduler("ended", { every: WEEK_MS, limit: 1 });
    await (await take(oldWorker)).moveToCompleted(null, "token", false);
    for (const jobId of ["broken", "running", "taken", "nul\0", "fine"]) {
      await from.add("job", {}, { jobId });
    }
    await (await take(oldWorker)).moveToFailed(new Error("no"), "token", false);
    await take(oldWorker);
    await from.add("job", "x".repeat(9 << 20), { jobId: "huge" });
    const node = (jobId) => ({ name: "job", queueName: from.name, opts: { jobId } });
    await flows.add({ ...node("parent"), children: [node("child")] });
    await to.add("other", {}, { jobId: "taken" });
    const { copied, notCopied } = await copy();
    assertEquals(copied, 1);
    assertEquals(
      Object.fromEntries(notCopied.map(({ id, reason }) => [id, reason.split(":")[0]])),
      {
        broken: "it has failed",
        running: "a worker has taken it",
        taken: "another job has its id in the cluster",
        "nul\0": "one of its ids has a NUL or more than 4,096 characters",
        huge: "it exceeds 8 MiB",
        parent: "it is part of a flow",
        child: "it is part of a flow",
        ended: "this scheduler has no next job",
      },
    );
  });

  it("stops at a full budget, and continues later", SLOW, async () => {
    await using small = await Cluster.join({
      listen: "127.0.0.1:0",
      logger: false,
      maxDataBytes: 1 << 20,
    });
    await using queues = pair(small);
    await queues.from.addBulk(Array(30).fill({ name: "job", data: "x".repeat(50_000) }));
    const { copied, notCopied } = await queues.copy();
    assert(
      notCopied.length > 0 && notCopied.every(({ reason }) => reason.includes("maxDataBytes")),
    );
    await queues.to.drain();
    assertEquals(await queues.copy(), {
      copied: 30 - copied,
      skipped: copied,
      notCopied: [],
      outdated: [],
    });
  });

  it("rejects a queue on Redis, a Redis that is down, and an aborted signal", SLOW, async () => {
    await using queues = pair();
    const { from, copy } = queues, [port] = await freePorts(1);
    await assertRejects(
      () => copyFromRedis(from, { connection }),
      TypeError,
      "must be the cluster's",
    );
    await assertRejects(
      () => copy({ connection: undefined }),
      TypeError,
      "'connection' is missing",
    );
    await assertRejects(() => copy({ connection: { ...connection, port } }), Error, "ECONNREFUSED");
    await assertRejects(
      () => copy({ signal: AbortSignal.abort(new Error("enough")) }),
      Error,
      "enough",
    );
  });
});
