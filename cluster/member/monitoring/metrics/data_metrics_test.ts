// @ts-nocheck: test code
import { assert, assertAlmostEquals, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { queue } from "../../../services/messaging.ts";
import { elapse } from "../../../services/queues/api/_harness.ts";
import { exclusive, once } from "../../../services/objects/mod.ts";
import { clusterOf, range } from "../../../store/_harness.ts";
import { CallStats } from "../../../store/stats.ts";
import type { Cluster } from "../../../cluster.ts";

const scrape = async (members: Cluster[]) =>
  (await Promise.all(
    members.map(async (one) => await (await one.metricsRoutes().request("/metrics")).text()),
  )).join("\n");

/** The values of a series at all members that have it. */
async function valuesOf(members: Cluster[], series: string): Promise<number[]> {
  const prefix = `clusterkit_${series} `;
  return (await scrape(members)).split("\n").filter((line) => line.startsWith(prefix))
    .map((line) => Number(line.slice(prefix.length)));
}

const sumOf = async (members: Cluster[], series: string) =>
  (await valuesOf(members, series)).reduce((a, b) => a + b);

describe("metrics of stores", () => {
  it("count calls, hits and entries, and name no key", async () => {
    const { members, members: [a, b] } = await clusterOf("abc");
    for (const i of range(20)) await a.store("carts").set(`private${i}`, i);
    await b.store("carts").get("private1");
    await b.store("carts").get("private2", { from: "nearest" });
    await b.store("carts").get("absent");
    assertEquals(await sumOf(members, 'store_calls_total{store="carts",op="write"}'), 20);
    assertEquals(await sumOf(members, 'store_calls_total{store="carts",op="read"}'), 3);
    assertEquals(await sumOf(members, 'store_hits_total{store="carts"}'), 2);
    assertEquals(await sumOf(members, 'store_entries{store="carts"}'), 20);
    const bytes = await valuesOf(members, 'store_bytes{store="carts"}');
    assert(bytes.length === 3 && bytes.every((one) => one > 200), `${bytes}`);
    assert(await sumOf([a], 'store_call_duration_seconds_sum{store="carts",op="write"}') > 0);
    assert(!(await scrape(members)).includes("private"));
  });

  it("count failures by reason, and evictions", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const small = a.store("small", { maxBytes: 2_000 });
    const cache = a.store("cache", { maxBytes: 2_000, evict: "lru" });
    await world.advance(1_000);
    let refused = 0;
    for (const i of range(30)) {
      await small.set(`${i}`, "x".repeat(200)).catch(() => refused++);
      await cache.set(`${i}`, "x".repeat(200));
      await world.advance(100);
    }
    await assertRejects(() => small.update("0", () => assert(false)));
    assert(refused > 0);
    assertEquals(
      await sumOf([a], 'store_failures_total{store="small",op="write",reason="full"}'),
      refused,
    );
    const kept = (await Array.fromAsync(cache.list())).length;
    assert(kept < 30);
    assertEquals(await sumOf([a], 'store_evictions_total{store="cache"}'), 30 - kept);
    assertEquals(await valuesOf([a], 'store_limit_bytes{store="small"}'), [2_000]);
    assertEquals(await valuesOf([a], 'store_limit_bytes{store="cache"}'), []);
  });

  it("have a bounded number of labels", async () => {
    const { members: [a] } = await clusterOf("a");
    await Promise.all(range(150).map((i) => a.store(`tenant "${i}"\n`).set("key", i)));
    assertEquals(new Set((await scrape([a])).match(/store="(\\.|[^"])*"/g)).size, 101);
    assertEquals(await sumOf([a], 'store_entries{store="(other)"}'), 50);
  });

  it("time few calls of a burst, all others, and keep the total", () => {
    const stats = new CallStats();
    const burst = range(1_701).map(() => stats.sample(0)).filter((weight) => weight > 0);
    assertEquals([burst.length, burst.reduce((a, b) => a + b)], [101, 1_701]);
    assertEquals(range(3).map((i) => stats.sample(1_000 + 10 * i)), [1, 1, 1]);
  });
});

describe("metrics of jobs and locks", () => {
  it("show outcomes and the last success, also after a failover", async () => {
    const { world, members } = await clusterOf("abc");
    let runs = 0;
    let successMs = 0;
    for (const member of members) {
      once(member, "report", "* * * * *", ({ due }) => {
        if (++runs > 2) throw new Error("private");
        successMs = due.getTime();
      });
    }
    await world.advance(180_000);
    const leader = members[0].leader("report")!.name;
    const check = async (members: Cluster[]) => {
      assertEquals(await valuesOf(members, 'job_runs_total{name="report",outcome="done"}'), [2]);
      assertEquals(await valuesOf(members, 'job_runs_total{name="report",outcome="failed"}'), [1]);
      assertEquals(await valuesOf(members, 'job_overdue_seconds{name="report"}'), [0]);
      const seconds = await sumOf(members, 'job_last_success_timestamp_seconds{name="report"}');
      assertAlmostEquals(seconds, successMs / 1_000, 1);
      assert(!(await scrape(members)).includes("private"));
    };
    await check(members);
    world.crash(leader);
    await world.advance(15_000);
    await check(members.filter(({ self }) => self.name !== leader));
  });

  it("show a run that hangs as overdue", async () => {
    const { world, members } = await clusterOf("a");
    once(members[0], "import", "* * * * *", () => new Promise(() => {}));
    await world.advance(10 * 60_000);
    assertEquals(await sumOf(members, 'job_running{name="import"}'), 1);
    assertAlmostEquals(await sumOf(members, 'job_overdue_seconds{name="import"}'), 8.5 * 60, 30);
  });

  it("show waits for locks without their names", async () => {
    const { world, members, members: [a, b] } = await clusterOf("ab");
    const held = Promise.withResolvers<void>();
    const release = Promise.withResolvers<void>();
    const first = exclusive(a, "private", () => (held.resolve(), release.promise));
    await held.promise;
    const second = exclusive(b, "private", () => {});
    await world.advance(20_000);
    assertEquals(await valuesOf(members, "lock_waiters"), [0, 1]);
    assert(await sumOf([b], "lock_longest_wait_seconds") >= 20);
    assert(!(await scrape(members)).includes("private"));
    release.resolve();
    await Promise.all([first, second]);
    assertEquals(await valuesOf(members, "lock_longest_wait_seconds"), [0, 0]);
    assertEquals(await valuesOf(members, 'lock_wait_duration_seconds_bucket{le="5"}'), [1, 0]);
    assertEquals(await valuesOf(members, "lock_wait_duration_seconds_count"), [1, 1]);
  });
});

describe("metrics of queues", () => {
  it("count each task once, also after a failover, and name none", async () => {
    const { world, members, members: [a, b, c] } = await clusterOf("abc");
    const mail = queue(a, "mail");
    const worker = queue(b, "mail").work(async ({ data }) => {
      await elapse(b, 200);
      if (data === "bad") throw new Error("private");
    });
    await mail.add("good");
    await mail.add("bad", { id: "private", key: "private", attempts: 2, backoffMs: 0 });
    await world.advance(1_000);
    assertEquals(await sumOf(members, 'queue_workers{queue="mail"}'), 1);
    await worker.close();
    for (const i of range(20)) await mail.add(i, { delayMs: i < 3 ? 600_000 : 0 });
    await world.advance(30_000);
    for (
      const [series, value] of Object.entries({
        'workers{queue="mail"}': 0,
        'adds_total{queue="mail"}': 22,
        'attempts_total{queue="mail",outcome="done"}': 1,
        'attempts_total{queue="mail",outcome="failed"}': 2,
        'attempt_duration_seconds_sum{queue="mail"}': 0.6,
      })
    ) assertAlmostEquals(await sumOf(members, `queue_${series}`), value, 0.01, series);
    const ages = await valuesOf(members, 'queue_oldest_ready_age_seconds{queue="mail"}');
    assertAlmostEquals(Math.max(...ages), 30, 1);
    assert(!(await scrape(members)).includes("private"));
    const tasks = (members) =>
      Promise.all(
        ["waiting", "delayed", "active", "failed"].map((state) =>
          sumOf(members, `queue_tasks{queue="mail",state="${state}"}`)
        ),
      );
    assertEquals(await tasks(members), [17, 3, 0, 1]);
    world.crash("a");
    await world.advance(15_000);
    assertEquals(await tasks([b, c]), [17, 3, 0, 1]);
  });

  it("count adds that fail", async () => {
    const { members: [a] } = await clusterOf("a", { maxDataBytes: 2 ** 20 });
    let refused = 0;
    for (const _ of range(20)) await queue(a, "q").add("x".repeat(100_000)).catch(() => refused++);
    assert(refused > 0);
    assertEquals(await sumOf([a], 'queue_add_failures_total{queue="q",reason="full"}'), refused);
  });

  it("have a bounded number of labels", async () => {
    const { members: [a] } = await clusterOf("a");
    await Promise.all(range(150).map((i) => queue(a, `tenant "${i}"\n`).add(i)));
    assertEquals(new Set((await scrape([a])).match(/queue="(\\.|[^"])*"/g)).size, 101);
    assertEquals(await sumOf([a], 'queue_tasks{queue="(other)",state="waiting"}'), 50);
  });
});
