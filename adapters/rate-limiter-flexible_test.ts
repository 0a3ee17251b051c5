// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { RateLimiterMemory, RateLimiterRes, RateLimiterUnion } from "rate-limiter-flexible";
import { ClusterError } from "../cluster/mod.ts";
import { clusterOf, range } from "../cluster/store/_harness.ts";
import { needs } from "../tests/_needs.ts";
import { heldBytes, ODD_KEYS } from "./_harness.ts";
import { flexibleLimiter } from "./rate-limiter-flexible.ts";

async function threeLimiters(options) {
  const cluster = await clusterOf("abc");
  return { ...cluster, limiters: cluster.members.map((one) => flexibleLimiter(one, options)) };
}

const refusal = (error) => error instanceof RateLimiterRes ? false : Promise.reject(error);
const passes = (limiter, key = "ada") => limiter.consume(key).then(() => true, refusal);
const shown = (result) => [
  result.consumedPoints,
  result.remainingPoints,
  result.msBeforeNext < 0 ? -1 : Math.round(result.msBeforeNext / 1_000),
  result.isFirstInDuration,
];

describe("flexibleLimiter", needs("env", "read"), () => {
  it("lets exactly its points pass on three members, also while the leader crashes", async () => {
    const { world, members, limiters } = await threeLimiters({ points: 150, duration: 60 });
    const { name } = members[0].leader("rlflx:ada");
    const survivors = limiters.filter((_, i) => members[i].self.name !== name);
    const passed = async (calls) => (await Promise.all(calls)).filter(Boolean).length;
    assertEquals(await passed(range(100).map((i) => passes(limiters[i % 3]))), 100);
    const interrupted = range(100).map((i) => passes(survivors[i % 2]));
    await interrupted[0];
    world.crash(name);
    assertEquals(await passed(interrupted), 50);
    await world.advance(60_000);
    assertEquals(await passed(range(200).map((i) => passes(survivors[i % 2]))), 150);
  });

  it("keeps the window through penalties and rewards, and frees the counter", async () => {
    const { world, members, limiters: [a, b, c] } = await threeLimiters({
      points: 5,
      duration: 60,
    });
    assertEquals(await a.get("ada"), null);
    assertEquals(shown(await a.consume("ada", "2")), [2, 3, 60, true]);
    await world.advance(20_000);
    assertEquals(shown(await b.penalty("ada", 4)), [6, 0, 40, false]);
    assertEquals(shown(await c.reward("ada", 3)), [3, 2, 40, false]);
    assertEquals(shown(await a.get("ada")), [3, 2, 40, false]);
    await b.set("ada", 1, 0);
    assertEquals(shown(await c.consume("ada")), [2, 3, -1, false]);
    assertEquals([await a.delete("ada"), await b.delete("ada")], [true, false]);
    assertEquals(shown(await c.consume("ada", 1, { customDuration: 5 })), [1, 4, 5, true]);
    await world.advance(10_000);
    assertEquals(heldBytes(members, "rate-limiter-flexible"), 0);
  });

  it("blocks a key on all members, beyond its window", async () => {
    const { world, limiters: [a, b, c] } = await threeLimiters({
      points: 1,
      duration: 10,
      blockDuration: 100,
    });
    assertEquals([await passes(a), await passes(b)], [true, false]);
    await c.block("bob", 0);
    await world.advance(90_000);
    assertEquals(shown(await c.consume("ada").catch((result) => result)), [3, 0, 10, false]);
    await world.advance(11_000);
    assertEquals([await passes(a), await passes(a, "bob")], [true, false]);
  });

  it("separates prefixes and odd keys, and works in the library's union", async () => {
    const { members, limiters: [a, b] } = await threeLimiters({
      points: 1,
      duration: 60,
      keyPrefix: "",
    });
    for (const key of [...ODD_KEYS, 42]) {
      assertEquals([await passes(a, key), await passes(b, key)], [true, false]);
    }
    const union = new RateLimiterUnion(
      ...[1, 2].map((points) =>
        flexibleLimiter(Promise.resolve(members[points]), {
          keyPrefix: `p${points}`,
          points,
          duration: 60,
        })
      ),
    );
    assertEquals(Object.keys(await union.consume(42)), ["p1", "p2"]);
    assertEquals(Object.keys(await union.consume(42).catch((refused) => refused)), ["p1"]);
  });

  it("falls back on the insurance limiter while its member is cut off", async () => {
    const { world, members: [member] } = await clusterOf("abc");
    const options = { points: 1, duration: 0, timeoutMs: 500 };
    const insuranceLimiter = new RateLimiterMemory({ points: 1, duration: 0 });
    const insured = flexibleLimiter(member, { ...options, insuranceLimiter });
    world.split(["a"], ["b", "c"]);
    await assertRejects(() => flexibleLimiter(member, options).consume("ada"), ClusterError);
    assertEquals([await passes(insured), await passes(insured)], [true, false]);
  });

  it("ignores unrelated options, and refuses misspelt ones and points that are no number", async () => {
    const { members: [member] } = await clusterOf("a");
    const options = { points: 1, duration: 1 };
    const unrelated = { storeClient: {}, dbName: "db", tableName: "t", enabled: true, from: 1 };
    const limiter = flexibleLimiter(member, { ...options, ...unrelated });
    const misspelt = { ...options, keyprefix: "logins" };
    assertThrows(() => flexibleLimiter(member, misspelt), TypeError, "mean 'keyPrefix'");
    assertThrows(() => flexibleLimiter(member, { ...options, timeoutMs: -1 }), RangeError);
    await assertRejects(() => limiter.consume("ada", "many"), TypeError);
    assert(await passes(limiter));
  });
});
