// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { rateLimitStore } from "../../../adapters/rate-limit.ts";
import { channel, queue } from "../../services/messaging.ts";
import { Cluster, memory } from "../../../mod.ts";
import { elect, objects } from "../../services/objects/mod.ts";
import { needs } from "../../../tests/_needs.ts";

/** Has the name of Vite's evaluator. */
function runInlinedModule(body) {
  const [result] = [body()];
  return result;
}

function limiter(host) {
  const store = rateLimitStore(host);
  store.init({ windowMs: 3_600_000, limit: 100 });
  return store;
}

async function setUp(mode) {
  const [{ env }, { now }] = [process, Date];
  let nowMs = now();
  process.env = { ...env, NODE_ENV: mode }; // Deno's parallel tests share the real environment
  Date.now = () => nowMs;
  const coordination = memory();
  const cluster = await Cluster.join({ coordination, partitions: 2 });
  return {
    cluster,
    coordination,
    save: () => nowMs += 1_000,
    async [Symbol.asyncDispose]() {
      [process.env, Date.now] = [env, now];
      await cluster.close();
    },
  };
}

describe("a module that Vite loads again", needs("env"), () => {
  it("replaces its workers, objects, singletons and subscriptions", async () => {
    await using dev = await setUp("development");
    const { cluster, coordination } = dev;
    const [mail, news] = [
      queue(cluster, "mail", { keepResultMs: 60_000 }),
      channel(cluster, "news"),
    ];
    const [heard, leading] = [[], new Set()];
    await news.subscribe(() => heard.push("request"));
    for (const version of [1, 2, 3]) {
      const [carts, ...subscribed] = runInlinedModule(() => {
        mail.work(() => version);
        elect(cluster, "one", ({ signal }) => {
          leading.add(version);
          signal.onabort = () => leading.delete(version);
        });
        return [
          objects(
            cluster,
            "cart",
            ({ storage }) => ({ add: () => (storage.append(1), [version, storage.size]) }),
          ),
          news.subscribe(() => heard.push(version)),
          news.subscribe(() => heard.push(version)),
        ];
      });
      await Promise.all(subscribed);
      assertEquals(await carts.get("a").add(), [version, version]);
      for (let i = 0; i < 4; i++) assertEquals(await mail.result(await mail.add()), version);
      await news.publish("");
      await coordination.advance(5_000);
      assertEquals([heard.splice(0), [...leading]], [["request", version, version], [version]]);
      dev.save();
    }
  });

  it("reports a gap to the subscriptions that it replaces, unless they are closed", async () => {
    await using dev = await setUp("development");
    const gaps = [];
    const subscribe = (name) =>
      channel(dev.cluster, "news").subscribe(() => {}, { onGap: () => gaps.push(name) });
    await subscribe("request");
    for (const version of [1, 2, 3]) {
      const [subscribed] = runInlinedModule(() => [subscribe(version)]);
      const subscription = await subscribed;
      if (version === 2) subscription.close();
      dev.save();
    }
    assertEquals(gaps, [1]);
  });

  it("gives its unnamed rate limiters the counters of their predecessors", async () => {
    await using dev = await setUp("development");
    const other = limiter(dev.cluster);
    for (let version = 1; version <= 40; version++, dev.save()) {
      const stores = runInlinedModule(
        () => [limiter(dev.cluster), limiter(Promise.resolve(dev.cluster))],
      );
      for (const store of [other, ...stores]) {
        assertEquals((await store.increment("ada")).totalHits, version);
      }
    }
  });

  it("still limits if its reloads are not recognized", async () => {
    await using dev = await setUp("development");
    const hits = [];
    while (hits.length < 34) hits.push((await limiter(dev.cluster).increment("ada")).totalHits);
    assertEquals(hits.slice(30), [1, 1, 2, 3]);
  });

  it("ends an object that was busy once it is idle", async () => {
    await using dev = await setUp("development");
    const [running, done] = [Promise.withResolvers(), Promise.withResolvers()];
    const load = (version) =>
      runInlinedModule(() => [
        objects(
          dev.cluster,
          "cart",
          () => ({ wait: () => (running.resolve(), done.promise), version: () => version }),
        ),
      ])[0];
    const waiting = load(1).get("a").wait();
    await running.promise;
    dev.save();
    const carts = load(2);
    done.resolve();
    await waiting;
    await dev.coordination.advance(5_000);
    assertEquals(await carts.get("a").version(), 2);
  });

  for (const [mode, isSaved] of [["development", false], ["production", true]]) {
    it(`still refuses a second kind of one name ${isSaved ? "in production" : "in one load"}`, async () => {
      await using dev = await setUp(mode);
      const load = () => runInlinedModule(() => [objects(dev.cluster, "cart", () => ({}))]);
      load();
      if (isSaved) dev.save();
      assertThrows(load, TypeError, "declared once");
    });
  }
});
