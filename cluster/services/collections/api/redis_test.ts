// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { after, before, describe, it } from "node:test";
import { seeded } from "../../../../kit/pure/_harness_seeded.ts";
import { needsRedis, startRedis } from "../../../../tests/support/redis.ts";
import { clusterOf, range } from "../../../store/_harness.ts";
import { MAX_INLINE_ITEMS, MAX_INLINE_LENGTH } from "../core/records.ts";
import { lists, sets } from "../mod.ts";

const SEEDS = 8, STEPS = 300;
const KEYS = ["", "a", "a 1", "b"];
const SCORES = [-1e300, -1.5, 0, 0.1, 1, 2, 2 ** 53];
/** Redis orders by UTF-8 and sets by UTF-16, which agree without surrogates. */
const ITEMS = ["", " ", "\0", "\n", '"', "é", "语", ...range(3 * MAX_INLINE_ITEMS).map(String)];
const TTL_MS = 5_000;
/** Redis's clock is real, so its deadlines only mark the keys that the next expiry deletes. */
const REDIS_TTL_MS = 3_600_000;

/** Draws arguments that let collections grow beyond their inline form, and shrink again. */
function argumentsOf(random) {
  const below = (count) => Math.floor(random() * count);
  const oneOf = (values) => values[below(values.length)];
  const maybe = (value) => oneOf([undefined, value]);
  const count = () => below(oneOf([3, 10, 2 * MAX_INLINE_ITEMS]));
  const item = () => below(100) === 0 ? "x".repeat(MAX_INLINE_LENGTH) : oneOf(ITEMS);
  const bound = () => maybe(oneOf([...SCORES, Infinity, -Infinity]));
  return {
    key: oneOf(KEYS),
    item: item(),
    items: range(1 + count()).map(item),
    count: count(),
    start: maybe(count()),
    limit: maybe(count()),
    maxLength: maybe(1 + count()),
    score: maybe(oneOf(SCORES)),
    min: bound(),
    max: bound(),
    reverse: oneOf([false, true]),
    ttlMs: oneOf([undefined, undefined, TTL_MS, Infinity]),
  };
}

const boundOf = (score) => String(score).replace("Infinity", "inf");
const rowsOf = (flat) =>
  range(flat.length / 2).map((i) => ({ item: flat[2 * i], score: Number(flat[2 * i + 1]) }));

async function touch(redis, { key, ttlMs }) {
  if (ttlMs === Infinity) await redis.persist(key);
  else if (ttlMs !== undefined) await redis.pexpire(key, REDIS_TTL_MS);
  return await redis.exists(key) === 1;
}

async function rangeOf(redis, { key, min = -Infinity, max = Infinity, reverse, limit = -1 }) {
  const [from, to] = (reverse ? [max, min] : [min, max]).map(boundOf);
  const command = reverse ? "zrevrangebyscore" : "zrangebyscore";
  return rowsOf(await redis[command](key, from, to, "WITHSCORES", "LIMIT", 0, limit));
}

/** Each row has a call on a handle, and the commands that have the same effect in Redis. */
const COMMON = {
  touch: [(all, { key, ttlMs }) => all.touch(key, { ttlMs }), touch],
  delete: [(all, { key }) => all.delete(key), async (redis, { key }) => await redis.del(key) === 1],
  list: [
    async (all, { key }) => (await Array.fromAsync(all.list({ prefix: key }))).sort(),
    async (redis, { key }) => (await redis.keys(`${key}*`)).sort(),
  ],
  clear: [(all) => all.clear({ prefix: "a" }), (redis) => redis.del("a", "a 1")],
};

const LISTS = {
  push: [
    (all, { key, items, maxLength, ttlMs }) => all.push(key, items, { maxLength, ttlMs }),
    async (redis, { key, items, maxLength, ttlMs }) => {
      await redis.rpush(key, ...items);
      if (maxLength !== undefined) await redis.ltrim(key, -maxLength, -1);
      await touch(redis, { key, ttlMs });
      return redis.llen(key);
    },
  ],
  size: [(all, { key }) => all.size(key), (redis, { key }) => redis.llen(key)],
  shift: [
    (all, { key, count }) => all.shift(key, count),
    async (redis, { key, count }) => await redis.lpop(key, count) ?? [],
  ],
  drop: [
    (all, { key, count }) => all.drop(key, count),
    async (redis, { key, count }) => (await redis.lpop(key, count))?.length ?? 0,
  ],
  range: [
    (all, { key, start, limit, reverse }) => all.range(key, { start, limit, reverse }),
    async (redis, { key, start = 0, limit = 1e6, reverse }) => {
      if (limit === 0) return [];
      if (!reverse) return redis.lrange(key, start, start + limit - 1);
      return (await redis.lrange(key, -start - limit, -start - 1)).reverse();
    },
  ],
};

const SETS = {
  add: [
    (all, { key, items, score, ttlMs }) => all.add(key, items, { score, ttlMs }),
    async (redis, { key, items, score = 0, ttlMs }) => {
      const added = await redis.zadd(key, ...items.flatMap((item) => [score, item]));
      await touch(redis, { key, ttlMs });
      return added;
    },
  ],
  size: [(all, { key }) => all.size(key), (redis, { key }) => redis.zcard(key)],
  remove: [
    (all, { key, items }) => all.remove(key, items),
    (redis, { key, items }) => redis.zrem(key, ...items),
  ],
  removeRange: [
    (all, { key, min = -Infinity, max = Infinity }) => all.removeRange(key, { min, max }),
    (redis, { key, min = -Infinity, max = Infinity }) =>
      redis.zremrangebyscore(key, boundOf(min), boundOf(max)),
  ],
  score: [
    async (all, { key, item }) => [await all.has(key, item), await all.score(key, item)],
    async (redis, { key, item }) => {
      const score = await redis.zscore(key, item);
      return score === null ? [false, undefined] : [true, Number(score)];
    },
  ],
  range: [
    (all, { key, min, max, limit, reverse }) => all.range(key, { min, max, limit, reverse }),
    rangeOf,
  ],
  "range in pages": [
    async (all, { key, min, max, count, reverse }) => {
      const rows = [], options = { min, max, reverse, limit: 5 + count };
      while (true) {
        const page = await all.range(key, { ...options, after: rows.at(-1) });
        if (page.length === 0) return rows;
        assert(rows.push(...page) <= ITEMS.length + 1, "the pages do not end");
      }
    },
    (redis, { limit: _, ...given }) => rangeOf(redis, given),
  ],
  take: [
    (all, { key, count, max = Infinity }) => all.take(key, count, { max }),
    async (redis, { key, count, max }) => {
      const { length } = await rangeOf(redis, { key, max, limit: count });
      return rowsOf(await redis.zpopmin(key, length));
    },
  ],
};

describe("seeded sequences of calls", needsRedis(), () => {
  let server, redis;
  before(async () => {
    const [{ Redis }, started] = await Promise.all([import("ioredis"), startRedis()]);
    [server, redis] = [started, new Redis(started.connection)];
  }, { timeout: 60_000 });
  after(async () => {
    await redis?.quit();
    await server?.end();
  });

  for (const [open, own, adding] of [[lists, LISTS, "push"], [sets, SETS, "add"]]) {
    it(`give the results of Redis on ${open.name}`, { timeout: 110_000 }, async () => {
      const { world, members } = await clusterOf("ab");
      const calls = { ...COMMON, ...own };
      const names = [...Object.keys(calls), ...Object.keys(own), ...Array(6).fill(adding)];
      let largest = 0;
      for (const seed of range(SEEDS)) {
        const random = seeded(seed), handles = members.map((one) => open(one, `seed ${seed}`));
        await redis.flushall();
        for (const step of range(STEPS)) {
          const name = names[Math.floor(random() * names.length)], given = argumentsOf(random);
          const where = `seed ${seed}, step ${step}: ${name} with ${JSON.stringify(given)}`;
          const compare = async ([ours, theirs], given) => {
            const actual = await ours(handles[step % 2], given).catch((cause) => {
              throw new Error(where, { cause });
            });
            assertEquals(actual, await theirs(redis, given), where);
            return actual;
          };
          await compare(calls[name], given);
          largest = Math.max(largest, (await compare(own.range, { key: given.key })).length);
          if (random() > 0.03) continue;
          await world.advance(TTL_MS + 1);
          for (const key of KEYS) if (await redis.pttl(key) > 0) await redis.del(key);
        }
      }
      assert(largest > 2 * MAX_INLINE_ITEMS, `the largest collection had ${largest} items`);
    });
  }
});
