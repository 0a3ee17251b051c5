// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";
import { assertRefused, clusterOf, range, usageOf } from "../../../store/_harness.ts";
import { runtimeOf, withDisks } from "../../../store/wal/_harness.ts";
import { memberOnly, queue } from "../../../../tests/support/callers.ts";
import { elapse, EMPTY, gated, keyLedBy } from "./_harness.ts";
import { assertControls, useControls } from "./_harness_controls.ts";

describe("the policy of a queue", () => {
  it("limits each key over all workers, without polling or using attempts", async () => {
    const { world, members } = await clusterOf("ab");
    const [a] = members;
    const tasks = queue(a, "q", {
      perKey: { concurrency: 3, rate: { limit: 5, windowMs: 2_000 } },
    });
    const { started, handler } = gated();
    for (const member of members) queue(member, "q").work(handler, { concurrency: 2 });
    await Promise.all(range(7).map((i) => tasks.add(i, { key: "k" })));
    await world.advance(100);
    assertEquals(started.map(({ data }) => data).sort(), range(3));
    for (const _ of range(3)) await world.advance(100, started.forEach(({ finish }) => finish()));
    const { log } = runtimeOf(a).data.replica(a.partition("k"));
    const { lastIndex } = log;
    await world.advance(1_500);
    assertEquals([started.length, log.lastIndex - lastIndex <= 2], [5, true]);
    await world.advance(200);
    assertEquals(started.map(({ attempt }) => attempt), range(7).fill(1));
  });

  it(
    "holds for a backlog from the start of the member that declares it",
    memberOnly("start"),
    async () => {
      const { world, members: [a] } = await clusterOf("a");
      for (const i of range(5)) await queue(a, "q").add(i, { key: "k" });
      const b = new Cluster({
        coordination: world,
        name: "b",
        advertiseAddr: "127.0.0.1:1",
        partitions: 6,
        logger: false,
      });
      let runs = 0;
      queue(b, "q", { perKey: { rate: { limit: 1, windowMs: 60_000 } } }).work(() => runs++);
      await b.start();
      await world.advance(3_000);
      assertEquals(runs, 1);
    },
  );

  it("stays if it is omitted, is replaced as a whole, and is proposed once by a process", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    const after = (member, options) =>
      queue(member, "q", options).stats().then(() => runtimeOf(member).state.queues[0]?.policy);
    assertEquals(await after(a, { maxBytes: 9.5 }), { maxBytes: 9 });
    assertEquals([await after(b), await after(b, {})], [{ maxBytes: 9 }, { maxBytes: 9 }]);
    queue(b, "q", { keepFailedMs: 5 });
    assertEquals(await after(b, { keepFailedMs: 0 }), { keepFailedMs: 0 });
    assertEquals(await after(a, { maxBytes: 9.5 }), { keepFailedMs: 0 });
    assertEquals(await after(a, { perKey: {} }), {});
  });

  it("is refused with its cause", async () => {
    await using a = await Cluster.join({ coordination: memory(), partitions: 1, logger: false });
    for (
      const [options, type, cause] of [
        [null, TypeError, "'options'"],
        [{ concurrency: 2 }, TypeError, "perKey"],
        [{ perKey: 2 }, TypeError, "'perKey' must be an object"],
        [{ perKey: { concurrency: 0 } }, RangeError, "'perKey.concurrency'"],
        [{ perKey: { concurrency: "2" } }, RangeError, "'perKey.concurrency'"],
        [{ perKey: { rate: { max: 1 } } }, TypeError, "'perKey.rate.max'"],
        [{ perKey: { rate: { limit: 1 } } }, RangeError, "'perKey.rate.windowMs'"],
        [{ perKey: { rate: { limit: 0.5, windowMs: 1 } } }, RangeError, "'perKey.rate.limit'"],
        [{ keepResultMs: Infinity }, RangeError, "'keepResultMs'"],
        [{ keepFailedMs: "7d" }, TypeError, "'keepFailedMs'"],
        [{ maxBytes: NaN }, RangeError, "'maxBytes'"],
      ]
    ) assertThrows(() => queue(a, "q", options), type, cause);
    await assertRejects(() => queue(a, "q").add(1, { onDuplicate: "skip" }), TypeError, "replace");
    await Promise.all(range(1_024).map((i) => queue(a, `${i}`).pause()));
    await assertRefused(queue(a, "q", { maxBytes: 1 }).add(1), "tooLarge", "1024 queues");
  });

  it("fails the calls that wait for it without a majority, and is committed later", async () => {
    const { world, members: [a] } = await clusterOf("abc", {
      partitions: 1,
      evictAfterMs: 600_000,
    });
    world.split(["a"], ["b", "c"]);
    const tasks = queue(a, "q", { keepResultMs: 5 });
    await Promise.all([
      assertRefused(tasks.add(1), "noMajority"),
      assertRejects(() => tasks.pause(), Error, "majority"),
      assertRejects(() => tasks.add(1, { signal: AbortSignal.abort(new URIError()) }), URIError),
    ]);
    world.split();
    assertEquals(await tasks.stats(), EMPTY);
    assertEquals(runtimeOf(a).state.queues[0].policy, { keepResultMs: 5 });
  });

  it("bounds one queue's memory over all partitions, and frees all that it kept", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const perKey = { rate: { limit: 9, windowMs: 1_000 } };
    const tasks = queue(a, "q", {
      maxBytes: 100_000,
      keepFailedMs: 2_000,
      keepResultMs: 1_000,
      perKey,
    });
    const add = (i) => tasks.add("x".repeat(10_000), { key: `${i}`, attempts: 1 });
    for (const i of range(10)) await add(i);
    await world.advance(300);
    await assertRefused(add(10), "full", "maxBytes");
    await queue(a, "q2").add(1, { key: "0" });
    tasks.work(({ key }) => assert(key < 5));
    await world.advance(1_900);
    assertEquals(await tasks.stats(), { ...EMPTY, failed: 5 });
    await world.advance(3_000);
    assertEquals([a, b].map((member) => usageOf(member).bytesOfQueue("q")), [0, 0]);
    await add(10);
  });
});

describe("the order of a queue", () => {
  for (const key of ["large", undefined]) {
    it(`lets no backlog ${key ? "of one key" : "without keys"} starve other keys or priorities`, async () => {
      const { world, members: [a, b] } = await clusterOf("ab");
      const tasks = queue(a, "q", { perKey: { concurrency: 10 } });
      const seen = [];
      for (const _ of range(100)) await tasks.add("backlog", { key });
      queue(b, "q").work(({ data }) => elapse(b, 100, seen.push(data)));
      await world.advance(250);
      const othersBefore = async (data, optionsOf) => {
        await Promise.all(range(8).map((i) => tasks.add(data, optionsOf(i))));
        seen.length = 0;
        await world.advance(2_500);
        assertEquals(seen.filter((one) => one === data).length, 8);
        return seen.lastIndexOf(data) + 1 - 8;
      };
      assert(await othersBefore("urgent", (i) => ({ id: `${i}`, priority: 1 })) <= 1, `${seen}`);
      assert(await othersBefore("small", (i) => ({ key: `${i}` })) <= 16, `${seen}`);
    });
  }

  it("applies replacements in call order, and runs an active task once more", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const { started, handler } = gated();
    const add = (data, onDuplicate = "replace") =>
      queue(a, "q").add(data, { id: "x", onDuplicate });
    queue(b, "q").work(handler, { concurrency: 2 });
    await add("old").then(() => world.advance(100));
    await Promise.all(range(5).map((i) => add(i)));
    await assertRefused(add(9, "error"), "duplicate", '"x"');
    for (const _ of range(3)) await world.advance(100, started.at(-1).finish());
    assertEquals(started.map(({ data, attempt }) => [data, attempt]), [["old", 1], [4, 1]]);
  });
});

describe("the result of a task", () => {
  it("arrives at once, also if the leader crashes during the wait", async () => {
    const { world, members: [a, b, c] } = await clusterOf("abc");
    const [tasks, key] = [queue(b, "q", { keepResultMs: 1_000 }), keyLedBy(a)];
    const { started, handler } = gated();
    queue(c, "q").work(handler);
    const id = await tasks.add(1, { key });
    const { clock } = runtimeOf(b);
    const dueMs = clock.now() + 12_345;
    clock.setTimer(500, () => world.crash("a"));
    clock.setTimer(12_345, () => started[0].finish(7n));
    const results = await Promise.all(
      [b, c].map((member) => queue(member, "q").result(id, { key })),
    );
    assertEquals([results, clock.now() - dueMs < 100], [[7n, 7n], true]);
    await assertRefused(tasks.result(id), "unknownTask", "'key'");
    await world.advance(1_000);
    await assertRefused(tasks.result(id, { key }), "unknownTask");
  });

  it("is reported in a command of bounded size, however many end at once", async () => {
    const { members: [a] } = await clusterOf("a", { partitions: 1 });
    const tasks = queue(a, "q", { keepResultMs: 60_000 });
    const ids = await Promise.all(range(10).map(() => tasks.add()));
    const { requests } = runtimeOf(a);
    const [run, lengths] = [requests.run.bind(requests), []];
    requests.run = (...args) => (lengths.push(args[1].text?.length ?? 0), run(...args));
    tasks.work(() => "x".repeat(200_000), { concurrency: 10 });
    for (const id of ids) assertEquals((await tasks.result(id)).length, 200_000);
    assert(Math.max(...lengths) < 500_000);
  });

  it("names why there is none, and never repeats the task", async () => {
    const { members: [a] } = await clusterOf("a");
    await assertRefused(queue(a, "q").result("x"), "resultsNotKept", "keepResultMs");
    const tasks = queue(a, "q", { keepResultMs: 60_000 });
    const values = {
      large: "x".repeat(2 ** 20),
      cyclic: new class {
        self = this;
      }(),
      code() {},
    };
    let runs = 0;
    tasks.work(({ id }) => (runs++, values[id]));
    for (const id in values) {
      await assertRefused(tasks.result(await tasks.add(1, { id })), "resultNotStored", "succeeded");
    }
    assertEquals([await tasks.result(await tasks.add(1, { id: "x" })), runs], [undefined, 4]);
    await tasks.pause();
    await tasks.add(1, { id: "x" });
    const stop = new AbortController();
    const during = (act, options) => (elapse(a, 100).then(act), tasks.result("x", options));
    await assertRejects(
      () => during(() => stop.abort(new URIError()), { signal: stop.signal }),
      URIError,
    );
    await assertRefused(during(() => tasks.remove("x")), "unknownTask");
    await tasks.add(1, { id: "x" });
    await assertRejects(() => during(() => a.close()), Error, "stopped");
  });
});

describe("the data of a task", () => {
  it("may be absent or overdue, and each attempt may change its copy", async () => {
    const { members: [a] } = await clusterOf("a");
    const tasks = queue(a, "q", { keepResultMs: 1_000 });
    tasks.work((
      { data, attempt },
    ) => (data?.list.push(attempt), assert(attempt > 1), [data?.list ?? null, typeof data]));
    const run = async (data) => tasks.result(await tasks.add(data, { delayMs: -5, backoffMs: 0 }));
    assertEquals([await run(), await run({ list: [] })], [[null, "undefined"], [[2], "object"]]);
  });

  it("needs no memory for a duplicate", async () => {
    const { members: [a] } = await clusterOf("a", { maxDataBytes: 2 * 2 ** 20 });
    const add = (id, onDuplicate, length = 100_000) =>
      queue(a, "q").add("x".repeat(length), { id, onDuplicate });
    await assertRefused(
      (async () => {
        for (const i of range(100)) await add(`${i}`);
      })(),
      "full",
    );
    assertEquals([await add("0"), await add("0", "replace")], ["0", "0"]);
    await assertRefused(add("0", "error"), "duplicate");
    await assertRefused(add("0", "replace", 200_000), "full");
  });
});

describe("the controls of a queue survive", () => {
  it("a failover", async () => {
    const { world, members } = await clusterOf("abc", { partitions: 1 });
    const { name } = members[0].leader("any");
    await useControls(members.find(({ self }) => self.name === name));
    world.crash(name);
    await assertControls(members.find(({ self }) => self.name !== name));
  });

  it("a backup", async () => {
    const member = async (options) =>
      (await clusterOf("a", { partitions: 1, ...options })).members[0];
    const source = await member();
    await useControls(source);
    const backup = await new Response(source.backup()).blob();
    const [same, larger] = [
      await member(),
      await member({ partitions: 7 }),
    ];
    for (const target of [same, larger]) await target.restore(backup.stream());
    await assertControls(same);
    const tasks = queue(larger, "controls");
    tasks.work(() => {});
    await tasks.resume();
    await tasks.result("low");
    assertEquals(await tasks.result("done", { key: "spent" }), new Date(7));
    assertEquals(await tasks.remove("throttled"), true);
  });

  it("a restart from disk", async () => {
    const { world, join } = withDisks({ partitions: 1 });
    await useControls(await join("a"));
    world.crash("a");
    await assertControls(await join("a"));
  });
});
