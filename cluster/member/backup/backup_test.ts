// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { exclusive, objects, once } from "../../services/objects/mod.ts";
import { assertRefused, clusterOf, MIB, range } from "../../store/_harness.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";

const bytesOf = async (stream) => Buffer.concat(await Array.fromAsync(stream));
const listed = async (store) => new Map(await Array.fromAsync(store.list()));
const PAGE = "x".repeat(10_000);

/** Without `isComplete` it never ends. */
const streamOf = (bytes, isComplete = true) =>
  new ReadableStream({
    start(controller) {
      controller.enqueue(bytes);
      if (isComplete) controller.close();
    },
  });

async function backupOf(count) {
  const { members: [a] } = await clusterOf("a");
  await Promise.all(range(count).map((i) => a.store("s").set(`${i}`, PAGE)));
  return await bytesOf(a.backup());
}

function declare(cluster, rang) {
  return objects(cluster, "cart", (self) => ({
    add: (item) => self.storage.set("item", item),
    item: () => self.storage.get("item"),
    remind: () => self.alarm("remind", new Date(runtimeOf(cluster).wallMs() + 40_000)),
    alarm: () => void rang.push(self.key),
  }));
}

describe("backup() and restore()", () => {
  it("carry stores, settings, objects, alarms and jobs to another shape of cluster", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const rang = [];
    const carts = declare(a, []);
    await Promise.all(range(200).map((i) => a.store("s").set(`ü\ud800${i}`, { at: new Date(i) })));
    await a.store("cache", { evict: "lru" }).set("k", 1, { ttlMs: 3_600_000 });
    await a.setting("limit").set(7n);
    for (const key of ["ada", "bob"]) await carts.get(key).add(`${key}'s tea`);
    await carts.get("ada").remind();
    const job = once(a, "report", "* * * * * *", () => {});
    await world.advance(5_000);
    await Promise.all([
      runtimeOf(a).propose({ type: "advance", past: 2 ** 50 }),
      world.advance(10),
    ]);
    const { done } = await job.stats();
    const progress = [];
    const bytes = await exclusive(
      a,
      "lock",
      () => bytesOf(a.backup({ onProgress: (one) => progress.push(one) })),
    );
    assertEquals(progress.at(-1).entries, 205);

    const other = await clusterOf("xyz", { partitions: 17 });
    const [x, y] = other.members;
    const [restored] = other.members.map((member) => declare(member, rang));
    await other.world.advance(5_000);
    await x.restore(streamOf(bytes));
    assertEquals(await listed(y.store("s")), await listed(a.store("s")));
    assertEquals(await y.store("cache").entry("k"), await a.store("cache").entry("k"));
    const policiesOf = (member) =>
      runtimeOf(member).state.stores.map((one) => ({
        ...one,
        declaredVersion: one.declaredVersion > 0,
      }));
    assertEquals([y.setting("limit").value, policiesOf(y)], [7n, policiesOf(a)]);
    assertEquals(await restored.get("bob").item(), "bob's tea");
    assert(done > 0 && (await once(y, "report", "* * * * * *", () => {}).stats()).done >= done);
    assert(await exclusive(y, "lock", ({ token }) => token, { ifAvailable: true }) > 2 ** 50);
    assertEquals(y.health.reasons, []);
    await other.world.advance(45_000);
    assertEquals(rang, ["ada"]);
  });

  it("take each partition at one moment, under writes and through a crash of its leader", async () => {
    const { world, members } = await clusterOf("abc", { partitions: 1 });
    const leader = members.find((one) => one.isLeader(""));
    const own = members.find((one) => one !== leader);
    const store = own.store("s");
    const keys = range(200).map(String);
    await Promise.all(keys.map((key) => store.set(key, [0, PAGE])));
    let isOver = false;
    const writing = (async () => {
      for (let n = 1; !isOver; n++) {
        await store.set(keys[n % 200], [n, PAGE]);
        if (n === 2) world.crash(leader.self.name);
      }
    })();
    const bytes = await bytesOf(own.backup());
    isOver = true;
    await writing;
    const { members: [x] } = await clusterOf("x");
    await x.restore(streamOf(bytes));
    const numbers = [...(await listed(x.store("s"))).values()].map(([n]) => n).sort((a, b) =>
      b - a
    );
    assert(numbers[0] >= 2);
    assertEquals(numbers, range(200).map((i) => Math.max(0, numbers[0] - i)));
  });

  it("keep unexpired entries on a member whose clock is ahead", async () => {
    const { members: [a] } = await clusterOf("a");
    await a.store("s").set("k", 1, { ttlMs: 600_000 });
    const { members: [x, y] } = await clusterOf("xyz");
    runtimeOf(x).wallMs = () => runtimeOf(y).wallMs() + 3_600_000;
    await x.restore(streamOf(await bytesOf(a.backup())));
    assertEquals(await y.store("s").get("k"), 1);
  });

  it("refuse a cluster with data, without interrupting it", async () => {
    const bytes = await backupOf(1);
    const { members: [x] } = await clusterOf("x");
    await x.store("mine").set("k", 1);
    const { token } = x.leadership("k");
    await assertRefused(x.restore(streamOf(bytes)), "notEmpty");
    assertEquals([await x.store("mine").get("k"), x.leadership("k").token], [1, token]);
  });

  it("name the stores that are in the way, and replace the entries of caches", async () => {
    const bytes = await backupOf(1);
    const { members: [x, y] } = await clusterOf("xy");
    const pages = y.store("pages", { evict: "lru" });
    const others = [y.store("sessions"), y.store("hits")];
    for (const store of [pages, ...others]) await store.set("k", 1);
    await assertRefused(
      x.restore(streamOf(bytes)),
      "notEmpty",
      'of the store "hits", the store "sessions":',
    );
    for (const store of others) await store.clear();
    await assertRefused(x.restore(streamOf(bytes.subarray(1))), "badBackup");
    assertEquals(await pages.get("k"), 1);
    await x.restore(streamOf(gzipSync(bytes)));
    assertEquals([await y.store("s").get("0"), await pages.get("k")], [PAGE, undefined]);
  });

  it("refuse a cluster whose only data is an alarm", async () => {
    const { members: [x] } = await clusterOf("x");
    await declare(x, []).get("ada").remind();
    await assertRefused(x.restore(streamOf(await backupOf(1))), "notEmpty", "objects");
  });

  it("leave nothing behind after a wrong checksum, an abort, or a full budget", async () => {
    const bytes = await backupOf(300);
    const { members: [x] } = await clusterOf("x", { maxDataBytes: 4 * MIB });
    runtimeOf(x).data.budget.processLimitBytes = () => 14 * MIB;
    const flipped = Buffer.from(bytes);
    flipped[flipped.length - 1] ^= 1;
    await assertRefused(x.restore(streamOf(flipped)), "badBackup", "checksum");
    const abort = new AbortController();
    const options = { signal: abort.signal, onProgress: () => abort.abort(new Error("enough")) };
    await assertRejects(() => x.restore(streamOf(bytes), options), Error, "enough");
    await assertRefused(x.restore(streamOf(await backupOf(1_500))), "full", "half of its memory");
    assertEquals([(await listed(x.store("s"))).size, x.health.status], [0, "healthy"]);
  });

  it("repeat no run of the target's jobs, and keep them after a failure", async () => {
    const [source, target] = [await clusterOf("a"), await clusterOf("x")];
    const [[a], [x]] = [source.members, target.members];
    const dues = [];
    once(a, "job", "*/10 * * * * *", () => {});
    const job = once(x, "job", "*/10 * * * * *", ({ due }) => void dues.push(+due));
    await source.world.advance(10_000);
    const bytes = await bytesOf(a.backup());
    await target.world.advance(35_000);
    const stats = await job.stats();
    await assertRefused(x.restore(streamOf(bytes.subarray(0, -1))), "badBackup");
    assertEquals(await job.stats(), stats);
    await x.restore(streamOf(bytes));
    await target.world.advance(25_000);
    assert(dues.length > stats.done);
    assertEquals(dues, [...new Set(dues)]);
  });

  it("load a store that is above its maxBytes, and then apply the limit", async () => {
    const [{ world, members: [a] }, { members: [x] }] = [
      await clusterOf("a"),
      await clusterOf("x"),
    ];
    await Promise.all(range(300).map((i) => a.store("s").set(`${i}`, PAGE)));
    a.store("s", { maxBytes: MIB });
    await world.advance(100);
    await x.restore(streamOf(await bytesOf(a.backup())));
    assertEquals((await listed(x.store("s"))).size, 300);
    await assertRefused(x.store("s").set("more", PAGE), "full");
  });

  for (const remedy of ["restore", "cancelRestore"]) {
    it(`block all use after the restoring member dies, until ${remedy}()`, async () => {
      const bytes = await backupOf(300);
      const { world, members } = await clusterOf("xyz");
      const [x, y] = members;
      const [, carts] = members.map((member) => declare(member, []));
      let runs = 0;
      once(y, "tick", "* * * * * *", () => void runs++);
      // Not x.restore(), which would advance virtual time for ever.
      runtimeOf(x).backups.restore(streamOf(bytes.subarray(0, -100), false), {
        onProgress: () => world.crash("x"),
      }).catch(() => {});
      await world.advance(1_000);
      const before = runs;
      await world.advance(20_000);
      await assertRefused(y.store("s").get("1", { from: "nearest" }), "restoring");
      await assertRefused(carts.get("ada").item(), "restoring");
      assertMatch(y.health.reasons.join(), /cancelRestore/);
      assertEquals(runs, before);
      await (remedy === "restore" ? y.restore(streamOf(await backupOf(2))) : y.cancelRestore());
      assertEquals((await listed(y.store("s"))).size, remedy === "restore" ? 2 : 0);
      await world.advance(3_000);
      assert(runs > before);
    });
  }
});
