// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { PersistentStorage } from "../../../sim/cluster/persistent_storage.ts";
import { range } from "../_harness.ts";
import { runtimeOf, withDisks } from "./_harness.ts";

/** Syncs of the data and of the Raft log wait for the promises in `gates`. */
function gated(gates) {
  const disk = new PersistentStorage();
  const [opener, fresh] = [disk.data.opener.bind(disk.data), disk.fresh.bind(disk)];
  disk.data.opener = (random) => (clock) => {
    const files = opener(random)(clock);
    const open = async (...args) => {
      const file = await files.open(...args);
      return { ...file, sync: async () => (await gates.data, file.sync()) };
    };
    return { ...files, open };
  };
  disk.fresh = async (identity) => {
    const stores = await fresh(identity);
    const persist = stores.log.persist.bind(stores.log);
    stores.log.persist = async (effect) => (await gates.raft, persist(effect));
    return stores;
  };
  return disk;
}

async function started(victim, names = "abc") {
  const { world, disks, join, errors } = withDisks();
  const [gates, members] = [{}, {}];
  disks.set(victim, gated(gates));
  for (const name of names) members[name] = await join(name);
  await world.advance(5_000);
  const store = members[names.at(-1)].store("s");
  const write = (value) => Promise.all(range(30).map((i) => store.set(`${i}`, value)));
  await write(0);
  const hang = (logs) => {
    const { promise, resolve } = Promise.withResolvers();
    for (const log of logs) gates[log] = promise;
    return resolve;
  };
  return { world, members, errors, store, write, hang };
}

describe("a member whose disk hangs", () => {
  for (const victim of "ab") {
    for (const logs of [["data"], ["data", "raft"]]) {
      const role = victim === "a" ? "the controller" : "a follower";
      it(`hands off and later returns, as ${role} with hung logs of ${logs}`, async () => {
        const { world, members, errors, write, hang } = await started(victim);
        const leads = () => members.c.partitions.some(({ leader }) => leader?.name === victim);
        assert(runtimeOf(members.a).strategy.controller.self && leads());
        const resume = hang(logs);
        await write(1);
        assertEquals([leads(), members.c.health.status], [false, "degraded"]);
        assertMatch(members[victim].health.reasons.join(), /disk/);
        assertMatch(errors.join(), /the disk does not respond/);
        resume();
        await world.advance(15_000);
        for (const member of Object.values(members)) {
          const entries = await Array.fromAsync(member.store("s").entries());
          assertEquals(entries.map(([, value]) => value), range(30).fill(1));
          assertEquals(member.health.reasons, []);
        }
        assert(leads());
      });
    }
  }

  it("raises no alarm for slow syncs, or for a pause of its process", async () => {
    const { world, errors, write, hang } = await started("b");
    for (const pauseMs of [0, 0, 0, 8_000]) {
      const resume = hang(["data", "raft"]);
      const written = write(1);
      await world.advance(1_000);
      if (pauseMs > 0) world.pause("b", pauseMs);
      await world.advance(pauseMs + 1_500);
      resume();
      await written;
    }
    assertEquals(errors, []);
  });

  it("serves reads if it is alone, and says what is wrong", async () => {
    const { world, members, store, hang } = await started("a", "a");
    const resume = hang(["data", "raft"]);
    const written = store.set("new", 1);
    await world.advance(15_000);
    assertEquals([await store.get("0"), members.a.health.status], [0, "degraded"]);
    assertMatch(members.a.health.reasons.join(), /the disk of a/);
    resume();
    await written;
  });
});
