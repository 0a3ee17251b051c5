// @ts-nocheck: test code
// The manual's limits for binary data, at their edge.
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { backendOf } from "../cluster/coordination/coordination.ts";
import { engineInternalsOf } from "../cluster/member/internals.ts";
import { on } from "../cluster/services/bullmq/_harness.ts";
import { lists } from "../cluster/services/collections/mod.ts";
import { channel, queue } from "../cluster/services/messaging.ts";
import { objects } from "../cluster/services/objects/objects.ts";
import { clusterOf, MIB } from "../cluster/store/_harness.ts";
import { runtimeOf } from "../cluster/store/wal/_harness.ts";
import { virtualClient } from "../sim/cluster/clients/virtual_client.ts";
import { needs } from "./_needs.ts";

const KIB = 1_024;
const LARGE = 8 * MIB + 32;
const secret = "correct horse battery staple";
const bytes = (length) => Buffer.alloc(length, 255);
const BASE64 = "binary data counts a third more";

const CALLERS = {
  "a member": {},
  "a member with a thread": { thread: true },
  "a client": { isClient: true },
};

async function setUp({ isClient, ...options }) {
  const { world, members: [member], warnings } = await clusterOf("a", { secret, ...options });
  const boxes = objects(member, "box", ({ storage }) => ({
    put: (value) => storage.set("k", value),
    take() {},
    make: (length) => bytes(length),
    find: (prefix) => [...storage.entries(prefix)].length,
  }));
  const common = { member, warnings };
  if (!isClient) {
    const [tasks, news] = [queue(member, "resize"), channel(member, "news")];
    return { ...common, host: member, tasks, news, box: boxes.get("ada") };
  }
  const { view, options: { clusterName: cluster } } = runtimeOf(member);
  const warn = (message) => warnings.push(message);
  const host = await virtualClient(
    backendOf(world).simulatedHost("client"),
    { cluster, hash: "xxh64", view },
    { endpoints: [member.self.addr], secret, logger: { debug() {}, info() {}, warn, error: warn } },
  );
  const [tasks, news] = [host.queue("resize"), host.channel("news")];
  return { ...common, host, tasks, news, box: host.objects("box").get("ada") };
}

/** Checks that an error has a place, a limit, a size above it and a cause. */
async function assertTooLarge(call, place, limit, cause, reason = "tooLarge") {
  const error = await assertRejects(() => call, Error, place);
  const { message } = error;
  assertEquals(error.reason, reason, message);
  assertMatch(message, new RegExp(`at most ${limit} `));
  assertEquals(Number(/current value is (\d+)/.exec(message)[1]) > parseInt(limit), true, message);
  assertEquals(message.includes(cause ?? "binary"), cause !== undefined, message);
}

for (const [caller, options] of Object.entries(CALLERS)) {
  describe(`the calls of ${caller}`, needs("env"), () => {
    const check = (name, body) =>
      it(name, async () => {
        const context = await setUp(options);
        await engineInternalsOf(context.member, "test").waiting(body(context));
      });

    check("admit 6 MiB to a store", async ({ host }) => {
      const store = host.store("thumbnails");
      await store.set("k", bytes(6 * MIB));
      await store.set("text", "x".repeat(LARGE - 2));
      const refused = (call, cause) => assertTooLarge(call, 'store "thumbnails"', LARGE, cause);
      await refused(store.set("k", bytes(6 * MIB + 8)), BASE64);
      await refused(store.add("k", { image: bytes(6 * MIB) }), BASE64);
      await refused(store.update("k", () => bytes(40 * MIB)), BASE64);
      await refused(store.set("k", "x".repeat(LARGE - 1)));
      assertEquals((await store.get("k")).length, 6 * MIB);
    });

    check("admit one such item to a call or result of a list", async ({ host }) => {
      const pages = lists(host, "pages"), page = "x".repeat(LARGE - 2);
      await pages.push("k", [page], { maxLength: Infinity, ttlMs: 1e12 });
      await pages.push("k", ["small"]);
      await assertTooLarge(pages.push("k", [`${page}x`]), 'lists "pages"', LARGE);
      await assertRejects(() => pages.push("k", [page, 1]), Error, "split them");
      await assertRejects(() => pages.range("k"), Error, "peek()");
      const results = [
        await pages.range("k", { limit: 1 }),
        (await pages.peek("k")).items,
        await pages.shift("k", 2),
      ];
      assertEquals(results.map((items) => items.length === 1 && items[0] === page), [
        true,
        true,
        true,
      ]);
    });

    check("admit 767 KiB as a task's data and result", async ({ member, tasks }) => {
      queue(member, "resize", { keepResultMs: 60_000 })
        .work(({ data }) => bytes(data.length ?? data));
      const resultOf = async (data) => tasks.result(await tasks.add(data));
      assertEquals((await resultOf(bytes(767 * KIB))).length, 767 * KIB);
      await assertTooLarge(tasks.add(bytes(768 * KIB)), 'queue "resize"', MIB, BASE64);
      await assertTooLarge(resultOf(768 * KIB), 'queue "resize"', MIB, BASE64, "resultNotStored");
    });

    check("admit just under 3 MiB to a channel", async ({ member, news }) => {
      const { promise, resolve } = Promise.withResolvers();
      await channel(member, "news").subscribe(resolve);
      await news.publish(bytes(3 * MIB - KIB));
      assertEquals((await promise).length, 3 * MIB - KIB);
      await assertTooLarge(news.publish(bytes(3 * MIB)), 'channel "news"', 4 * MIB, BASE64);
    });

    check("admit 1 MiB to an object's storage, or 767 KiB inside a value", async ({ box }) => {
      await box.put(bytes(MIB));
      await box.put({ image: bytes(767 * KIB) });
      for (const length of [MIB + 1, 2 * MIB]) {
        await assertTooLarge(box.put(bytes(length)), 'box "ada"', MIB);
      }
      for (const length of [768 * KIB, 2 * MIB]) {
        await assertTooLarge(box.put({ image: bytes(length) }), 'box "ada"', MIB, BASE64);
      }
    });

    check("admit just under 12 MiB to an object's call", async ({ box }) => {
      const refused = (call, method) =>
        assertTooLarge(call, `'${method}' of the object box "ada"`, 16 * MIB, BASE64);
      await box.take(bytes(12 * MIB - KIB));
      assertEquals((await box.make(12 * MIB - KIB)).length, 12 * MIB - KIB);
      await refused(box.take(bytes(6 * MIB), bytes(6 * MIB)), "take");
      await refused(box.take(bytes(30 * MIB)), "take");
      await refused(box.make(12 * MIB), "make");
    });

    check("admit just under 2 MiB to a job of BullMQ", async ({ host }) => {
      await using bull = on(host);
      const jobs = bull.queue("scans");
      await jobs.add("scan", { image: bytes(2 * MIB - KIB) });
      const tooLarge = jobs.add("scan", { image: bytes(2 * MIB) });
      await assertTooLarge(tooLarge, 'queue "bull:scans"', "8 MiB:", "four characters a byte");
    });

    check(
      "warn once of a prefix that ends in *, which still matches itself",
      async ({ host, box, warnings }) => {
        const store = host.store("logins");
        const patterns = () => warnings.filter((one) => one.includes('ends in "*"'));
        await Promise.all(["ada:1", "ada:*", "a*b"].map((key) => store.set(key, 1)));
        assertEquals([await store.clear({ prefix: "a*b" }), await box.find("a*b")], [1, 0]);
        assertEquals(patterns(), []);
        assertEquals(await Array.fromAsync(store.list({ prefix: "ada:*" })), [["ada:*", 1]]);
        await assertRejects(() => store.clear({ prefix: "*" }), TypeError, "no wildcard");
        for (const prefix of ["a*", { prefix: "b*" }]) await box.find(prefix);
        assertEquals(patterns().map((one) => /for (.*) ends/.exec(one)[1]), [
          'the store "logins"',
          "an object's storage",
        ]);
      },
    );
  });
}

describe("getOrSet", () => {
  it("names the store and the cause when its value is too large to keep", async () => {
    const { members: [member], warnings } = await clusterOf("a");
    for (const kib of [6_145, 6_146]) {
      await member.store("pages").getOrSet("k", () => bytes(kib * KIB));
    }
    assertEquals(warnings.length, 1);
    assertMatch(warnings[0], /without storing it.*store "pages".*Base64/);
  });
});
