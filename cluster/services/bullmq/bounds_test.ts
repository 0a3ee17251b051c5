// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../../store/_harness.ts";
import { BULLMQ_NAMESPACE } from "../../store/core/keys.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { needs } from "../../../tests/_needs.ts";
import { leaderOf, on, take } from "./_harness.ts";
import { BullmqPartition } from "./core/partition.ts";
import { QueueIndex } from "./core/queue_index.ts";

const BUDGET = { maxDataBytes: MIB };
const shareOf = (member) => usageOf(member).pinnedBytes / MIB;
const reasonsOf = (member) => member.health.reasons.join();
const jobs = (count, opts, data = 0) => range(count).map(() => ({ name: "job", data, opts }));

/** Adds jobs until the queue refuses them. */
async function fill(queue, opts, data) {
  for (const _ of range(1_000)) {
    const added = queue.addBulk(jobs(20, opts, data));
    if (await added.then(() => false, () => true)) return await assertRefused(added, "full");
  }
  throw new Error("no add was refused");
}

/** Ends attempts, ten at a time, until a worker gets no job. */
async function work(worker, end) {
  for (let count = 0;;) {
    const claims = await Promise.all(range(10).map(() => take(worker)));
    worker.limitUntil = 0; // on the real clock
    const taken = claims.filter(Boolean);
    if (taken.length === 0) return count;
    await Promise.all(taken.map(end));
    count += taken.length;
  }
}

const fail = (job) => job.moveToFailed(new Error("503 ".repeat(250)), "token", false);
const complete = (result) => (job) => job.moveToCompleted(result, "token", false);

describe("BullMQ within the memory budget", needs("env", "read", "sys"), () => {
  it("lets adds wait while replicas leave a zone's lone member", async () => {
    const { world, join } = await clusterOf("", { ...BUDGET, partitions: 12, probationMs: 0 });
    const names = ["a1", "a2", "a3", "b1", "b2", "c1"];
    const [first] = await Promise.all(names.map((name) => join(name, { zone: name[0] })));
    await world.advance(3_000);
    await using bull = on(first);
    const queues = range(24).map((i) => bull.queue("mail", { prefix: `{tenant-${i}}` }));
    for (const i of range(125)) await queues[i % 24].add("job", "x".repeat(10_000));
    assertMatch(reasonsOf(first), /add members to zone "c"/);
  });

  it("keeps sessions and small queues working while a full backlog of tiny jobs fails", async () => {
    const { world, members, join } = await clusterOf("abc", BUDGET);
    await using bull = on(members[0]);
    const mail = bull.queue("mail"), worker = bull.manual("mail");
    await fill(mail, { removeOnComplete: true });
    const { waiting } = await mail.getJobCounts();
    const failed = await work(worker, fail);
    assert(
      failed < waiting && shareOf(members[1]) > 1.33 && shareOf(members[1]) < 1.37,
      `${failed} of ${waiting}: ${shareOf(members[1])}`,
    );
    assertMatch((await mail.getFailed(0, 0))[0].failedReason, /^503 .*shortened: memory budget/);

    await members[1].store("sessions").set("ada", {});
    await bull.queue("small").add("job", 1);
    assertEquals(await work(bull.manual("small"), complete("done")), 1);
    await world.advance(2_000);
    assertMatch(
      reasonsOf(members[1]),
      /fail for the BullMQ queue "bull:mail", and only.*clean\(\)/,
    );

    await members[2].close();
    const replacement = await join("d");
    await world.advance(20_000);
    assertEquals([replacement.health.ready, shareOf(replacement) > 1.33], [true, true]);

    await take(worker).then(complete("sent"));
    assertEquals(await work(worker, complete("sent")), waiting - failed - 1);
    await mail.clean(0, 0, "failed");
    await world.advance(5_000);
    await mail.add("job", 1);
    assertEquals(members[0].health.reasons, []);
  });

  it("keeps sessions working while many small queues fill the budget", async () => {
    const { world, members: [a] } = await clusterOf("a", BUDGET);
    await using bull = on(a);
    const queues = range(20).map((i) => bull.queue(`tenant${i}`));
    const addTo = (queue) => queue.add("job", "x".repeat(5_000));
    let i = 0;
    while (await addTo(queues[i++ % 20]).catch(() => false)) assert(i < 1_000);
    assert(shareOf(a) >= 1.2 && shareOf(a) < 1.22, `${shareOf(a)}`);
    await a.store("sessions").set("ada", {});
    await world.advance(2_000);
    assertMatch(reasonsOf(a), /fail for all BullMQ queues/);
  });

  it("trims events before a store is refused, although no worker runs", async () => {
    const { world, members } = await clusterOf("abc", BUDGET);
    await using bull = on(members[0]);
    const queue = bull.queue("pages"), worker = bull.manual("pages");
    for (const _ of range(100)) {
      await queue.add("job", 1, { removeOnComplete: true });
      await work(worker, complete("品".repeat(10_000)));
    }
    assert(shareOf(members[1]) > 0.2 && shareOf(members[1]) < 0.95, `${shareOf(members[1])}`);
    for (const i of range(45)) await members[1].store("s").set(`${i}`, "x".repeat(20_000));
    await world.advance(3_000);
    assert(
      usageOf(members[1]).managed(BULLMQ_NAMESPACE).queues.all.get("bull:pages").bytes < MIB / 50,
    );
  });

  it("lets a member take back data far above its budget, up to half of its process's memory", async () => {
    const { world, members: [a, b, c], join } = await clusterOf("abc", { maxDataBytes: 2 * MIB });
    await using bull = on(a);
    await fill(bull.queue("q"), {}, "x".repeat(2_000));
    await c.close();
    // The member has started before it is asked to take a replica.
    const restarted = await join("c", BUDGET), { budget } = runtimeOf(restarted).data;
    budget.processLimitBytes = () => 4 * MIB - 1;
    await world.advance(20_000);
    assertMatch(reasonsOf(restarted), /repairs and handoffs wait.*give the process more memory/);
    budget.processLimitBytes = () => 4.4 * MIB;
    await world.advance(60_000);
    assertEquals(
      [restarted.health.ready, usageOf(restarted).entryBytes],
      [true, usageOf(b).entryBytes],
    );
  });
});

describe("a check for stalled jobs", needs("env", "read", "sys"), () => {
  it("recovers more than one step holds, and reports each job once", async () => {
    const { world, members: [a] } = await clusterOf("a", BUDGET);
    await using bull = on(a);
    const queue = bull.queue("q"),
      worker = bull.manual("q", { lockDuration: 100, stalledInterval: 1_000 });
    await queue.addBulk(jobs(8));
    for (const _ of range(8)) await (await take(worker)).updateProgress("x".repeat(20_000));
    const pages = [];
    for (const _ of range(3)) {
      pages.push(await worker.getBackend().moveStalledJobsToWait());
      await world.advance(1_100);
      if (pages.length === 2) assertEquals(await queue.getWaitingCount(), 8);
    }
    assertEquals(pages.map((ids) => ids.join("")), ["", "1234", "5678"]);
  });
});

describe("a deploy above the memory budget", needs("env", "read", "sys"), () => {
  /** Members whose BullMQ partition has 200 % of their budget, as release 0.5.0 could leave it. */
  async function overfull(names) {
    const cluster = await clusterOf(names, { maxDataBytes: 2 * MIB });
    await using bull = on(cluster.members[0]);
    await Promise.all(range(60).map((i) => cluster.members[0].store("sessions").set(`${i}`, i)));
    await fill(bull.queue("q"), {}, "x".repeat(20_000));
    return cluster;
  }

  it("replaces each of more members than replicas", async () => {
    const { world, members, join } = await overfull("abcd");
    for (const member of members) runtimeOf(member).data.replicas.maxBytes = MIB;
    for (const [i, member] of members.entries()) {
      await member.close();
      members[i] = await join(`new${i}`, BUDGET);
      await world.advance(15_000);
      assert(members[i].health.ready, reasonsOf(members[i]));
    }
    assertEquals((await Array.fromAsync(members[0].store("sessions").list())).length, 60);
  });

  it("gives a crashed member its replicas back, although no other is full", async () => {
    const { world, members, join } = await overfull("abc");
    for (const member of members) runtimeOf(member).data.replicas.maxBytes = 9 * MIB;
    world.crash("c");
    await world.advance(5_000);
    const restarted = await join("c", BUDGET);
    await world.advance(15_000);
    assertEquals([restarted.health.ready, shareOf(restarted) > 2], [true, true]);
  });
});

describe("a command of BullMQ that cannot succeed", needs("env", "read", "sys"), () => {
  it("fails only the flow that is too large, and completes the other calls of its batch once", async () => {
    const { members, warnings } = await clusterOf("abc");
    const leader = leaderOf(members);
    await using bull = on(members.find((member) => member !== leader));
    const queue = bull.queue("q"), worker = bull.manual("q");
    await queue.add("job", 1);
    const job = await take(worker);
    runtimeOf(leader).data.leaderOf(leader.partition("bullmq")).limits.maxChangeBytes = 100_000;
    const flow = (characters) =>
      bull.flows().add({
        name: "parent",
        queueName: "flows",
        children: [{ name: "child", queueName: "flows", data: "品".repeat(characters) }],
      });
    const backend = queue.getBackend();
    const node = (body) => [{ queue: "bull:flows", job: { name: "job", body, timestamp: 0 } }];
    const calls = await Promise.allSettled([
      job.moveToCompleted("done", "token", false),
      backend.call("addJobs", [node("x".repeat(20_000))[0].job]),
      backend.call("addFlow", node("品".repeat(30_000))),
      backend.call("addFlow", node("品".repeat(34_000))),
      backend.call("addJobs", [node("last")[0].job]),
    ]);
    assertEquals(calls.slice(1).map(({ value, reason }) => value ?? reason.reason), [
      ["2"],
      ["1"],
      "tooLarge",
      ["3"],
    ]);
    await assertRefused(flow(34_000), "tooLarge", "flow in parts");
    assertEquals(
      [await job.getState(), await queue.count(), await bull.queue("flows").count()],
      ["completed", 2, 1],
    );
    assertMatch(warnings.join(), /too large to replicate/);
  });

  it("fails only the command that trips an assertion, and no member", async () => {
    const { world, members } = await clusterOf("abc");
    await using bull = on(members[0]);
    const queue = bull.queue("q"), { add } = QueueIndex.prototype;
    const { load } = BullmqPartition.prototype;
    let loads = 0;
    QueueIndex.prototype.add = function (kind, name, entry) {
      add.call(this, kind, name, entry);
      if (name !== "bad") return;
      // The first reload fails too.
      if (loads++ === 0) {
        BullmqPartition.prototype.load = () => {
          BullmqPartition.prototype.load = load;
          throw new TypeError("a bug");
        };
      }
      add.call(this, kind, name, entry);
    };
    using _ = { [Symbol.dispose]: () => QueueIndex.prototype.add = add };
    const adds = await Promise.allSettled(
      ["a", "bad", "b"].map((jobId) => queue.add("job", 1, { jobId })),
    );
    assertMatch(adds[1].reason.message, /failed in its leader.*share a place/);
    await world.advance(5_000);
    assertEquals((await queue.getWaiting()).map(({ id }) => id), ["a", "b"]);
    assertEquals(members.map(({ health }) => health.ready), [true, true, true]);
    assertMatch(
      reasonsOf(leaderOf(members)),
      /a command of BullMQ failed.*loading BullMQ's jobs failed/,
    );
  });

  it("shortens errors that exceed a command, so that the job fails instead of stalling", async () => {
    const { members: [a] } = await clusterOf("a");
    await using bull = on(a);
    const queue = bull.queue("q"), worker = bull.manual("q"), message = "\x01".repeat(MIB);
    const added = await queue.addBulk(
      [{}, { attempts: 2, backoff: 1e9 }, { attempts: 2 }].flatMap((opts) => jobs(1, opts)),
    );
    for (const _ of added) {
      await (await take(worker)).moveToFailed(new Error(message), "token", false);
    }
    for (const [i, state] of ["failed", "delayed", "waiting"].entries()) {
      const job = await queue.getJob(added[i].id);
      assertEquals(await job.getState(), state);
      for (const text of [job.failedReason, ...job.stacktrace]) assertMatch(text, /exceed 8 MiB]$/);
    }
  });
});
