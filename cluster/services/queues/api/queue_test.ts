// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, it } from "node:test";
import { isThreaded } from "../../../../tests/support/mode.ts";
import { Cluster, gossip, memory } from "../../../mod.ts";
import { assertRefused, clusterOf, range, usageOf } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { queue } from "../../../../tests/support/callers.ts";
import { elapse, EMPTY, gated } from "./_harness.ts";

const sorted = (numbers) => numbers.toSorted((a, b) => a - b);

describe("queue", () => {
  it("runs each task once, on the members that work, also with weight 0", async () => {
    const { world, members: [a, b], join } = await clusterOf("abc");
    const idle = await join("idle", { weight: 0 });
    const runs = [];
    for (const member of [b, idle]) {
      queue(member, "q").work(async ({ data, attempt }) => {
        runs.push({ data, attempt, by: member.self.name });
        await elapse(member, 10);
      }, { concurrency: 3 });
    }
    const ids = await Promise.all(range(200).map((i) => queue(a, "q").add(i)));
    await world.advance(2_000);
    assertEquals(new Set(ids).size, 200);
    assertEquals(sorted(runs.map(({ data }) => data)), range(200));
    assert(runs.every(({ attempt }) => attempt === 1));
    for (const name of ["b", "idle"]) {
      assert(runs.filter(({ by }) => by === name).length > 70, name);
    }
    assertEquals(await queue(a, "q").stats(), EMPTY);
  });

  it("wakes an idle worker within a few round trips, and commits nothing while idle", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const { clock, data } = runtimeOf(b);
    const waitsMs = [];
    for (const member of [b, c]) {
      queue(member, "q").work(({ data }) => void waitsMs.push(clock.now() - data));
    }
    for (const i of range(100)) {
      await queue(a, "q").add(clock.now());
      // A partition's first task is slower. The first half are far enough apart to reach them all.
      await world.advance(i < 50 ? 287 : 37);
    }
    assertEquals(waitsMs.length, 100);
    assert(Math.max(...waitsMs.slice(50)) < 10, `${waitsMs}`);
    const commits = () =>
      [...data.replicas.all.values()].map(({ replica }) => replica.log.lastIndex);
    const before = commits();
    await world.advance(60_000);
    assertEquals(commits(), before);
  });

  it("spreads a burst over all partitions, and needs few commits to run it", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const replicas = () =>
      [...runtimeOf(a).data.replicas.all.values()].map(({ replica }) => replica);
    const commits = () => replicas().reduce((sum, { log }) => sum + log.lastIndex, 0);
    await Promise.all(range(4_000).map((i) => queue(a, "q").add(i)));
    await world.advance(200);
    const sizes = replicas().map(({ entries }) => entries.size);
    assert(sizes.length === 6 && sizes.every((size) => size > 200), `${sizes}`);
    const before = commits();
    queue(b, "q").work(() => {}, { concurrency: 50 });
    await world.advance(2_000);
    assertEquals(await queue(a, "q").stats(), EMPTY);
    assert(commits() - before < 400, `${commits() - before}`);
  });

  it("keeps values, ids and queues apart", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const value = { at: new Date(5), bytes: new Uint8Array([1]), text: "]\n\0\ud800" };
    const seen = [];
    assertEquals(await queue(a, 'one"]').add(value, { id: "x", key: "k" }), "x");
    await queue(a, "other").add("other", { id: "x", key: "k" });
    queue(b, 'one"]').work(({ id, key, data }) => void seen.push({ id, key, data }));
    await world.advance(100);
    assertEquals(seen, [{ id: "x", key: "k", data: value }]);
    assertEquals(await queue(a, "other").stats(), { ...EMPTY, waiting: 1 });
  });

  it("ignores a second add with the same id and key while the task exists", async () => {
    const { world, members: [a, b] } = await clusterOf("ab", { partitions: 1 });
    const { started, handler } = gated();
    await Promise.all([queue(a, "q").add(1, { id: "x" }), queue(b, "q").add(1, { id: "x" })]);
    await queue(a, "q").add(2, { id: "x", key: "k" });
    queue(b, "q").work(handler, { concurrency: 5 });
    await world.advance(100);
    await queue(a, "q").add(3, { id: "x" });
    started[0].finish();
    await world.advance(100);
    await queue(a, "q").add(4, { id: "x" });
    await world.advance(100);
    assertEquals(started.map(({ data }) => data), [1, 2, 4]);
  });

  it("takes the oldest task first, across partitions", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const order = [];
    for (const i of range(40)) await queue(a, "q").add(i).then(() => world.advance(2));
    queue(b, "q").work(({ data }) => elapse(b, 5).then(() => order.push(data)));
    await world.advance(1_000);
    // The first claim goes to the leader that responds first.
    assertEquals(order.slice(1), range(40).filter((i) => i !== order[0]));
  });

  it("runs at most 'concurrency' tasks, and claims none ahead", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const { started, handler } = gated();
    await Promise.all(range(30).map((i) => queue(a, "q").add(i)));
    queue(b, "q").work(handler, { concurrency: 7 });
    await world.advance(1_000);
    assertEquals(await queue(a, "q").stats(), { ...EMPTY, waiting: 23, active: 7 });
    started[3].finish();
    await world.advance(100);
    assertEquals(started.length, 8);
  });

  it("starts every task that it claims, while wake-ups arrive", { timeout: 20_000 }, async () => {
    const { world, members: [a] } = await clusterOf("a");
    const tokens = new Map();
    queue(a, "q").work(async ({ key, token }) => {
      tokens.set(a.partition(key), [...tokens.get(a.partition(key)) ?? [], token]);
      await elapse(a, token % 3);
    }, { concurrency: 3 });
    await Promise.all(range(300).map((i) => queue(a, "q").add(i, { key: `k${i % 5}` })));
    await world.advance(2_000);
    assertEquals([...tokens.values()].flat().length, 300);
    for (const all of tokens.values()) assertEquals(all.at(-1) - all[0], all.length - 1);
  });

  it("delays a task, and the later ones of its key", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const mail = queue(a, "q");
    const seen = [];
    queue(b, "q").work(({ data }) => void seen.push(data));
    await mail.add("late", { delayMs: 7_200_000 });
    await mail.add("first", { delayMs: 5_000, key: "k" });
    await mail.add("second", { key: "k" });
    await world.advance(4_900);
    assertEquals([seen, await mail.stats()], [[], { ...EMPTY, delayed: 2, waiting: 1 }]);
    await world.advance(120);
    assertEquals(seen, ["first", "second"]);
  });

  it("runs the tasks of a key one at a time, in call order, also if adds are not awaited", async () => {
    const { world, members } = await clusterOf("abc");
    const events = { x: [], y: [] };
    let lastToken = 0;
    for (const member of members) {
      queue(member, "q").work(async ({ key, data, token }) => {
        if (key === "x") lastToken = token > lastToken ? token : NaN;
        events[key].push(data);
        await elapse(member, 3);
        events[key].push(data);
      }, { concurrency: 10 });
    }
    await Promise.all(
      range(100).map((i) => queue(members[0], "q").add(i >> 1, { key: "xy"[i % 2] })),
    );
    await world.advance(2_000);
    const expected = range(100).map((i) => i >> 1);
    assertEquals(events, { x: expected, y: expected });
    assert(lastToken > 0);
  });

  it("retries with growing delays, blocks the key meanwhile, and then keeps the task as failed", async () => {
    const { world, members: [a, b], warnings } = await clusterOf("abc");
    const { clock } = runtimeOf(b);
    const mail = queue(a, "q");
    const runs = [];
    let isBroken = true;
    queue(b, "q").work(({ data, attempt }) => {
      runs.push({ data, attempt, atMs: clock.now() });
      if (data === "bad" && isBroken) throw new RangeError("x".repeat(5_000));
    });
    await mail.add("bad", { id: "1", key: "k" });
    await mail.add("good", { key: "k" });
    await world.advance(20_000);
    assertEquals(
      runs.map(({ data, attempt }) => data + attempt).join(),
      "bad1,bad2,bad3,bad4,bad5,good1",
    );
    const shares = range(4).map((i) => (runs[i + 1].atMs - runs[i].atMs) / (1_000 * 2 ** i));
    assert(shares.every((share) => share >= 0.5 && share < 1.02), `${shares}`);
    assert(Math.max(...shares) - Math.min(...shares) > 0.1, "there is jitter");
    const [{ failedAt, failure, ...failed }, ...others] = await Array.fromAsync(mail.failed());
    const error = `RangeError: ${"x".repeat(988)}`;
    assertEquals([failed, others], [{ id: "1", key: "k", data: "bad", attempts: 5, error }, []]);
    assertEquals([failure.name, failure.message.length], ["RangeError", 4_096]);
    assert(Math.abs(failedAt - runtimeOf(a).wallMs()) < 20_000);
    assert(warnings.includes("a task failed"));
    isBroken = false;
    assertEquals(
      [await mail.retry("1"), await mail.retry("1"), await mail.retry("none")],
      [true, false, false],
    );
    await world.advance(100);
    assertEquals([runs.at(-1).data, runs.at(-1).attempt, await mail.stats()], ["bad", 1, EMPTY]);
  });

  it("lists many large failed tasks once each, while they are removed", async () => {
    const { world, members: [a, b] } = await clusterOf("ab", { partitions: 2 });
    const mail = queue(a, "q");
    queue(b, "q").work(() => Promise.reject(Object.create(null)), { concurrency: 50 });
    await Promise.all(
      range(300).map((i) => mail.add([i, "x".repeat(4_000)], { attempts: 1, key: `${i % 7}` })),
    );
    await world.advance(2_000);
    const listed = [];
    for await (const { id, data } of mail.failed()) {
      listed.push(data[0]);
      assertEquals(await mail.remove(id), true);
    }
    assertEquals([sorted(listed), await mail.stats()], [range(300), EMPTY]);
    await world.advance(400_000);
    for (const member of [a, b]) assert(usageOf(member).entryBytes < 16_000, "memory is freed");
  });

  it("removes waiting and delayed tasks, which frees their key, but no active one", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const mail = queue(a, "q");
    const { started, handler } = gated();
    queue(b, "q").work(handler, { concurrency: 5 });
    await mail.add(1, { id: "delayed", key: "k", delayMs: 60_000 });
    await mail.add(2, { id: "active", key: "k" });
    await mail.add(3, { id: "waiting", key: "k" });
    assertEquals(await mail.remove("delayed", { key: "other" }), false);
    assertEquals(await mail.remove("delayed", { key: "k" }), true);
    await world.advance(100);
    assertEquals([await mail.remove("active"), await mail.remove("waiting")], [false, true]);
    started[0].finish();
    await world.advance(100);
    assertEquals([started.map(({ data }) => data), await mail.stats()], [[2], EMPTY]);
  });

  it("fails an attempt that times out, and ignores its late result", async () => {
    const { world, members: [a, b], warnings } = await clusterOf("ab");
    const { started, handler } = gated();
    queue(b, "q").work(handler, { timeoutMs: 500 });
    await queue(a, "q").add(1, { attempts: 2, backoffMs: 0 });
    await world.advance(100);
    started[0].signal.addEventListener("abort", () => assert(false));
    await world.advance(500);
    assertEquals(
      [started[0].signal.reason.name, started[1].signal.aborted],
      ["TimeoutError", false],
    );
    assert(started[1].token > started[0].token);
    started[0].finish();
    await world.advance(100);
    assertEquals(await queue(a, "q").stats(), { ...EMPTY, active: 1 });
    await world.advance(500);
    const [{ error }] = await Array.fromAsync(queue(a, "q").failed());
    assert(error.startsWith('TimeoutError: A task of "q" timed out after 500 ms'), error);
    assert(warnings.includes(`an abort listener ${isThreaded() ? "" : "of a task "}failed`));
  });

  it("runs handlers in no request's context", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const storage = new AsyncLocalStorage();
    const seen = [];
    storage.run("starter", () => queue(a, "q").work(() => void seen.push(storage.getStore())));
    await storage.run("adder", () => queue(a, "q").add(1));
    await world.advance(100);
    assertEquals(seen, [undefined]);
  });

  it("starts workers that were declared before the member", async () => {
    const world = memory();
    const member = new Cluster({
      coordination: world,
      advertiseAddr: "127.0.0.1:1",
      partitions: 2,
    });
    const mail = queue(member, "q");
    const seen = [];
    await mail.work(() => assert(false)).close();
    mail.work(({ data, attempt }) => void seen.push([data, attempt]));
    await assertRejects(() => mail.add(0), Error, "started first");
    await member.start();
    await mail.add(1);
    await world.advance(100);
    await member.close();
    assertEquals(seen, [[1, 1]]);
    assertThrows(() => mail.work(() => {}), Error, "stopped");
    await assertRejects(() => mail.add(2), Error, "stopped");
  });

  it("refuses tasks when it is full, and still drains", async () => {
    const { world, members: [a, b] } = await clusterOf("abc", { maxDataBytes: 2 * 2 ** 20 });
    const mail = queue(a, "q");
    await assertRefused(mail.add("x".repeat(2 ** 20)), "tooLarge");
    let added = 0;
    await assertRefused(
      (async () => {
        for (; added < 1_000; added++) await mail.add("x".repeat(10_000));
      })(),
      "full",
    );
    assert(added > 150 && added < 230, `${added}`);
    let done = 0;
    queue(b, "q").work(() => void done++, { concurrency: 4 });
    await world.advance(5_000);
    assertEquals(done, added);
    await mail.add("there is room again");
  });

  it("bounds the queues of a partition, and the workers of a member", async () => {
    const { members: [a] } = await clusterOf("a", { partitions: 1 });
    await Promise.all(range(1_024).map((i) => queue(a, `q${i}`).add(i, { id: "x" })));
    await assertRefused(queue(a, "more").add(0), "overloaded", "1024 queues");
    await queue(a, "q0").add(1);
    await queue(a, "q1").remove("x");
    await queue(a, "more").add(0);
    const workers = range(1_000).map(() => queue(a, "none").work(() => {}));
    assertThrows(() => queue(a, "none").work(() => {}), RangeError, "has 1000");
    await workers[0].close();
    queue(a, "none").work(() => {});
  });

  it("names wrong arguments", async () => {
    const { members: [a] } = await clusterOf("a");
    const mail = queue(a, "q");
    for (const name of ["", "a\0", "x".repeat(201), 5, "\ud800"]) {
      assertThrows(() => queue(a, name), TypeError, "its name");
      await assertRejects(() => mail.add(1, { id: name }), TypeError, "'id'");
      await assertRejects(() => mail.add(1, { key: name }), TypeError, "'key'");
      await assertRejects(() => mail.retry(name), TypeError, "'id'");
    }
    for (
      const options of [
        { backoffMs: -1 },
        { priority: 0.5 },
        { delayMs: NaN },
        { backoffMs: Infinity },
        { attempts: 0 },
      ]
    ) {
      await assertRejects(() => mail.add(1, options), RangeError, Object.keys(options)[0]);
    }
    await assertRejects(() => mail.add(1, { delay: 5 }), TypeError, "delayMs");
    await assertRejects(() => mail.add(1, null), TypeError, "options");
    await assertRejects(() => mail.add(() => {}), TypeError, "JSON data");
    await assertRejects(
      () => mail.add(1, { signal: AbortSignal.abort(new Error("mine")) }),
      Error,
      "mine",
    );
    assertThrows(() => mail.work(), TypeError, "handler");
    assertThrows(() => mail.work(() => {}, { concurrency: 0 }), RangeError, "concurrency");
    assertThrows(() => mail.work(() => {}, { timeoutMs: 0 }), RangeError, "timeoutMs");
    assertEquals(await mail.stats(), EMPTY);
    const loose = new Cluster({ coordination: gossip(), advertiseAddr: "127.0.0.1:1" });
    assertEquals(assertThrows(() => queue(loose, "q")).reason, "noAgreement");
    await loose.close();
  });
});
