// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { LOCAL_READ_MARGIN_MS } from "../store/core/clock_vote.ts";
import { ReadCache } from "./read_cache.ts";
import { COUNTER, SharedMemory, TIME } from "./shared_memory.ts";

function create(result = ["1", Infinity]) {
  const shared = new SharedMemory(), now = { ms: 500, wallMs: 1e9 }, counts = [];
  const write = Promise.withResolvers();
  let requests = 0;
  const read = () => (requests++, Promise.resolve(result));
  const cache = new ReadCache(
    {
      clock: { now: () => now.ms },
      wallMs: () => now.wallMs,
      defer: queueMicrotask,
      pacer: { hasTimeAt: () => true },
      state: { stores: [{ name: "lru", evict: true }, { name: "s" }] },
      connect: () => ({ read, count: (...args) => counts.push(args) }),
    },
    new SharedMemory(shared.buffer),
    {
      read,
      write: () => write.promise,
      update: () => write.promise,
      clear: () => write.promise,
    },
  );
  shared.setDeadline(TIME.readLease, now.ms + 2_000, now.wallMs + 2_000);
  shared.raise(COUNTER.clockAgrees);
  const isHit = async (key = "k", settings = undefined, store = "s") => {
    const before = requests;
    await cache.stores.read(store, 7, key, settings);
    return requests === before;
  };
  return { cache, shared, now, write, counts, isHit };
}

describe("ReadCache", () => {
  const expiring = ["1", 1e9 + LOCAL_READ_MARGIN_MS + 1_000];
  for (
    const [name, end, result] of [
      ["its key changes", ({ shared }) => shared.invalidate("k")],
      ["the state changes", ({ shared }) => shared.invalidateAll()],
      ["the read lease expires", ({ now }) => now.ms += 2_000],
      ["a suspend outlasts the read lease", ({ now }) => now.wallMs += 2_000],
      ["the read lease is withdrawn", ({ shared }) => shared.setDeadline(TIME.readLease, 0, 0)],
      ["its expiry is near", ({ now }) => now.wallMs += 1_000, expiring],
      ["its expiry is near and the clock was set back", ({ now }) => now.ms += 1_000, expiring],
      [
        "it expires and the clock is skewed",
        ({ shared }) => shared.counters[COUNTER.clockAgrees] = 0,
        expiring,
      ],
    ]
  ) {
    it(`serves a value until ${name}`, async () => {
      const one = create(result);
      await one.isHit();
      one.shared.invalidate("other");
      assertEquals([await one.isHit(), (end(one), await one.isHit())], [true, false]);
    });
  }

  for (
    const [method, settle] of [["write", "resolve"], ["update", "reject"], ["clear", "resolve"]]
  ) {
    it(`is bypassed during this side's ${method}`, async () => {
      const { cache, write, isHit } = create();
      await isHit();
      const written = cache.stores[method]("s", 7, "k").catch(() => {});
      assertEquals([await isHit(), await isHit()], [false, false]);
      write[settle]();
      await written;
      assertEquals([await isHit(), await isHit()], [method === "clear", true]);
    });
  }

  it("keeps no value that changed on its way, came from a leader, or is large", async () => {
    const { shared, isHit } = create();
    await Promise.all([isHit(), shared.invalidate("k")]);
    assertEquals([await isHit(), await isHit("k", { from: "leader" })], [false, false]);
    for (const { isHit } of [create({ text: "1" }), create(["x".repeat(6e5), Infinity])]) {
      assertEquals([await isHit(), await isHit()], [false, false]);
    }
  });

  it("holds about 8 MiB", async () => {
    const { isHit } = create(["x".repeat(4e5), Infinity]);
    for (let i = 0; i < 25; i++) await isHit(`${i}`);
    assertEquals([await isHit("10"), await isHit("9")], [true, false]);
  });

  it("reports its reads once, with the keys that can be evicted", async () => {
    const { cache, counts, isHit } = create();
    for (const store of ["s", "lru"]) {
      for (let i = 0; i < 3; i++) await isHit(store, undefined, store);
    }
    cache.report();
    cache.report();
    assertEquals(counts, [["s", 2, 2, []], ["lru", 2, 2, [[7, "lru"]]]]);
  });
});
