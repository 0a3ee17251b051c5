/**
 * A small application for `demo:page`, with stores, jobs, queues, a lock, a singleton and objects.
 *
 * @module
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Cluster } from "../../cluster/mod.ts";
import { queue } from "../../cluster/services/messaging.ts";
import { elect, exclusive, objects, once } from "../../cluster/services/objects/mod.ts";

const MIB = 1024 * 1024;
const random = (count: number) => Math.floor(count * Math.random() ** 2);

/** Runs until the process ends. */
export async function runShop(cluster: Cluster): Promise<never> {
  const pages = cluster.store<string>("pages", { evict: "lru", maxBytes: 4 * MIB });
  const sessions = cluster.store<string>("sessions", { ttlMs: 3_600_000 });
  const carts = objects(cluster, "cart", () => {
    let items = 0;
    return { add: () => ++items };
  });
  const options = { missed: "skip" } as const;
  once(cluster, "send-mail", "*/5 * * * * *", () => pause(100 + random(300)), options);
  once(cluster, "sync-prices", "*/10 * * * * *", ({ due }) => {
    if (due.getUTCSeconds() % 30 === 0) throw new Error("The supplier responded with 503");
  }, options);
  once(cluster, "daily-report", "0 6 * * *", () => {}, { ...options, timeZone: "Europe/Berlin" });
  const invoices = queue<number>(cluster, "invoices");
  invoices.work(async ({ data: order }) => {
    await pause(200 + random(1_500));
    if (order % 25 === 24) throw new Error("The tax service responded with 503");
  }, { concurrency: 2 });
  const reminders = queue<number>(cluster, "cart-reminders");
  reminders.work(() => pause(50));
  elect(cluster, "outbox-relay", () => {});
  const reindex = (): Promise<unknown> =>
    exclusive(cluster, "reindex", () => pause(3_000)).catch(() => pause(1_000)).then(reindex);
  void reindex();
  while (true) {
    await Promise.allSettled([
      ...[1, 2, 3].map(() => pages.getOrSet(`/item/${random(600)}`, () => "x".repeat(40_000))),
      sessions.set(`${random(5_000)}`, "x".repeat(4_000)),
      carts.get(`${random(200)}`).add(),
      invoices.add(random(1_000), { attempts: 2 }),
      reminders.add(random(200), { delayMs: 20_000 }),
      pause(400),
    ]);
  }
}
