// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { channel, queue } from "../../services/messaging.ts";
import { Cluster, listen } from "../../../mod.ts";
import { objects } from "../../services/objects/mod.ts";
import { freePorts } from "../../../tests/_free_ports.ts";
import { needs } from "../../../tests/_needs.ts";

const SLOW = { timeout: 120_000 };
const OPTIONS = { partitions: 2, logger: false };

function declare(cluster, version) {
  const mail = queue(cluster, "mail", { keepResultMs: 60_000 });
  mail.work(() => version);
  const carts = objects(cluster, "cart", ({ storage }) => ({
    add: () => (storage.append(version), [version, storage.size]),
  }));
  const visits = cluster.store("visits").increment("all");
  return async () => [
    (await visits).value,
    await mail.result(await mail.add()),
    ...await carts.get("a").add(),
  ];
}

async function joiner(more = {}) {
  const listen = `127.0.0.1:${await freePorts(1)}`;
  return (options) => Cluster.join({ ...OPTIONS, listen, ...more, ...options });
}

describe("a hot reload", needs("net", "read", "write", "env", "sys"), () => {
  for (const thread of [false, true]) {
    it(`keeps the data and runs only the new code, with thread: ${thread}`, SLOW, async () => {
      const join = await joiner({ thread });
      await using first = await join();
      assertEquals(await declare(first, 1)(), [1, 1, 1, 1]);
      await using second = await join();
      assertEquals(await declare(second, 2)(), [2, 2, 2, 2]);
    });
  }

  it("does so for a mounted member, whose early calls wait for the data", SLOW, async () => {
    let cluster;
    await using server = await listen({ fetch: (...args) => cluster.routes().fetch(...args) });
    for (const version of [1, 2]) {
      cluster = new Cluster({ ...OPTIONS, advertiseAddr: server.addr });
      const started = cluster.start();
      assertEquals(await declare(cluster, version)(), Array(4).fill(version));
      await started;
    }
    await cluster.close();
  });

  for (const kind of ["joined", "threaded", "mounted"]) {
    it(
      `tells each subscription of a ${kind} member once, and ends its watchers`,
      SLOW,
      async () => {
        let mounted;
        await using server = await listen({ fetch: (...args) => mounted.routes().fetch(...args) });
        const join = kind !== "mounted"
          ? await joiner({ thread: kind === "threaded" })
          : async () => {
            const cluster = mounted = new Cluster({ ...OPTIONS, advertiseAddr: server.addr });
            await cluster.start();
            return cluster;
          };
        const gaps = [];
        const subscribe = (cluster, name, onGap) =>
          channel(cluster, "news").subscribe(() => {}, {
            onGap: () => (gaps.push(name), onGap?.()),
          });
        await using first = await join();
        await first.store("s").set("k", 1);
        let reloaded;
        // A browser may reconnect to the old code.
        await subscribe(first, "open", () => {
          reloaded = Promise.all([first.store("s").get("k"), subscribe(first, "reconnected")]);
        });
        (await subscribe(first, "closed")).close();
        const watched = [first.watch(), first.setting("s").watch()].map((one) =>
          Array.fromAsync(one)
        );

        await using second = await join();
        assertEquals([gaps, (await reloaded)?.[0]], [["open", "reconnected"], 1]);
        await Promise.all(watched);
        await subscribe(second, "not replaced");
        await second.close();
        assertEquals(gaps.length, 2);
      },
    );
  }

  it("keeps what a running task writes before it ends", SLOW, async () => {
    const join = await joiner();
    const [running, replacing] = [Promise.withResolvers(), Promise.withResolvers()];
    await using first = await join();
    const close = first.close.bind(first);
    first.close = (options) => (replacing.resolve(), close(options));
    queue(first, "mail").work(async () => {
      running.resolve();
      await replacing.promise;
      await first.store("s").set("sent", true);
    });
    await queue(first, "mail").add();
    await running.promise;
    await using second = await join();
    assertEquals(
      [await second.store("s").get("sent"), (await queue(second, "mail").stats()).waiting],
      [true, 0],
    );
  });

  it("keeps the data through a load that fails, and through loads that overlap", SLOW, async () => {
    const join = await joiner();
    await using first = await join();
    await first.store("s").set("k", 1);
    await assertRejects(() => join({ tls: { cert: "none", key: "none" } }));
    const [, last] = await Promise.allSettled([join(), join()]);
    await using member = last.value;
    assertEquals(await member.store("s").get("k"), 1);
  });

  it("gives no data to another cluster, nor after close()", SLOW, async () => {
    const join = await joiner();
    await (await join()).store("s").set("k", 1);
    const other = await join({ clusterName: "other" });
    assertEquals(await other.store("s").get("k"), undefined);
    await other.store("s").set("k", 2);
    await other.close();
    await using again = await join({ clusterName: "other" });
    assertEquals(await again.store("s").get("k"), undefined);

    await again.store("s").set("k", 3);
    await using seed = await (await joiner({ clusterName: "other" }))();
    await using joined = await join({
      clusterName: "other",
      seeds: [seed.self.addr],
      drainTimeoutMs: 0,
    });
    assertEquals(await joined.store("s").get("k"), undefined);
  });
});
