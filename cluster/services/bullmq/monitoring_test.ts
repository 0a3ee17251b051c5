// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Queue, Worker } from "bullmq";
import { describe, it } from "node:test";
import { gatherInventory } from "../../member/monitoring/inventory/gather.ts";
import { isInventory } from "../../../dashboard/core/inventory_merge.ts";
import { clusterOf, range } from "../../store/_harness.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { needs } from "../../../tests/_needs.ts";
import { bullmqBackend } from "../../../adapters/bullmq.ts";
import { BULLMQ_SERVICE } from "./engine/method.ts";

const connection = {};

async function scrape(members) {
  const pages = members.map(async (one) =>
    await (await one.metricsRoutes().request("/metrics")).text()
  );
  return (await Promise.all(pages)).join("\n");
}

async function sumOf(members, series) {
  const prefix = `clusterkit_bullmq_${series} `;
  return (await scrape(members)).split("\n").filter((line) => line.startsWith(prefix))
    .map((line) => Number(line.slice(prefix.length))).reduce((a, b) => a + b);
}

async function finished(world, promise) {
  await world.advance(2_000);
  return await promise;
}

const inventoryAt = (world, member) =>
  finished(world, gatherInventory(runtimeOf(member), { details: false, prefix: "", limit: 100 }));

describe("the monitoring of BullMQ's queues", needs("env", "read", "sys"), () => {
  it("counts each job once, also after a failover, and shows names as text", async () => {
    const { world, members } = await clusterOf("abc");
    const leader = members[0].leader("bullmq").name;
    const survivors = members.filter(({ self }) => self.name !== leader);
    const factory = bullmqBackend(survivors[0]);
    const [mail, idle, held] = ["mail", "<i>idle", "held"].map((name) =>
      new Queue(name, { connection }, factory)
    );
    const worker = new Worker("mail", null, { connection, autorun: false }, factory);
    const options = [...range(7).map(() => ({})), { priority: 1 }, { delay: 1e9 }, { delay: 1e9 }];
    await mail.addBulk(options.map((opts) => ({ name: "private", data: "private", opts })));
    const take = () => worker.getNextJob("token", { block: false });
    await (await take()).moveToCompleted("private", "token", false);
    await (await take()).moveToFailed(new Error("private"), "token", false);
    await take();
    await Promise.all([idle.add("x", {}), held.add("x", {}), held.pause()]);
    const counts = {
      waiting: 4,
      prioritized: 1,
      delayed: 2,
      "waiting-children": 0,
      active: 1,
      completed: 1,
      failed: 1,
    };
    for (const live of [members, survivors]) {
      const { bullmqQueues, queues, memory } = await inventoryAt(world, survivors[1]);
      assertEquals(bullmqQueues.map(({ name }) => name), [
        "bull:<i>idle",
        "bull:held",
        "bull:mail",
      ]);
      const { memoryBytes, ...mail } = bullmqQueues[2];
      assert(memoryBytes > 2_000 && memoryBytes < memory[0].bullmqBytes);
      assertEquals(mail, { name: "bull:mail", counts, isPaused: false, workers: 1 });
      assertEquals(queues, []);
      assert(memory.every((one) => one.bullmqBytes > 2_000 && one.bullmqBytes <= one.dataBytes));
      for (const [state, count] of Object.entries(counts)) {
        assertEquals(await sumOf(live, `jobs{queue="bull:mail",state="${state}"}`), count);
      }
      assertEquals(await sumOf(live, 'workers{queue="bull:mail"}'), 1);
      assertEquals(await sumOf(live, 'paused{queue="bull:held"}'), 1);
      assert(await sumOf(live, "bytes") > 4_000);
      if (live === members) world.crash(leader);
      await world.advance(15_000);
    }
    const request = survivors[1].api().request("/", { headers: { accept: "text/html" } });
    const page = await (await finished(world, request)).text();
    assertStringIncludes(page, "<b>bull:&lt;i&gt;idle</b>");
    assertStringIncludes(page, "1 job waits without a worker in BullMQ");
    assert(!/private|<i>idle/.test(page) && !(await scrape(survivors)).includes("private"));
    await Promise.all([worker, mail, idle, held].map((one) => one.close(true)));
  });

  it("bounds its series and its list", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const factory = bullmqBackend(a);
    const queues = range(150).map((i) => new Queue(`tenant "${i}"\n`, { connection }, factory));
    await Promise.all(queues.map((queue) => queue.add("x", {})));
    assertEquals(new Set((await scrape([a])).match(/queue="(\\.|[^"])*"/g)).size, 101);
    assertEquals(await sumOf([a], 'jobs{queue="(other)",state="waiting"}'), 50);
    const { bullmqQueues, truncated } = await inventoryAt(world, a);
    assertEquals([bullmqQueues.length, truncated], [100, ["bullmqQueues"]]);
    await Promise.all(queues.map((queue) => queue.close()));
  });

  it("starts no service on a member without BullMQ", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const found = await inventoryAt(world, a), { bullmqQueues } = found;
    assert(!(await scrape([a])).includes("clusterkit_bullmq_jobs{"));
    assertEquals([bullmqQueues, runtimeOf(a).components.find(BULLMQ_SERVICE)], [[], undefined]);
    assert(isInventory(found));
    const uncounted = { name: "x", isPaused: false, workers: 0, memoryBytes: 0 };
    assert(!isInventory({ ...found, bullmqQueues: [uncounted] }));
  });
});
