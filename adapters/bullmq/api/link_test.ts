// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Queue, QueueEvents, Worker } from "bullmq";
import { once } from "node:events";
import { describe, it } from "node:test";
import { Cluster } from "../../../cluster/mod.ts";
import { needs } from "../../../tests/_needs.ts";
import { bullmqBackend } from "../../bullmq.ts";

const OPTIONS = { timeout: 10_000 };
const connection = {};
/** `close()` waits for this pause after a lost connection. */
const WORKER = { connection, runRetryDelay: 10 };

describe("BullMQ on a member that never starts", needs("net", "env", "read", "sys"), () => {
  it("reports a failed join, and lets workers and listeners close", OPTIONS, async () => {
    const factory = bullmqBackend(Promise.reject(new Error("no seeds")));
    const worker = new Worker("q", () => Promise.resolve(), WORKER, factory);
    const events = new QueueEvents("q", { connection }, factory);
    const errors = [worker, events].map((one) => once(one.on("error", () => {}), "error"));
    for (const [error] of await Promise.all(errors)) assertMatch(error.message, /no seeds/);
    await Promise.all([worker.close(), events.close()]);
  });

  it("rejects waiting calls when a mounted member is closed", OPTIONS, async () => {
    const cluster = new Cluster({ advertiseAddr: "127.0.0.1:9", logger: false });
    const factory = bullmqBackend(cluster);
    const queue = new Queue("q", { connection }, factory).on("error", () => {});
    const worker = new Worker("q", () => Promise.resolve(), WORKER, factory);
    worker.on("error", () => {});
    const added = assertRejects(() => queue.add("job", {}), Error, "is closed");
    await cluster.close();
    assertEquals((await added).code, "ECONNREFUSED");
    await Promise.all([worker.close(), queue.close()]);
  });
});
