// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { exclusive } from "../../services/jobs/mod.ts";
import { assertRefused, range } from "../_harness.ts";
import { runtimeOf, withDisks } from "./_harness.ts";

const KEYS = range(24).map((i) => `key${i}`);
const write = (member, value) => Promise.all(KEYS.map((key) => member.store("s").set(key, value)));

/** Starts every kind of default read. The set receives each value that one of them returns. */
function startReads(member) {
  const [store, values] = [member.store("s"), new Set()];
  const list = async () => {
    const entries = new Map(await Array.fromAsync(store.list()));
    for (const key of KEYS) values.add(entries.get(key));
  };
  const gets = KEYS.map(async (key) => values.add(await store.get(key)));
  return { values, done: Promise.all([list(), ...gets]).then(() => [...values]) };
}

/**
 * Crashes the members with data right after a write, and takes that write from the data log of "a".
 * Three voters without data keep running, so that a member can boot alone.
 */
async function crashed(names, { lacksReplicas = false, quietMs = 0, ...options } = {}) {
  const setup = withDisks({ minReplicas: 1, replicas: names.length, ...options });
  const { world, disks, join } = setup;
  const [voter] = await Promise.all([..."xyz"].map((name) => join(name, { weight: 0 })));
  await world.advance(5_000);
  for (const name of names) await join(name);
  await world.advance(5_000);
  let shorten = disks.get("a").data.snapshot();
  await write(voter, "valid");
  await world.advance(1_000);
  if (!lacksReplicas) shorten = disks.get("a").data.snapshot();
  await write(voter, "revoked");
  if (quietMs > 0) await world.advance(quietMs);
  for (const name of names) world.crash(name);
  shorten();
  await world.advance(5_000);
  assert(runtimeOf(voter).state.partitions.every(({ inSync }) => inSync.length === names.length));
  return { ...setup, voter };
}

describe("a data log that has lost its end", () => {
  for (const lacksReplicas of [false, true]) {
    for (const order of ["abc", "bac", "bca", "ab", "ba"]) {
      const what = lacksReplicas ? "its replicas" : "a write";
      it(`with ${what} serves no old value in the boot order ${order}`, async () => {
        const { world, join, errors } = await crashed([...order].sort(), { lacksReplicas });
        const reads = [];
        for (const name of order) {
          reads.push(startReads(await join(name)).done);
          await world.advance(6_000);
        }
        assertEquals([await Promise.all(reads), errors], [reads.map(() => ["revoked"]), []]);
      });
    }
  }

  for (const [first, second] of ["ab", "ba"]) {
    it(`keeps committed writes, if "${first}" boots first`, async () => {
      const { world, join } = await crashed("ab", { quietMs: 1_000 });
      const store = (await join(first)).store("s");
      const read = Promise.all(KEYS.map((key) => store.get(key)));
      await world.advance(6_000);
      await join(second);
      assertEquals([...new Set(await read)], ["revoked"]);
    });
  }

  it("loses nothing if its member restarts again before it meets another", async () => {
    const { world, join } = await crashed("ab");
    await join("a");
    await world.advance(3_000);
    world.crash("a");
    const a = await join("a");
    await world.advance(3_000);
    await join("b");
    assertEquals(await startReads(a).done, ["revoked"]);
  });

  it("grants no lock, and health and errors name the members that it waits for", async () => {
    const { world, join, voter } = await crashed("abc");
    const a = await join("a");
    let isGranted = false;
    const granted = exclusive(a, "l", () => isGranted = true);
    await world.advance(8_000);
    assertEquals(
      [a.health.status, isGranted, runtimeOf(a).data.hasUncompared],
      ["critical", false, true],
    );
    for (const { health } of [a, voter]) {
      const reasons = health.reasons.filter((reason) => reason.includes("comparing"));
      assertEquals(reasons.length, 1);
      assertMatch(reasons[0], /^a has restarted, .* 6 partitions .* "b" or "c": start .* remove/);
    }
    await join("b");
    await granted;
    await world.advance(8_000);
    assertEquals([a.health.reasons, runtimeOf(a).data.hasUncompared], [["unreachable: c"], false]);
  });

  it("is served once the other members are removed", async () => {
    const { join, voter } = await crashed("abc");
    const a = await join("a");
    await assertRefused(a.store("s").get(KEYS[0]), "tooFewReplicas", 'Restart or remove "');
    for (const name of "bc") await voter.remove(name, { force: true });
    assertEquals(await startReads(a).done, ["valid"]);
  });

  it("is served once the other members are evicted", async () => {
    const { world, join } = await crashed("abc", { evictAfterMs: 20_000 });
    const reads = startReads(await join("a"));
    await world.advance(10_000);
    assertEquals(reads.values.size, 0);
    assertEquals(await reads.done, ["valid"]);
  });

  it("is served at once if it has the only replica", async () => {
    const { join } = await crashed("a");
    const a = await join("a");
    assertEquals([runtimeOf(a).data.hasUncompared, await startReads(a).done], [false, ["valid"]]);
  });
});

describe("a replica that this process has made", () => {
  it("needs no comparison, so a first write does not wait for an eviction", async () => {
    const { world, join } = withDisks({ minReplicas: 1, replicas: 2 });
    const [a] = [await join("a"), await join("b"), await join("c")];
    await world.advance(5_000);
    world.crash("c");
    await write(a, "first");
    assertEquals([runtimeOf(a).data.hasUncompared, a.members.length], [false, 3]);
  });
});
