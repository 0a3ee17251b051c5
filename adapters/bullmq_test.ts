// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { once } from "node:events";
import { describe, it } from "node:test";
import { createClient } from "../cluster/client/mod.ts";
import { Cluster, ClusterError, gossip, raft } from "../cluster/mod.ts";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../cluster/store/_harness.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { needs } from "../tests/_needs.ts";
import { eventually } from "../tests/support/program.ts";
import { bullmqBackend } from "./bullmq.ts";
import { leaderOf, on, take } from "../cluster/services/bullmq/_harness.ts";

const SLOW = { timeout: 120_000 };
const secret = "a secret of this test";

async function threeMembers(cleanup, options = {}) {
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = await Promise.all(
    seeds.map(async (listen) =>
      cleanup.use(
        await Cluster.join({ listen, seeds, secret, partitions: 4, logger: false, ...options }),
      )
    ),
  );
  await eventually("three replicas", () => members[0].replicas("bullmq").length === 3);
  const leader = members.find(({ self }) => self.name === members[0].leader("bullmq").name);
  return { seeds, leader, others: members.filter((member) => member !== leader) };
}

describe("bullmqBackend() with real members", needs("net", "env", "read", "sys"), () => {
  for (const where of ["a member", "a member with a thread", "a client"]) {
    it(`runs flows, delays, retries and schedulers in ${where}`, SLOW, async () => {
      await using cleanup = new AsyncDisposableStack();
      const thread = where.endsWith("thread");
      const { seeds, others } = await threeMembers(cleanup, {
        thread,
        coordination: raft({ leaseMs: 5_000 }),
      });
      const client = where === "a client" && createClient({ endpoints: seeds, secret });
      cleanup.defer(async () => await (await client).close?.());
      const bull = cleanup.use(on(client || others[0]));
      const [queue, events] = [bull.queue("sums"), bull.events("sums")];
      const progress = once(events, "progress");
      bull.worker("numbers", async (job) => {
        if (job.attemptsMade === 0) throw new Error("not yet");
        return await job.data;
      }, { concurrency: 2 });
      const worker = bull.worker("sums", async (job) => {
        await job.updateProgress(50);
        return Object.values(await job.getChildrenValues()).reduce((a, b) => a + b, 0);
      }, { name: "adder" });
      const opts = { attempts: 2, backoff: 20, delay: 20 };
      const children = [1, 2, 3].map((data) => ({ name: "n", queueName: "numbers", data, opts }));
      const { job } = await bull.flows().add({ name: "sum", queueName: "sums", children });
      assertEquals(await job.waitUntilFinished(events), 6);
      assertEquals((await progress)[0], { jobId: job.id, data: 50 });
      assertEquals((await queue.getWorkers()).map(({ rawname }) => rawname), [
        "bull:c3Vtcw==:w:adder",
      ]);

      await queue.upsertJobScheduler("tick", { every: 30, limit: 3 });
      await eventually("three iterations", async () => await queue.getCompletedCount() === 4);
      await worker.close();
      assertEquals([await queue.getWorkersCount(), bull.errors], [0, []]);
    });
  }

  it("completes each job once and misses no event while its leader leaves", SLOW, async () => {
    await using cleanup = new AsyncDisposableStack();
    const { leader, others } = await threeMembers(cleanup);
    const client = cleanup.use(await createClient({ endpoints: [leader.self.addr], secret }));
    const [producer, consumer] = [cleanup.use(on(others[0])), cleanup.use(on(client))];
    const queue = producer.queue("work"), events = consumer.events("work");
    const runs = [], completed = [];
    events.on("completed", ({ jobId }) => completed.push(jobId));
    await events.waitUntilReady();
    consumer.worker("work", ({ id }) => Promise.resolve(runs.push(id)), { concurrency: 5 });
    let isClosed = false, count = 0;
    once(events, "completed").then(() => leader.close()).then(() => isClosed = true);
    for (let more = 20; more > 0; more -= Number(isClosed)) {
      assertEquals((await queue.add("job", {})).id, `${++count}`);
    }
    await eventually("all events", () => completed.length >= count);
    const ids = range(count).map((i) => `${i + 1}`);
    assertEquals([runs.sort((a, b) => a - b), completed.sort((a, b) => a - b)], [ids, ids]);
    assertEquals([...producer.errors, ...consumer.errors], []);
  });

  it("refuses what is no member, cannot store data, or has failed to join", SLOW, async () => {
    assertThrows(() => bullmqBackend({}), TypeError, "must be a Cluster");
    await using member = await Cluster.join({
      listen: "127.0.0.1:0",
      coordination: gossip(),
      logger: false,
    });
    assertThrows(() => bullmqBackend(member), ClusterError);
    await using client = await createClient({ endpoints: [member.self.addr] });
    assertThrows(() => bullmqBackend(client), TypeError, "secret");
    await using bull = on(Promise.reject(new Error("no seeds")));
    await assertRejects(() => bull.queue("q").add("job", {}), TypeError, "no seeds");
  });
});

describe("bullmqBackend() in virtual time", needs("env", "read", "sys"), () => {
  it("keeps the order of calls that nobody awaits", async () => {
    const { members } = await clusterOf("abc");
    await using bull = on(members[0]);
    const queue = bull.queue("q");
    const results = await Promise.all(
      range(400).flatMap((i) => [
        queue.add("job", i).then(({ id }) => id),
        queue.getWaitingCount(),
      ]),
    );
    assertEquals(results, range(400).flatMap((i) => [`${i + 1}`, i + 1]));
  });

  it("continues the caller of an add before the worker that takes its job", async () => {
    const { members } = await clusterOf("a");
    await using bull = on(members[0]);
    const queue = bull.queue("q"), worker = bull.manual("q"), order = [];
    await worker.waitUntilReady();
    worker.on("active", () => order.push("active"));
    const added = queue.add("job", 1).then(async () => {
      for (let hop = 0; hop < 20; hop++) await null;
      order.push("added");
    });
    await Promise.all([added, take(worker)]);
    assertEquals(order, ["added", "active"]);
  });

  it("gives a job to the worker that just missed it, not to one that starts later", async () => {
    const { members } = await clusterOf("abc");
    await using bull = on(members.find((member) => member !== leaderOf(members)));
    const queue = bull.queue("q"), first = bull.manual("q");
    await first.waitUntilReady();
    const taken = take(first).then((job) => job ?? first.getNextJob("token"));
    await queue.add("job", 1);
    assertEquals(await take(bull.manual("q")), undefined);
    assertEquals((await taken).data, 1);
  });

  for (const victim of ["leader", "follower"]) {
    it(`adds no second job, and fails no finished one, when a ${victim} crashes`, async () => {
      const { world, members } = await clusterOf("abc");
      const leader = leaderOf(members);
      const [own, follower] = members.filter((member) => member !== leader);
      await using bull = on(own);
      const queue = bull.queue("q"), worker = bull.manual("q", { lockDuration: 1_000 });
      await queue.addBulk(range(2).map((data) => ({ name: "job", data })));
      const job = await take(worker);
      world.crash((victim === "leader" ? leader : follower).self.name);
      assertEquals((await queue.add("job", 2)).id, "3");
      const [next] = await job.moveToCompleted("done", "token", true);
      assertEquals([next.id, next.data], ["2", "1"]);
      assertEquals(await queue.getJobCounts("waiting", "active", "completed"), {
        waiting: 1,
        active: 1,
        completed: 1,
      });
    });
  }

  it("keeps a job's lock while its leader refuses batches as busy, and no longer", async () => {
    const { world, members } = await clusterOf("abc");
    const leader = leaderOf(members);
    await using bull = on(members.find((member) => member !== leader));
    const queue = bull.queue("q"), worker = bull.manual("q", { lockDuration: 1_000 });
    await queue.add("job", 1);
    const job = await take(worker);
    // As if its other partitions could not commit. Only small changes pass.
    usageOf(leader).uncommittedBytes += 1_024 * MIB;
    let isCompleted = false;
    const completed = job.moveToCompleted("x".repeat(10_000), "token", false)
      .then(() => isCompleted = true);
    await world.advance(40_000);
    assert(!isCompleted);
    usageOf(leader).uncommittedBytes -= 1_024 * MIB;
    await completed;

    await queue.add("job", 2);
    const late = await take(worker);
    await world.advance(1_100);
    await assertRejects(() => late.moveToCompleted(1, "token", false), Error, "Missing lock");
  });

  it("fails an add in a long outage, while a worker's result waits for its end", async () => {
    const { world, members } = await clusterOf("abc");
    const own = members.find((member) => member !== leaderOf(members));
    await using bull = on(own);
    const queue = bull.queue("q"), worker = bull.manual("q", { lockDuration: 3_600_000 });
    await queue.add("job", 1);
    const job = await take(worker);
    world.split(
      [own.self.name],
      members.map(({ self }) => self.name).filter((name) => name !== own.self.name),
    );
    const completed = job.moveToCompleted("done", "token", false);
    const { reason } = await assertRejects(() => queue.add("job", 2), ClusterError);
    assertEquals(reason, "noMajority");
    await world.advance(240_000);
    assertMatch(bull.errors[0].message, /cannot reach a majority/);
    world.split();
    await completed;
    assertEquals([await job.getState(), await queue.count()], ["completed", 0]);
  });

  it("warns before finished jobs fill the budget, and then still completes jobs", async () => {
    const { world, members } = await clusterOf("abc", { maxDataBytes: 2 * MIB });
    await using bull = on(members[0]);
    const queue = bull.queue("q"), worker = bull.manual("q");
    const add = () => queue.add("job", "x".repeat(20_000));
    for (let i = 0; i < 88; i++) await add();
    await world.advance(2_000);
    assertMatch(members[0].health.reasons.join(), /% of the memory budget.*removeOnComplete/);
    await assertRefused(
      (async () => {
        for (let i = 0; i < 40; i++) await add();
      })(),
      "full",
      "removeOnComplete",
    );
    await members[1].store("sessions").set("ada", { isLoggedIn: true });
    const job = await take(worker);
    await job.log("still works");
    await job.moveToCompleted("done", "token", false);
    await queue.drain();
    await world.advance(2_000);
    await add();
    assertEquals(members[0].health.reasons, []);
  });

  it("restores a backup into other partitions, without locks", async () => {
    const [old, fresh] = [await clusterOf("a"), await clusterOf("a", { partitions: 3 })];
    await using before = on(old.members[0]);
    const names = ["q", "{x}", "{y}"];
    for (const name of names) {
      await before.queue(name).addBulk(range(3).map((data) => ({ name, data })));
    }
    await take(before.manual("q"));
    await fresh.members[0].restore((await new Response(old.members[0].backup()).blob()).stream());
    await using after = on(fresh.members[0]);
    for (const name of names) {
      const queue = after.queue(name);
      await queue.add(name, 3);
      const waiting = (await queue.getWaiting()).map(({ id }) => id);
      assertEquals(waiting, [..."1234"].slice(name === "q" ? 1 : 0));
    }
    const job = await after.queue("q").getJob("1");
    await assertRejects(() => job.moveToCompleted(1, "token"), Error, "Missing lock");
  });

  it("names the cause of a permanent mistake at once", async () => {
    const { members } = await clusterOf("a");
    await using bull = on(members[0]);
    const queue = bull.queue("q");
    const flow = { name: "p", queueName: "{a}", children: [{ name: "c", queueName: "{b}" }] };
    await assertRejects(() => bull.flows().add(flow), TypeError, "same tag");
    await assertRefused(queue.add("job", "x".repeat(8 * MIB)), "tooLarge", "8 MiB");
    await assertRejects(() => queue.add("job", 1, { jobId: "a\0b" }), TypeError, "NUL");
    await members[0].close();
    const { code } = await assertRejects(() => queue.count(), Error, "is closed");
    assertEquals(code, "ECONNREFUSED");
    assertEquals(bull.errors, []);
  });
});
