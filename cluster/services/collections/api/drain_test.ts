// @ts-nocheck: test code
// The checks also run this file with threads, and through clients.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { lists, sets } from "../../../../tests/support/callers.ts";
import { assertRefused, clusterOf, range } from "../../../store/_harness.ts";

describe("peek and drop", () => {
  it("drain a list whose pages exceed a result, and range names them", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    const html = "x".repeat(50_000), outbox = lists(a, "outbox"), sent = [];
    for (const to of range(100)) await lists(b, "outbox").push("mail", [{ to, html }]);
    await assertRefused(outbox.range("mail", { limit: 100 }), "tooLarge", "peek() and drop(");
    for (let page; (page = await outbox.peek("mail", { limit: 100 })).items.length > 0;) {
      sent.push(...page.items.map(({ to }) => to));
      assertEquals(await outbox.drop("mail", { through: page.through }), page.items.length);
    }
    assertEquals(sent, range(100));
    assertEquals(await outbox.drop("mail", { through: (await outbox.peek("none")).through }), 0);
  });

  for (const length of [20, 200]) {
    it(`keep unsent items of ${length} from a late reader, also after a failover`, async () => {
      const { world, members } = await clusterOf("abc", { partitions: 1 });
      const [a, b] = members.filter((one) => !one.isLeader(""));
      const [late, next] = [lists(a, "outbox"), lists(b, "outbox")];
      await late.push("mail", range(length));
      const { through } = await late.peek("mail", { limit: 10 });
      await next.drop("mail", { through: (await next.peek("mail", { limit: 4 })).through });
      await next.push("mail", range(100));
      world.crash(a.leader("").name);
      assertEquals(
        [await late.drop("mail", { through }), await next.drop("mail", { through })],
        [6, 0],
      );
      assertEquals((await next.peek("mail", { limit: 2 })).items, [10, 11]);
    });
  }

  it("keep the order of calls while a restored list gets its id", async () => {
    const { members: [a] } = await clusterOf("ab");
    const outbox = lists(a, "outbox"), keys = { small: 3, large: 100 }, before = {};
    for (const [key, length] of Object.entries(keys)) {
      await outbox.push(key, range(length), { ttlMs: 3_600_000 });
      before[key] = { ...await outbox.peek(key), deadline: await outbox.expiresAt(key) };
    }
    const backup = await new Response(a.backup()).bytes();
    await outbox.clear();
    await a.restore(new Response(backup).body);
    for (const [key, length] of Object.entries(keys)) {
      assertEquals(await outbox.drop(key, { through: before[key].through }), 0);
      const [{ items, through }] = await Promise.all([outbox.peek(key), outbox.push(key, [-1])]);
      assertEquals([items, await outbox.drop(key, { through })], [range(length), length]);
      assertEquals(
        [await outbox.range(key), await outbox.expiresAt(key)],
        [[-1], before[key].deadline],
      );
    }
  });

  it("fail below their protocol level, and work on the same lists once it has risen", async () => {
    const { world, members: [a, b], join } = await clusterOf("ab", { maxProtocol: 9 });
    const outbox = lists(a, "outbox");
    await assertRefused(outbox.peek("mail"), "upgradePending", "maxProtocol");
    await outbox.push("mail", [1, 2]);
    await assertRefused(outbox.peek("mail"), "upgradePending", "maxProtocol");
    await assertRefused(outbox.drop("mail", { through: "" }), "upgradePending");
    const c = await join("c", { maxProtocol: 10 });
    for (const one of [a, b]) await one.close();
    await world.advance(5_000);
    const { items, through } = await lists(c, "outbox").peek("mail");
    assertEquals([items, await lists(c, "outbox").drop("mail", { through })], [[1, 2], 2]);
  });

  for (const options of [{}, { timeoutMs: 1_000 }]) {
    it(`refuse a mistake, and take a signal, with ${JSON.stringify(options)}`, async () => {
      const { members: [a] } = await clusterOf("a");
      const outbox = lists(a, "outbox", options);
      await outbox.push("mail", [1, 2]);
      const page = await outbox.peek("mail", { limit: 1 }), { through } = page;
      for (const rest of [[{}], [{ through: undefined }], [null], [through], [{ through }, {}]]) {
        await assertRejects(() => outbox.drop("mail", ...rest), TypeError);
      }
      await assertRejects(() => outbox.peek("mail", { limit: 0 }), RangeError);
      await assertRejects(() => outbox.peek("mail", { count: 1 }), TypeError);
      const signal = AbortSignal.abort(new Error("stopped"));
      await assertRejects(() => outbox.drop("mail", { through, signal }), Error, "stopped");
      assertEquals(await outbox.size("mail"), 2);
      assertEquals(await outbox.drop("mail", { through, id: "one" }), 1);
      assertEquals(await outbox.drop("mail", { through, id: "one" }), 1);
    });
  }
});

describe("a collection", () => {
  for (const length of [3, 300]) {
    it(`of ${length} items tells its deadline, by the clock of memory()`, async () => {
      const { world, members: [a] } = await clusterOf("ab");
      const [list, set] = [lists(a, "x"), sets(a, "x")];
      const deadlines = () => Promise.all([list.expiresAt("k"), set.expiresAt("k")]);
      assertEquals(await deadlines(), [undefined, undefined]);
      await list.push("k", range(length));
      await set.add("k", range(length).map(String));
      assertEquals(await deadlines(), [undefined, undefined]);
      const beforeMs = world.now();
      for (const one of [list, set]) await one.touch("k", { ttlMs: 60_000 });
      for (const at of await deadlines()) {
        assert(at - 60_000 >= beforeMs && at - 60_000 <= world.now(), `${at - world.now()} ms`);
      }
      await world.advance(60_001);
      assertEquals(await deadlines(), [undefined, undefined]);
    });

    it(`of ${length} items counts those within inclusive bounds`, async () => {
      const { members: [a] } = await clusterOf("a");
      const set = sets(a, "x");
      for (const score of [-1, 0, 1]) {
        await set.add("k", range(length / 3).map((i) => `${score} ${i}`), { score });
      }
      const bounds = [undefined, -Infinity, -1, -0.5, 0, 1, 2, Infinity];
      for (const [min, max] of bounds.flatMap((min) => bounds.map((max) => [min, max]))) {
        const { length } = await set.range("k", { min, max });
        assertEquals(await set.size("k", { min, max }), length, `${min} to ${max}`);
      }
      assertEquals(await set.size("k", { max: 0 }), length / 3 * 2);
      assertEquals(await set.size("absent", { min: 0 }), 0);
      await assertRejects(() => lists(a, "x").size("k", { min: 0 }), TypeError);
    });
  }
});
