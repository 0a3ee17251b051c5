// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import { describe, it } from "node:test";
import { Entries } from "../../../store/core/replica/entries.ts";
import { TOMBSTONES } from "../../../store/core/keys.ts";
import { LoadedStorage } from "../owner/loaded_storage.ts";
import { range, TestCluster } from "./_harness.ts";

const board = ({ storage, destroy }) => ({
  fill: (count) => range(count).forEach((i) => storage.set(`${i}`, i)),
  reset() {
    storage.set("before", 0);
    destroy();
    storage.set("7", "after");
  },
  set: (name, value) => storage.set(name, value),
  size: () => storage.size,
  read: (options = {}) => storage.entries(options).toArray(),
});

const entriesOn = ({ runtime, cluster }) =>
  runtime.data.replicas.get(cluster.partition("k")).replica.entries;

/** Returns the most work that `method` did for one receiver before the member's next turn. */
async function mostPerTurn({ runtime }, { prototype }, method, weigh, act) {
  const original = prototype[method], counts = new Map();
  let most = 0;
  prototype[method] = function (...args) {
    if (counts.size === 0) runtime.defer(() => counts.clear());
    counts.set(this, (counts.get(this) ?? 0) + weigh(...args));
    most = Math.max(most, counts.get(this));
    return original.apply(this, args);
  };
  try {
    await act();
  } finally {
    prototype[method] = original;
  }
  return most;
}

describe("objects with many entries", () => {
  it("are loaded and deleted over many turns, on every replica, and leave nothing behind", async () => {
    const env = await new TestCluster(board).start();
    await env.k.fill(20_000);
    await env.move(env.third);
    const loaded = await mostPerTurn(
      env.third,
      LoadedStorage,
      "add",
      (page) => page.length,
      () => env.k.size().then((size) => assertEquals(size, 20_000)),
    );
    assertEquals(await env.k.read({ startAfter: "9997" }), [["9998", 9_998], ["9999", 9_999]]);
    const deleted = await mostPerTurn(env.third, Entries, "apply", () => 1, async () => {
      await env.k.reset();
      await env.advance(2_000);
    });
    assert(loaded > 0 && deleted > 0);
    assertLessOrEqual(Math.max(loaded, deleted), 8_192);
    assertEquals(env.members.map((member) => entriesOn(member).size), [1, 1, 1]);
  });

  it("stay cleared after a failover and in a backup, while their entries are not deleted yet", async () => {
    const env = await new TestCluster(board).start();
    await env.k.fill(5_000);
    await env.k.reset();
    await env.k.set("8", "later");
    const expected = [["7", "after"], ["8", "later"]];
    const backup = await Array.fromAsync(env.gateway.cluster.backup());
    assert(entriesOn(env.owner).groups.has(TOMBSTONES));
    env.world.crash(env.owner.name);
    await env.during(
      env.gateway.runtime.until(
        () => ![undefined, env.owner.name].includes(env.gateway.cluster.leader("k")?.name),
        "test",
      ),
    );
    assertEquals(await env.k.read(), expected);
    await env.advance(3_000);
    assertEquals(entriesOn(env.gateway).size, 2);

    const target = await new TestCluster(board).start(1);
    await target.gateway.cluster.restore(new Blob(backup).stream());
    assertEquals([await target.k.read(), entriesOn(target.gateway).size], [expected, 2]);
  });
});
