// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { queue } from "../../tests/support/callers.ts";
import { MAX_POLICIES } from "../coordination/core/reducer/policies.ts";
import { policyNamed } from "../coordination/core/state.ts";
import { engineInternalsOf } from "../member/internals.ts";
import { ADMIN_OPERATIONS, runAdminOperation } from "../member/operator/admin_operations.ts";
import { assertRefused, clusterOf, range } from "./_harness.ts";
import { reclaimerOf } from "./policies/reclaimer.ts";
import { runtimeOf } from "./wal/_harness.ts";

const during = (member, promise) => engineInternalsOf(member, "test").waiting(promise);
const recordOf = (member, kind, name) => policyNamed(runtimeOf(member).state, kind, name);
const reclaim = (member, kind, ...names) =>
  during(member, reclaimerOf(runtimeOf(member), kind).reclaim(names, "mark"));
const admin = (cluster, path, body = {}) =>
  during(
    cluster,
    runAdminOperation(ADMIN_OPERATIONS[path], JSON.stringify(body), {
      cluster,
      runtime: runtimeOf(cluster),
    }),
  );

/** The same calls for both kinds. The policy is a limit in bytes. */
const KINDS = {
  stores: {
    command: { type: "configureStore", evict: true },
    limitOf: (record) => record?.maxBytes,
    open(member, name, maxBytes) {
      const store = member.store(name, maxBytes && { maxBytes });
      return { write: () => store.set("k", 1), clear: () => store.delete("k") };
    },
  },
  queues: {
    command: { type: "configureQueue", policy: { maxBytes: 1 } },
    limitOf: (record) => record?.policy.maxBytes,
    open(member, name, maxBytes) {
      const tasks = queue(member, name, maxBytes && { maxBytes });
      return { write: () => tasks.add(1, { id: "k" }), clear: () => tasks.remove("k") };
    },
  },
};

for (const [kind, { command, limitOf, open }] of Object.entries(KINDS)) {
  /** Commits policies as an earlier release does, so that none can be reclaimed. */
  const fill = (member, count) =>
    during(
      member,
      Promise.all(range(count).map((i) => runtimeOf(member).propose({ ...command, name: `${i}` }))),
    );

  describe(`the policies of ${kind}`, () => {
    it("make room with the longest idle, are restored, and wait for room if all are in use", async () => {
      const { world, members: [a] } = await clusterOf("a");
      await fill(a, MAX_POLICIES - 3);
      const names = () =>
        runtimeOf(a).state[kind].slice(MAX_POLICIES - 3).map(({ name }) => name).sort();
      const handles = {};
      for (const name of ["full", "recent", "idle"]) {
        await (handles[name] = open(a, name, 1e6)).write();
        if (name !== "full") await handles[name].clear();
      }
      await queue(a, "any").isPaused(); // a commit, by which use is dated
      await handles.recent.write();
      await handles.recent.clear();
      await open(a, "new", 1e6).write();
      assertEquals(names(), ["full", "new", "recent"]);
      await handles.idle.write();
      assertEquals(names(), ["full", "idle", "new"]);
      for (const handle of [handles.recent, open(a, "more", 1e6)]) {
        for (const _ of range(2)) await assertRefused(handle.write(), "tooLarge", `1024 ${kind}`);
      }
      assertEquals(names(), ["full", "idle", "new"]);
      if (kind === "stores") {
        assertEquals(await a.store("more", { maxBytes: 1e6 }).get("k"), undefined);
      }
      await world.advance(12_000);
      assert(a.health.reasons.some((text) => text.includes(`1024 of at most 1024 ${kind}`)));
      await handles.full.clear();
      await handles.recent.write();
      await world.advance(1_000);
      assertEquals(names(), ["idle", "new", "recent"]);
    });

    it("admit a burst of more names than there is room for", async () => {
      const { world, members: [a, b] } = await clusterOf("ab");
      await fill(a, MAX_POLICIES - 8);
      const handles = range(40).map((i) => open(i % 2 ? a : b, `burst ${i}`, 1e6));
      await world.advance(20_000);
      for (const [i, { write, clear }] of handles.entries()) {
        await write();
        await world.advance(10);
        assertEquals(limitOf(recordOf(a, kind, `burst ${i}`)), 1e6);
        await clear();
      }
    });

    it("come back as the last process has declared them", async () => {
      const { world, members: [a, b] } = await clusterOf("ab");
      const older = open(a, "x", 1e6);
      await older.write();
      const newer = open(b, "x", 2e6);
      await newer.write();
      await newer.clear();
      await reclaim(a, kind, "x");
      const limits = [limitOf(recordOf(a, kind, "x"))];
      for (const { write } of [older, newer, older]) {
        await write();
        await world.advance(100);
        limits.push(limitOf(recordOf(a, kind, "x")));
      }
      assertEquals(limits, [undefined, 1e6, 2e6, 2e6]);
    });

    it("do not come back over a default that was declared later", async () => {
      const { world, members: [a, b] } = await clusterOf("ab");
      const older = open(a, "x", 1e6), replaced = open(a, "y", 1e6);
      await Promise.all([older.write(), replaced.write()]);
      await older.clear();
      await reclaim(a, kind, "x");
      await open(b, "x", Infinity).write();
      // An earlier release's declaration has no version.
      const reset = kind === "stores" ? { evict: false } : { policy: {} };
      await during(a, runtimeOf(a).propose({ ...command, ...reset, name: "y" }));
      await world.advance(100);
      await Promise.all([older.write(), replaced.write()]);
      assertEquals([..."xy"].map((name) => limitOf(recordOf(a, kind, name))), [
        undefined,
        undefined,
      ]);
    });

    it("need no room for the default", async () => {
      const { members: [a] } = await clusterOf("a");
      const first = open(a, "x", 1e6);
      await first.write();
      await first.clear();
      await reclaim(a, kind, "x");
      await fill(a, MAX_POLICIES);
      await open(a, "y", Infinity).write();
    });

    it("delay no other store while their commit stalls", async () => {
      const { world, members: [a] } = await clusterOf("a");
      const runtime = runtimeOf(a), propose = runtime.propose.bind(runtime);
      const gate = Promise.withResolvers(), text = "v".repeat(10_000);
      runtime.propose = (one, signal) =>
        one.type === command.type
          ? gate.promise.then(() => propose(one, signal))
          : propose(one, signal);
      const options = { maxBytes: 1e8 };
      const handle = kind === "stores" ? a.store("x", options) : queue(a, "x", options);
      let waiting = 200, others = 20;
      const writes = range(waiting).map(async (i) => {
        await (kind === "stores" ? handle.set(`k${i}`, text) : handle.add(text));
        waiting--;
      });
      if (kind === "stores") writes.push(handle.delete("k0"));
      await world.advance(100);
      for (const i of range(others)) a.store("plain").set(`k${i}`, text).then(() => others--);
      await world.advance(2_000);
      assertEquals([waiting, others], [200, 0]);
      gate.resolve();
      await Promise.all(writes);
      if (kind === "stores") assertEquals(await handle.get("k0"), undefined);
    });

    it("make room for those of a backup", async () => {
      const { members: [source] } = await clusterOf("a");
      await fill(source, MAX_POLICIES - 1);
      await open(source, "used", 1e6).write();
      const backup = await new Response(source.backup()).blob();
      const { members: [target] } = await clusterOf("a");
      const idle = open(target, "idle", 1e6);
      await idle.write();
      await idle.clear();
      await target.restore(backup.stream());
      const limits = ["used", "idle"].map((name) => limitOf(recordOf(target, kind, name)));
      assertEquals(limits, [1e6, undefined]);
    });

    it("stay if anyone writes while they are marked", async () => {
      const { members: [a, b] } = await clusterOf("ab");
      open(a, "x", 1e6);
      const runtime = runtimeOf(a), step = { type: "reclaimPolicies", kind, names: ["x"] };
      await during(a, runtime.until((state) => policyNamed(state, kind, "x"), "test"));
      const { number } = await during(a, runtime.propose({ ...step, step: "mark" }));
      await during(b, runtimeOf(b).until(({ version }) => version >= number, "test"));
      await open(b, "x").write();
      const { cluster } = runtime.state;
      await during(a, runtime.propose({ ...step, step: "drop", surveyedVersion: number, cluster }));
      assertEquals(limitOf(recordOf(a, kind, "x")), 1e6);
    });

    it("degrade health from 80 % that cannot be reclaimed, until an operator drops one", async () => {
      const { world, members: [a] } = await clusterOf("a");
      const healthLater = async () => (await world.advance(30_000), a.health.status);
      const type = kind.slice(0, -1), drop = (name) => admin(a, "/drop-policy", { [type]: name });
      await fill(a, 819);
      const used = open(a, "used", 1e6);
      assertEquals(await healthLater(), "healthy");
      await used.write();
      assertEquals(await healthLater(), "degraded");
      const rows = await admin(a, "/policies");
      assertEquals(
        [rows.length, rows[0].kept, JSON.parse(JSON.stringify(rows.at(-1)))],
        [820, "earlierRelease", { type, name: "used", policy: { maxBytes: 1e6 }, kept: "inUse" }],
      );
      await assertRefused(drop("used"), "notEmpty", "clear it first");
      await drop("0");
      await assertRejects(() => drop("0"), RangeError, "it has none");
      assertEquals(await healthLater(), "healthy");
    });

    it("can be reclaimed after a restore if they could before", async () => {
      const { members: [source] } = await clusterOf("a");
      await fill(source, 1);
      const { write, clear } = open(source, "x", 1e6);
      await write();
      await clear();
      const backup = await new Response(source.backup()).blob();
      const { members: [target] } = await clusterOf("a");
      await target.restore(backup.stream());
      await reclaim(target, kind, "0", "x");
      assertEquals(runtimeOf(target).state[kind].map(({ name }) => name), ["0"]);
    });
  });
}

describe("a policy", () => {
  it("is restored by update(), getOrSet() and increment(), and by no read or deletion", async () => {
    const { members: [a] } = await clusterOf("a");
    const cache = a.store("x", { evict: "lru" });
    for (
      const write of [
        () => cache.update("k", () => 1),
        () => cache.getOrSet("k", () => 1),
        () => cache.increment("k"),
      ]
    ) {
      await write();
      assertEquals(recordOf(a, "stores", "x").evict, true);
      await cache.clear();
      await reclaim(a, "stores", "x");
      await Promise.all([cache.get("k"), cache.delete("k"), cache.take("k")]);
      assertEquals(recordOf(a, "stores", "x"), undefined);
    }
  });

  it("is restored although the process has since named only persist", async () => {
    const { members: [a] } = await clusterOf("a");
    const cache = a.store("x", { evict: "lru" });
    await a.store("x", { persist: false }).set("k", 1);
    await cache.clear();
    await reclaim(a, "stores", "x");
    await cache.set("k", 1);
    assertEquals(recordOf(a, "stores", "x")?.evict, true);
  });

  it("keeps the order of the writes that restore it", async () => {
    const { members: [a] } = await clusterOf("ab");
    const cache = a.store("x", { evict: "lru" });
    await cache.set("k", 0);
    await cache.clear();
    await reclaim(a, "stores", "x");
    const counts = await Promise.all(range(50).map(() => cache.increment("k")));
    assertEquals(counts.map(({ value }) => value - 1), range(50));
  });

  it("stays while its queue has a worker, a result or a pause", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const tasks = queue(b, "x", { keepResultMs: 60_000 });
    const isKept =
      async () => (await reclaim(a, "queues", "x"), recordOf(a, "queues", "x") !== undefined);
    const worker = tasks.work(() => 1);
    await world.advance(2_000);
    assert(await isKept());
    await tasks.result(await tasks.add(1));
    await worker.close();
    assert(await isKept());
    await tasks.pause();
    await world.advance(70_000);
    await assertRefused(admin(a, "/drop-policy", { queue: "x" }), "notEmpty", "resume it");
    await tasks.resume();
    assertEquals(await isKept(), false);
    await assertRefused(tasks.result("expired"), "unknownTask");
    const plain = queue(a, "plain");
    await assertRefused(plain.result(await plain.add(1)), "resultsNotKept");
  });

  it("is restored by a worker before it claims the tasks of a producer that declares none", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const limited = queue(b, "x", { perKey: { rate: { limit: 1, windowMs: 60_000 } } });
    await limited.stats();
    await reclaim(a, "queues", "x");
    assertEquals(recordOf(a, "queues", "x"), undefined);
    for (const i of range(5)) await queue(a, "x").add(i, { key: "k" });
    let runs = 0;
    limited.work(() => runs++, { concurrency: 5 });
    await world.advance(5_000);
    assertEquals(runs, 1);
  });

  it("that finds no room holds back its worker until there is some", async () => {
    const { world, members: [a], join } = await clusterOf("a");
    const limited = queue(a, "x", { perKey: { rate: { limit: 1, windowMs: 60_000 } } });
    await limited.stats();
    await reclaim(a, "queues", "x");
    const runtime = runtimeOf(a),
      pause = (name, paused) => runtime.propose({ type: "configureQueue", name, paused });
    await during(a, Promise.all(range(MAX_POLICIES).map((i) => pause(`${i}`, true))));
    const producer = await join("b");
    for (const i of range(5)) await queue(producer, "x").add(i, { key: "k" });
    let runs = 0;
    limited.work(() => runs++, { concurrency: 5 });
    await world.advance(5_000);
    assertEquals(runs, 0);
    await during(a, pause("0", false));
    await world.advance(15_000);
    assertEquals(runs, 1);
  });

  it("is dropped only by a well-formed request", async () => {
    const { members: [a] } = await clusterOf("a");
    for (const body of [{}, { store: 1 }, { queue: null }, { store: "s", queue: "q" }]) {
      await assertRejects(() => admin(a, "/drop-policy", body), TypeError, "must be");
    }
  });
});
