// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Queue, QueueEvents, Worker } from "bullmq";
import { once } from "node:events";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";
import { needs } from "../../../../tests/_needs.ts";
import { socketMonitor } from "../../../../transport/liveness/socket_monitor.ts";
import { bullmqBackend } from "../../../../adapters/bullmq.ts";
import { linkTo } from "./link.ts";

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

describe("the end of a member's start", needs("net", "env", "read", "sys"), () => {
  it("is signalled once it can serve a call, not when its engine starts", OPTIONS, async () => {
    await using cluster = new Cluster({ coordination: memory(), logger: false });
    const joined = Promise.withResolvers();
    const [direct, promised] = [cluster, joined.promise].map((host) => linkTo(host)().startEnded);
    let partitions;
    direct.addEventListener("abort", () => partitions = cluster.partitions.length);
    await cluster.start();
    assertEquals([partitions, promised.aborted], [64, false]);
    joined.resolve(cluster);
    await once(promised, "abort");
  });

  it("is signalled when a join fails", OPTIONS, async () => {
    await once(linkTo(Promise.reject(new Error("no seeds")))().startEnded, "abort");
  });
});

describe("BullMQ under the fake timers of an application's test", needs("env"), () => {
  it("leaves them no periodic work, which a month's advance would repeat", OPTIONS, async () => {
    const { clock } = linkTo(new Promise(() => {}))(), monitor = socketMonitor(undefined);
    const { setTimeout } = globalThis, faked = [];
    globalThis.setTimeout = (_, ms) => void faked.push(ms);
    const fired = new Promise((resolve) => clock.setTimer(1, resolve));
    try {
      monitor.watch("127.0.0.1:9", {});
    } finally {
      globalThis.setTimeout = setTimeout;
      monitor.close();
    }
    assertEquals(faked, []);
    await fired;
  });
});
