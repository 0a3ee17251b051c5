// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { assertRefused } from "./_harness.ts";
import { limitSpace, runtimeOf, withDisks } from "./wal/_harness.ts";
import { memberOnly } from "../../tests/support/callers.ts";

/** The results of `get`, `nearest` and `list`, or the reasons why they fail. */
const reads = (store, key = "x") =>
  Promise.all([
    store.get(key),
    store.get(key, { from: "nearest" }),
    Array.fromAsync(store.list()).then(({ length }) => length),
  ].map((read) => read.catch((error) => error.reason ?? error)));

/** The values of `x` and `y` in a store, after a member's backup is restored into a new cluster. */
async function backedUp(member, name) {
  const backup = await new Response(member.backup()).blob();
  const target = await withDisks().join("target");
  await target.restore(backup.stream());
  return await Promise.all([..."xy"].map((key) => target.store(name).get(key)));
}

/** One partition, led by `a`. `fill` fills disks while a write to `x` of the store `busy` is in flight. */
async function cluster() {
  const { world, disks, join } = withDisks({ partitions: 1 });
  const members = [await join("a"), await join("b"), await join("c")];
  const [a] = members;
  await world.advance(2_000);
  for (const key of "xy") for (const name of ["idle", "busy"]) await a.store(name).set(key, 1);
  assert(a.isLeader(""));
  const fill = async (names) => {
    await world.advance(1_200);
    for (const name of names) disks.get(name).data.failure = "ENOSPC";
    a.store("busy").set("x", 1).catch(() => {});
    await world.advance(4_000);
  };
  return { world, disks, join, members, a, fill };
}

describe("reads with full disks", () => {
  it("continue on every member while the leaders' disks fill up one by one", async () => {
    const { members, join, world, a, fill } = await cluster();
    for (let full = 1; full <= 2; full++) {
      await fill(a.leader("").name);
      for (const one of members) assertEquals(await reads(one.store("busy")), [1, 1, 2]);
    }
    await assertRefused(a.store("busy").set("y", 2), "diskFailed");
    await join("d");
    await world.advance(3_000);
    await a.store("busy").set("y", 2);
  });

  it("continue when all are full, also after a lease has lapsed within an epoch", async () => {
    const { world, members, a, fill } = await cluster();
    await fill("bc");
    await fill("a");
    const before = runtimeOf(a).data.leading(0);
    world.split(["a"], ["b"], ["c"]);
    await world.advance(3_000);
    world.split();
    await world.advance(3_000);
    assertEquals([before.core.isClosed, runtimeOf(a).data.epochOf(0)], [true, before.epoch]);
    for (const one of members) assertEquals(await reads(one.store("busy")), [1, 1, 2]);
  });

  it("fail on a new leader only if they depend on a write of unknown outcome", async () => {
    const { world, members, a, fill } = await cluster();
    await fill("abc");
    world.pause(a.leader("").name, 5_000);
    await world.advance(7_000);
    for (const one of members) assertEquals(await reads(one.store("idle")), [1, 1, 2]);
    const { clock, local } = runtimeOf(a);
    const startMs = clock.now();
    // The reads of `a` wait behind its own write.
    const busy = members[1].store("busy");
    assertEquals(await reads(busy, "y"), [1, 1, "diskFailed"]);
    assert(clock.now() - startMs < 2 * local.leaseMs);
    await assertRefused(busy.get("x"), "diskFailed");
  });

  it(
    "fail within two leases if they depend on an expiry that cannot commit",
    memberOnly("replicas"),
    async () => {
      const { a, fill } = await cluster();
      await a.store("idle").touch("x", { ttlMs: 3_000 });
      await fill("bc");
      await fill("a");
      const { clock, local } = runtimeOf(a);
      const startMs = clock.now();
      assertEquals(await reads(a.store("idle")), ["diskFailed", undefined, "diskFailed"]);
      assertEquals(await a.store("idle").get("y"), 1);
      assert(clock.now() - startMs < 2 * local.leaseMs);
    },
  );
});

describe("a backup with full disks", () => {
  it("has every acknowledged write, also if it is not committed", async () => {
    const { world, disks, members, a } = await cluster();
    await world.advance(1_200);
    for (const name of "abc") disks.get(name).data.failure = "ENOSPC";
    await a.store("busy").set("x", 2, { confirm: "leader" });
    await world.advance(4_000);
    assertEquals(await backedUp(members[1], "busy"), [2, 1]);
  });

  it("needs no commit of a new leader", async () => {
    const { world, a, fill } = await cluster();
    await fill("abc");
    world.pause(a.leader("").name, 5_000);
    await world.advance(7_000);
    assertEquals(await backedUp(a, "busy"), [1, 1]);
  });
});

describe("a restart of all members with full disks", () => {
  /** `meanwhile` runs while they are down. */
  async function restart({ world, disks, join }, meanwhile = () => {}) {
    const space = { isFull: true };
    await world.advance(2_000);
    for (const name of "abc") world.crash(name), limitSpace(disks.get(name), () => space.isFull);
    meanwhile();
    const members = await Promise.all([..."abc"].map((name) => join(name)));
    await world.advance(5_000);
    return { members, space };
  }

  it("keeps reads going, names the disks, and takes writes once there is space", async () => {
    const setup = await cluster();
    const { members, members: [a], space } = await restart(setup);
    for (const one of members) assertEquals(await reads(one.store("idle")), [1, 1, 2]);
    await assertRefused(a.store("idle").set("y", 2), "diskFailed");
    assertEquals(await backedUp(a, "idle"), [1, 1]);
    const named = a.health.reasons.map((reason) =>
      /^the disk of (.) takes no writes/.exec(reason)?.[1]
    );
    assertEquals([a.health.status, named], ["degraded", [..."abc"]]);
    space.isFull = false;
    await setup.world.advance(3_000);
    await a.store("idle").set("y", 2);
    assertEquals(a.health.reasons, []);
  });

  for (const older of "abc") {
    it(`serves no outdated value if the data of ${older} is an older copy`, async () => {
      const setup = await cluster();
      await setup.world.advance(2_000);
      const restore = setup.disks.get(older).data.snapshot();
      await setup.a.store("idle").set("x", 2);
      const { members } = await restart(setup, restore);
      const expected = members[0].leader("").name === older ? "diskFailed" : 2;
      for (const one of members) {
        assertEquals(await one.store("idle").get("x").catch(({ reason }) => reason), expected);
      }
      const backup = backedUp(members[0], "idle");
      if (expected === 2) assertEquals(await backup, [2, 1]);
      else {
        await assertRefused(
          backup,
          "diskFailed",
          'disks of "a", "b", "c" accept no writes: free',
        );
      }
    });
  }
});
