/** Directories and a backup with rich values, expiry, a cache and queues. */
import type { Cluster } from "@ck/cluster";
import { queue } from "@ck/cluster/messaging";
import { objects } from "@ck/cluster/objects";
import { assertAlmostEquals, assertEquals, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { eventually } from "../../support/program.ts";
import { backUp, closeAll, type Members, range, restore, startMembers } from "./members.ts";

const FAR_MS = Date.UTC(2100, 0, 1);
const TASKS = 200;
const VALUES: [string, unknown][] = Object.entries({
  date: new Date(86_400_000),
  map: new Map([["a", new Set([1, "b"])]]),
  bigint: 2n ** 70n,
  buffer: Buffer.from([0, 255]),
  text: "größe \0 \ud800",
});

function defineBox(members: Members) {
  return members.map((cluster) =>
    objects(cluster, "box", ({ storage }) => ({
      put: (key: string, value: unknown) => storage.set(key, value),
      one: (key: string) => storage.get(key),
    }))
  )[0]!.get("one");
}

export async function write(dir: string): Promise<void> {
  const members = await startMembers(dir);
  const [cluster, box] = [members[0], defineBox(members)];
  for (const [name, value] of VALUES) {
    await cluster.store("values").set(name, value);
    await cluster.setting(name).set(value);
    await box.put(name, value);
    await queue(cluster, "values").add(value, { key: "ordered" });
  }
  await cluster.store("cache", { evict: "lru", maxBytes: 2 ** 20 }).set("page", "text");
  const mail = queue(cluster, "mail");
  const worker = mail.work(() => Promise.reject(new Error("no such mailbox")));
  await mail.add("failing", { id: "failing", attempts: 1 });
  await eventually("the task has failed", async () => (await mail.stats()).failed === 1);
  await worker.close();
  await mail.add("delayed", { id: "delayed", delayMs: FAR_MS - Date.now() });
  await Promise.all(range(TASKS).map((i) => mail.add(i, { id: `task ${i}` })));
  const expiry = cluster.store<number>("expiry");
  await expiry.set("far", 1, { ttlMs: FAR_MS - Date.now() });
  await expiry.set("past", 1, { ttlMs: 3_000 });
  await expiry.increment("count", 41);
  await backUp(cluster, dir);
  await closeAll(members);
}

export async function read(dir: string): Promise<void> {
  await verify(await startMembers(dir));
  const empty = await startMembers(undefined, { partitions: 16 });
  await restore(empty[1], dir);
  await verify(empty);
}

async function verify(members: Members): Promise<void> {
  const [cluster, box] = [members[1], defineBox(members)];
  for (const [name, value] of VALUES) {
    assertEquals(await cluster.store("values").get(name), value);
    assertEquals(cluster.setting(name).value, value);
    assertEquals(await box.one(name), value);
  }
  const [expiry, cache] = [cluster.store<number>("expiry"), cluster.store("cache")];
  assertAlmostEquals(Number((await expiry.entry("far"))?.expiresAt), FAR_MS, 60_000);
  assertEquals(await expiry.get("past"), undefined);
  assertEquals((await expiry.increment("count")).value, 42);
  assertEquals(await cache.get("page"), "text");
  for (const i of range(150)) await cache.set(`page ${i}`, "x".repeat(20_000));
  await eventually(
    "the cache evicts",
    async () => (await Array.fromAsync(cache.list())).length < 100,
  );
  await verifyQueues(cluster);
  await closeAll(members);
}

async function verifyQueues(cluster: Cluster): Promise<void> {
  const mail = queue<number>(cluster, "mail");
  await mail.add(-1, { id: "task 0" }); // a duplicate
  const { waiting, delayed, active, failed } = await mail.stats();
  assertEquals([waiting, delayed, active, failed], [TASKS, 1, 0, 1]);
  const failures = await Array.fromAsync(mail.failed());
  assertEquals(failures.map(({ id }) => id), ["failing"]);
  assertStringIncludes(failures[0]!.error, "no such mailbox");
  const done: number[] = [];
  const ordered: unknown[] = [];
  mail.work(({ data }) => void done.push(data), { concurrency: 20 });
  queue(cluster, "values").work(({ data }) => void ordered.push(data), { concurrency: 5 });
  await eventually("all tasks ran", () => done.length >= TASKS && ordered.length >= VALUES.length);
  assertEquals(done.sort((a, b) => a - b), range(TASKS));
  assertEquals(ordered, VALUES.map(([, value]) => value));
}
