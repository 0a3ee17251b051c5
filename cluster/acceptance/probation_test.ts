// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { gossip } from "../coordination/embedded.ts";
import { Cluster } from "../cluster.ts";
import { Machines } from "./_harness.ts";

const KEYS = Array.from({ length: 100 }, (_, i) => `key ${i}`);
const heldOf = async ({ cluster }) =>
  (await (await cluster.api().request("/plan")).json()).held ?? [];

/** Six members start beside three that are established. */
async function deployed(options = {}, probationMs = 15_000) {
  const machines = await Machines.with("abc", { probationMs: 1_000, ...options });
  const a = machines.of("a"), store = a.cluster.store("kept");
  const all = (call) => machines.time.during(Promise.all(KEYS.map(call)));
  await all((key) => store.set(key, 1));
  for (const name of "defghi") {
    machines.start(name, { probationMs, maxDataBytes: undefined });
  }
  await machines.advance(6_000);
  assert((await heldOf(a)).length > 0);
  return { machines, a, store, all };
}

describe("probationMs", () => {
  it("lets the old members outlive a release that crashes", async () => {
    const { machines, store, all } = await deployed();
    machines.kill("defghi");
    const crashedMs = machines.time.nowMs;
    assertEquals(await all(async (key) => (await store.increment(key)).value), KEYS.map(() => 2));
    assert(machines.time.nowMs - crashedMs < 15_000);
  });

  for (const cutMs of [4_000, 12_000]) {
    it(`does so if a new leader has not reached the last old replica for ${cutMs} ms`, async () => {
      const { machines, a, store } = await deployed({}, 600_000);
      const oldOf = ({ replicas }) => replicas.filter(({ name }) => name <= "c");
      const record = a.cluster.partitions.find((one) =>
        one.leader.name > "c" && oldOf(one).length === 1 &&
        oldOf(one)[0].name !== a.strategy.controller.name
      );
      const key = KEYS.find((key) => a.cluster.partition(key) === record.id);
      const ends = [record.leader.addr, oldOf(record)[0].addr];
      machines.network.reaches = (from, to) =>
        from === to || !(ends.includes(from) && ends.includes(to));
      machines.network.changed();
      let acknowledged = 1;
      store.increment(key).then(({ value }) => acknowledged = value);
      await machines.advance(cutMs);
      if (cutMs > 10_000) assertEquals(acknowledged, 2);
      machines.kill("defghi");
      await machines.within(15_000, () => acknowledged === 2);
      assertEquals(await machines.time.during(store.get(key)), 2);
    });
  }

  it("shows what is held in a healthy cluster, and drops it when the time has passed", async () => {
    const { machines, a } = await deployed();
    for (const { cluster } of machines.all) {
      const { status, ready, reasons } = cluster.health;
      assertEquals([status, ready, reasons], ["healthy", true, []]);
    }
    const [{ member, partition }] = await heldOf(a);
    assertEquals(a.cluster.partitions[partition].replicas.length, 4);
    const page = await machines.time.during(
      a.cluster.api().request("/", { headers: { accept: "text/html" } }),
    );
    assertStringIncludes(await page.text(), `${member} holds an extra replica of partition`);
    await machines.advance(8_000);
    assert((await heldOf(a)).length > 0);
    await machines.advance(3_000);
    assert(a.cluster.partitions.every(({ replicas }) => replicas.length === 3));
    assertEquals(a.log, []);
  });

  it("gives way to a full memory budget", async () => {
    const { machines, a, store, all } = await deployed({ maxDataBytes: 65_536 });
    await all((key) => store.set(key, "x".repeat(5_000)).catch(() => {}));
    await machines.advance(2_000);
    assertEquals(await heldOf(a), []);
  });

  it("is ten minutes, and is checked", () => {
    const create = (options) => new Cluster({ advertiseAddr: "127.0.0.1:1", ...options });
    assertEquals(create({}).config.probationMs, 600_000);
    for (const options of [{ probationMs: -1 }, { probationMs: 5, coordination: gossip() }]) {
      assertThrows(() => create(options), Error, "probationMs");
    }
  });
});
