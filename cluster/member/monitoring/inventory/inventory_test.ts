// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { queueNoticesOf } from "../../../../dashboard/core/inventory_words.ts";
import { queue } from "../../../services/messaging.ts";
import { elapse, Members, SLOW } from "../../../services/jobs/api/_harness.ts";
import { elect, exclusive, objects, once } from "../../../services/objects/mod.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { clusterOf, range } from "../../operator/_harness.ts";

const forever = () => new Promise(() => {});

describe("the inventory", () => {
  it(
    "is incomplete, and a manual run undecided, while a partition cannot commit",
    SLOW,
    async () => {
      const { members, world, inventory, run } = await clusterOf({ minReplicas: 3 });
      const [leader, worker] = members.around("x");
      once(worker, "x", "0 6 * * *", () => {});
      await world.advance(1_000);
      members.all.sort((a, b) => +(b === worker) - +(a === worker));
      world.crash(leader.self.name);
      await world.advance(10_000);
      assertEquals((await inventory()).missing, [leader.self.name]);
      await assertRejects(
        () => run({ type: "runJob", name: "x" }, worker),
        Error,
        "may still start",
      );
    },
  );

  it("runs a job by hand right after its leader has changed", SLOW, async () => {
    const { members, world, run } = await clusterOf();
    const [, worker, next] = members.around("x");
    let runs = 0;
    once(worker, "x", "0 6 * * *", () => void runs++);
    await world.advance(1_000);
    await members.finish(next.transferLeadership("x", next.self.name));
    await run({ type: "runJob", name: "x" }, next);
    await world.advance(1_000);
    assertEquals(runs, 1);
  });

  it("keeps the last ten runs of a job when its leader dies", SLOW, async () => {
    const { members, world, inventory } = await clusterOf();
    const [leader, worker] = members.around("x");
    let count = 0;
    once(worker, "x", "*/5 * * * * *", async () => {
      await elapse(worker, 300);
      if (++count === 12) throw new RangeError("twelfth".padEnd(10_000));
    });
    await members.until(() => count === 12, 70_000);
    await world.advance(500);
    members.crash(leader);
    await members.until(() => count === 13);
    await world.advance(100);
    const { jobs: [{ runs, counts, nextMs }] } = await inventory();
    const failed = runs.find(({ outcome }) => outcome === "failed");
    assertEquals([runs.length, counts.failed, counts.done, nextMs % 5_000], [10, 1, count - 1, 0]);
    assertEquals(
      [failed.member, failed.durationMs, failed.startedMs, failed.error],
      [worker.self.name, 300, failed.dueMs, "RangeError: twelfth".padEnd(200)],
    );
  });

  it("names holders and waiters, and only counts them without details", SLOW, async () => {
    const { members, world, inventory } = await clusterOf();
    const [a, b, c] = members.all;
    let holder;
    for (const one of members.all) elect(one, "private task", () => holder = one.self.name);
    once(a, "job", "* * * * * *", () => Promise.reject(new Error("private text")));
    void exclusive(b, "private lock", forever);
    await world.advance(7_000);
    for (const one of [a, c, c]) void exclusive(one, "private lock", forever);
    await world.advance(1_000);
    const nowMs = runtimeOf(a).wallMs();
    const { locks: [lock], singletons: [task] } = await inventory();
    assertEquals(
      [lock.holder, Math.round((nowMs - lock.sinceMs) / 1_000), lock.waiters],
      ["b", 8, [
        { member: "a", count: 1 },
        { member: "c", count: 2 },
      ]],
    );
    assertEquals([task.holder, ...task.waiters.map(({ member }) => member)].sort(), [
      "a",
      "b",
      "c",
    ]);
    assertEquals(task.holder, holder);
    const open = await inventory({ details: false });
    assertEquals(open.counts, { locks: 1, lockWaiters: 3, singletons: 1 });
    assert(open.jobs[0].counts.failed > 0 && !JSON.stringify(open).includes("private"));
  });

  it(
    "counts each entry once, adds the members' calls, and says what it leaves out",
    SLOW,
    async () => {
      const { members, world, inventory } = await clusterOf();
      const [a, b, c] = members.all;
      await members.finish(
        Promise.all(range(50).map((i) => b.store("big").set(`${i}`, "x".repeat(1_000)))),
      );
      await members.finish(
        Promise.all([
          a.store("small").set("k", 1),
          a.store("big").get("0"),
          c.store("big").get("no"),
        ]),
      );
      await world.advance(6_000);
      const { stores, memory, traffic } = await inventory();
      assertEquals(
        stores.map((
          { name, entries, reads, hits, writes },
        ) => [name, entries, reads, hits, writes]),
        [
          ["big", 50, 2, 1, 50],
          ["small", 1, 0, 0, 1],
        ],
      );
      assert(stores[0].bytes > 50_000 && stores[0].bytes < 100_000);
      assertEquals(
        memory.map(({ member, dataBytes }) => [member, dataBytes > 50_000]),
        [..."abc"].map((name) => [name, true]),
      );
      assertEquals(Math.round(traffic.reduce((sum, one) => sum + 5 * one.writesPerSecond, 0)), 51);
      assert(traffic.some(({ p50Ms, p99Ms }) => p50Ms > 0 && p99Ms >= p50Ms));
      const first = await inventory({ limit: 1 });
      assertEquals([first.stores, first.truncated], [[stores[0]], ["stores"]]);
      members.crash(c);
      assertEquals((await inventory()).missing, ["c"]);
    },
  );

  it("counts each task once, and lists the queues that need attention first", SLOW, async () => {
    const { members, world, inventory } = await clusterOf();
    const [a, b, c] = members.all;
    for (const one of [a, b]) {
      queue(one, "mail").work(({ data }) =>
        data === "bad" ? Promise.reject(new Error("private")) : data === "long" && forever()
      );
    }
    queue(c, "idle").work(() => {});
    const mail = queue(c, "mail");
    await members.finish(Promise.all([
      ...["good", "good", "good", "long"].map((data) => mail.add(data)),
      mail.add("bad", { id: "private", attempts: 2 }),
      mail.add("later", { delayMs: 600_000 }),
      queue(a, "unread").add("x".repeat(1_000)),
    ]));
    await world.advance(20_000);
    await members.finish(
      Promise.all(range(49).map(() => queue(b, "unread").add("x".repeat(1_000)))),
    );
    await world.advance(2_000);
    const found = await inventory();
    const [unread, { bytes, memoryBytes, lastFailure, ...worked }, idle] = found.queues;
    assert(memoryBytes > bytes);
    assertEquals(worked, {
      name: "mail",
      waiting: 0,
      delayed: 1,
      active: 1,
      failed: 1,
      oldestReadyAgeMs: undefined,
      workers: 2,
      added: 6,
      done: 3,
      failedAttempts: 2,
    });
    assertEquals(
      [unread.waiting, unread.workers, Math.round(unread.oldestReadyAgeMs / 1_000), idle.name],
      [50, 0, 22, "idle"],
    );
    assert(unread.bytes > 50_000 && unread.bytes < 60_000);
    assert(
      found.memory.every(({ taskBytes, dataBytes }) =>
        taskBytes > 50_000 && taskBytes <= dataBytes
      ),
    );
    assert(!JSON.stringify(found).includes("private"));
    assertStringIncludes(lastFailure.trace, "inventory_test.ts");
    assert(!/private|lastFailure/.test(JSON.stringify(await inventory({ details: false }))));
    assertEquals(queueNoticesOf(found.queues), [
      '1 task has failed in the queue "mail".',
      '50 tasks wait without a worker in the queue "unread".',
    ]);
    assertEquals((await inventory({ limit: 1 })).truncated, ["queues"]);
    assertEquals((await inventory({ prefix: "i" })).queues, [idle]);
    await members.finish(Promise.all([queue(a, "unread").pause(), queue(a, "empty").pause()]));
    await world.advance(1_000);
    assertEquals(queueNoticesOf((await inventory()).queues).slice(1), [
      'The queues "empty", "unread" are paused.',
    ]);
  });

  it("shows the latest failure that is still kept", SLOW, async () => {
    const { members, world, inventory } = await clusterOf({ partitions: 6 });
    const mail = queue(members.all[0], "mail");
    mail.work(({ id }) => Promise.reject({ name: `${id}Error`, message: "" }));
    const latest = async () => (await inventory()).queues[0].lastFailure?.trace.split("\n")[0];
    for (const id of "abcdefghij") {
      await members.finish(mail.add(1, { id, attempts: 1 }));
      await world.advance(200);
      assertEquals(await latest(), `${id}Error`);
    }
    for (const id of "jihgfedcba") {
      assertEquals(await latest(), `${id}Error`);
      await members.finish(mail.remove(id));
    }
    assertEquals(await latest(), undefined);
  });

  it("names a member that is down while it has the only replicas", SLOW, async () => {
    const { members, world, inventory } = await clusterOf({ replicas: 1 });
    const [a, , c] = members.all;
    await members.finish(Promise.all(range(50).map((i) => a.store("s").set(`${i}`, i))));
    members.crash(c);
    await world.advance(8_000);
    assertEquals(a.members.map(({ live }) => live), [true, true, false]);
    const { stores: [{ entries }], missing } = await inventory();
    assertEquals([entries < 50, missing], [true, ["c"]]);
  });
});

describe("an operator", () => {
  it("starts one run by hand, which leaves the schedule alone", SLOW, async () => {
    const { members, world, run, inventory } = await clusterOf();
    const [, worker] = members.around("x");
    const dues = [];
    const job = once(
      worker,
      "x",
      "* * * * *",
      ({ due }) => (dues.push(+due), elapse(worker, 2_000)),
    );
    await world.advance(1_000);
    const [dueMs] = await run({ type: "runJob", name: "x" });
    await assertRejects(() => run({ type: "runJob", name: "x" }), Error, "has not ended");
    await assertRejects(() => run({ type: "runJob", name: "y" }), Error, "no member declares it");
    await members.until(() => dues.length === 2);
    assertEquals(dues, [dueMs, Math.ceil(dueMs / 60_000) * 60_000]);
    const { jobs: [{ runs }] } = await inventory();
    assertEquals(runs.map(({ outcome, isManual }) => [outcome, isManual]), [
      ["running", undefined],
      ["done", true],
    ]);
    job[Symbol.dispose]();
    await world.advance(3_000);
    await assertRejects(() => run({ type: "runJob", name: "x" }), Error, "no member declares it");
  });

  it("retries all failed tasks once, those of a key in their order", SLOW, async () => {
    const { members, world, run } = await clusterOf();
    const mail = queue(members.all[1], "mail");
    const seen = [];
    mail.work(({ data, key }) => Promise.reject(key && seen.push(data[0])), { concurrency: 10 });
    await members.finish(
      Promise.all(
        range(200).map((i) =>
          mail.add([i, "x".repeat(5_000)], { attempts: 1, key: i < 100 ? "k" : undefined })
        ),
      ),
    );
    await world.advance(5_000);
    const list = (limit) => run({ type: "failedTasks", queue: "mail", limit });
    const [all, some] = [await list(200), await list(199)];
    assertEquals(
      [new Set(all.map(({ id }) => id)).size, some.length, some.at(-1)],
      [200, 200, null],
    );
    const counts = await run({ type: "retryFailed", queue: "mail" });
    await world.advance(5_000);
    assertEquals([counts.reduce((a, b) => a + b), seen], [200, [...range(100), ...range(100)]]);
    assertEquals((await members.finish(mail.stats())).failed, 200);
  });

  it("lists the first objects of one kind, live or stored", SLOW, async () => {
    const { members, world, run } = await clusterOf();
    const declare = (kind) =>
      members.all.map((one) =>
        objects(one, kind, (self) => ({ save: () => self.storage.set("n", 1), ping() {} }), {
          idleMs: 1_000,
        })
      )[0];
    const [rooms, others] = [declare("room"), declare("rooms")];
    const keys = range(40).map((i) => `"${10 + i}`);
    await members.finish(
      Promise.all([...keys.map((key) => rooms.get(key).save()), others.get("!").save()]),
    );
    await world.advance(5_000);
    await members.finish(Promise.all([rooms.get(keys[1]).ping(), rooms.get('"0').ping()]));
    const [first] = await run({ type: "objects", kind: "room", prefix: "", limit: 3 });
    assertEquals(first.objects.map(({ key, isLive, entries }) => [key, isLive, entries]), [
      ['"0', true, 0],
      [keys[0], false, 1],
      [keys[1], true, 1],
    ]);
    const [some] = await run({ type: "objects", kind: "room", prefix: '"2', limit: 10 });
    assertEquals(
      [first.isTruncated, some.isTruncated, some.objects.map(({ key }) => key)],
      [true, false, keys.slice(10, 20)],
    );
  });

  it(
    "gets errors for bad requests",
    SLOW,
    async () => {
      const { run } = await clusterOf();
      for (
        const request of [
          { type: "get", store: '\0["jobs"]', key: "locks" },
          { type: "keys", store: "", prefix: "" },
          { type: "admin", path: "constructor" },
          { type: "inventory", prefix: "", limit: 1e9 },
          { type: "failedTasks", queue: "q", limit: 1e9 },
          { type: "retryFailed", queue: "a\0b" },
          { type: "removeTask", queue: "q" },
          {},
        ]
      ) await assertRejects(() => run(request), Error, request.type === "admin" ? "unknown" : "");
    },
  );
});

describe("a run that does not end", () => {
  it(
    "degrades health after ten minutes and three due times, unless it has a time limit",
    SLOW,
    async () => {
      const members = new Members();
      const a = await members.join("a", 1);
      const { promise, resolve } = Promise.withResolvers();
      once(a, "hung", "* * * * *", () => promise);
      once(a, "limited", "* * * * *", forever, { timeoutMs: 3_600_000 });
      once(a, "rare", "1 * * * *", forever);
      await members.world.advance(10 * 60_000);
      assertEquals(a.health.status, "healthy");
      await members.world.advance(90_000);
      assertEquals([a.health.status, a.health.ready], ["degraded", true]);
      assertStringIncludes(a.health.reasons.join(), ': "hung" (10 min). ');
      resolve();
      await members.until(() => a.health.status === "healthy");
    },
  );
});
