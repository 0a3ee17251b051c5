// @ts-nocheck: test code
// The contract. `deno task tools:check nest` runs the library.
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../cluster/store/_harness.ts";
import { heldBytes, ODD_KEYS } from "./_harness.ts";
import { throttlerStorage } from "./nestjs-throttler.ts";

async function threeStorages() {
  const cluster = await clusterOf("abc");
  return { ...cluster, storages: cluster.members.map((member) => throttlerStorage(member)) };
}

/** Sends a request to each member in turn, and gives its record's fields. */
function requester(storages, windowMs, limit, blockMs) {
  let turn = 0;
  return async (key = "ada", name = "default") => {
    const storage = storages[turn++ % storages.length];
    const record = await storage.increment(key, windowMs, limit, blockMs, name);
    return [record.totalHits, record.timeToExpire, record.isBlocked, record.timeToBlockExpire];
  };
}

describe("throttlerStorage", () => {
  it("lets exactly the limit pass on three members, also while the leader crashes", async () => {
    const { world, members, storages } = await threeStorages();
    const { name } = members[0].leader("default:ada");
    const passed = async (calls) => (await Promise.all(calls)).filter((one) => !one[2]).length;
    const burst = (some) => {
      const request = requester(some, 60_000, 150, 60_000);
      return range(100).map(() => request());
    };
    assertEquals(await passed(burst(storages)), 100);
    const interrupted = burst(storages.filter((_, i) => members[i].self.name !== name));
    await interrupted[0];
    world.crash(name);
    assertEquals(await passed(interrupted), 50);
  });

  for (const [blockS, remainingS] of [[100, 100], [10, 10], [0, 40]]) {
    it(`blocks for ${remainingS} s with a blockDuration of ${blockS} s, then starts a new count`, async () => {
      const { world, members, storages } = await threeStorages();
      const request = requester(storages, 60_000, 2, blockS * 1_000);
      assertEquals(await request(), [1, 60, false, 0]);
      await world.advance(20_000);
      assertEquals(await request(), [2, 40, false, 0]);
      assertEquals(await request(), [3, remainingS, true, remainingS]);
      await world.advance((remainingS - 2) * 1_000);
      for (const _ of range(3)) assertEquals(await request(), [3, 2, true, 2]);
      await world.advance(2_000);
      assertEquals(await request(), [1, 60, false, 0]);
      await world.advance(65_000);
      assertEquals(heldBytes(members, "nestjs-throttler"), 0);
    });
  }

  it("starts a block when the limit falls below a count", async () => {
    const { storages } = await threeStorages();
    for (const _ of range(5)) await requester(storages, 60_000, 10, 100_000)();
    assertEquals(await requester(storages, 60_000, 2, 100_000)(), [3, 100, true, 100]);
  });

  it("separates throttlers and odd keys", async () => {
    const request = requester((await threeStorages()).storages, 60_000, 5, 60_000);
    for (const key of ODD_KEYS) {
      const hits = [await request(key), await request(key), await request(key, "short")];
      assertEquals(hits.map(([totalHits]) => totalHits), [1, 2, 1]);
    }
  });

  it("limits nothing in an empty window, and refuses an invalid one", async () => {
    const { storages } = await threeStorages();
    const request = requester(storages, 0, 1, 0);
    for (const _ of range(2)) assertEquals(await request(), [1, 0, false, 0]);
    await assertRejects(requester(storages, -1, 1, 0), RangeError, "ttl");
  });
});
