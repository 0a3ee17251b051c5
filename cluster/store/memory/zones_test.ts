// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { queue } from "../../services/messaging.ts";
import { assertRefused, clusterOf, MIB, range } from "../_harness.ts";
import { runtimeOf } from "../wal/_harness.ts";
import { Relief } from "./zones.ts";

const PAGE = "x".repeat(10_000);

/** The first letter of each name is the member's zone. */
async function zoned(names, options = {}) {
  const site = await clusterOf("", {
    partitions: 12,
    maxDataBytes: MIB,
    probationMs: 0,
    ...options,
  });
  const join = (name) => site.join(name, { zone: name[0] });
  const members = await Promise.all(names.split(" ").map(join));
  await site.world.advance(3_000);
  return { world: site.world, join, members, first: members[0] };
}

async function write(store, pages) {
  for (const i of range(pages)) await store.set(`${i}`, PAGE);
}

const heldBy = ({ partitions }, name) =>
  partitions.filter(({ replicas }) => replicas.some((one) => one.name === name)).length;

describe("a zone's lone member", () => {
  it("makes a burst wait while its replicas move, and health names its zone", async () => {
    const { first, join } = await zoned("a1 a2 b1 b2 c1", { rebalanceDelayMs: 600_000 });
    await first.rebalance();
    await join("a3"); // This starts the delay, which must not hold up the moves.
    await write(first.store("s"), 140);
    assertMatch(first.health.reasons.join(), /only two zones: add members to zone "c"/);
    await assertRefused(write(first.store("s"), 250), "full");
  });

  it("never gets more than fits, as the first of a new zone", async () => {
    const { world, first, join } = await zoned("a1 a2 b1 b2", { rebalanceDelayMs: 0 });
    await write(first.store("s"), 105);
    await world.advance(1_000);
    const added = await join("c1");
    for (const _ of range(30)) {
      await world.advance(100);
      assert(heldBy(first, "c1") <= 8);
    }
    assert(added.health.ready && heldBy(first, "c1") >= 7);
  });

  it("stays below the maxBytes of a store or a queue", async () => {
    const [options, maxBytes] = [{ maxDataBytes: 64 * MIB }, MIB];
    await write((await zoned("a1 a2 b1 b2 c1", options)).first.store("s", { maxBytes }), 125);
    const { world, first } = await zoned("a1 a2 b1 b2 c1", options);
    const tasks = queue(first, "q", { maxBytes });
    for (const i of range(120)) {
      await tasks.add(PAGE, { id: `${i}` });
      if (i === 97) await world.advance(3_000);
    }
  });

  it("has writes wait for at most 10 s if no replica leaves", async () => {
    const { state, local } = runtimeOf((await zoned("c1 a1 a2 b1")).first);
    const relief = new Relief();
    const isExpectedAt = (nowMs) => relief.isExpected({ ...state }, local.member, nowMs, 0);
    assertEquals([0, 9_999, 10_000].map(isExpectedAt), [true, true, false]);
    relief.reset();
    assert(isExpectedAt(20_000));
  });

  for (const cause of ["two zones", "a pause"]) {
    it(`refuses writes with ${cause}, and health names its zone`, async () => {
      const { first } = await zoned(cause === "two zones" ? "a1 a2 a3 c1" : "a1 a2 b1 c1");
      if (cause === "a pause") await first.pauseRebalancing(60_000);
      await assertRefused(write(first.store("s"), 115), "full");
      assertMatch(
        first.health.reasons.join(),
        /c1 is full[^:]*: delete data, add members to zone "c"/,
      );
      assertEquals(heldBy(first, "c1"), 12);
    });
  }
});
