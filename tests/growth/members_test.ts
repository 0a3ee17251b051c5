// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { it } from "node:test";
import { inMemory } from "../../cluster/coordination/memory/memory.ts";
import { MemoryStorage, RaftStrategy } from "../../cluster/coordination/raft/mod.ts";
import { Cluster } from "../../cluster/mod.ts";
import { elect, exclusive } from "../../cluster/services/jobs/mod.ts";
import { channel, queue } from "../../cluster/services/messaging.ts";
import { objects } from "../../cluster/services/objects/mod.ts";
import { range } from "../../cluster/store/_harness.ts";
import { RETENTION_MS } from "../../cluster/store/core/replica/deduplication.ts";
import { needs } from "../_needs.ts";
import { growthOf, heapCensus } from "./_harness_heap.ts";

const SURVIVORS = 4;
const REPLACED = 10;
/** Records in bounded histories: the status page's events, departures, and deduplication. */
const MAX_RECORDS = 35;

it(
  "a replaced member leaves only a few records in the others",
  needs("env", "read", "sys"),
  async () => {
    // Raft's log is longest before a snapshot, which by default follows about 15 replacements.
    const load = () => (options) =>
      new RaftStrategy({
        ...options,
        leaseMs: 2_500,
        snapshotEntries: 16,
        stores: new MemoryStorage(),
      });
    const world = inMemory("memory", { durable: false, load });
    let lastName = 0;

    async function join() {
      const options = { coordination: world, partitions: 5, probationMs: 0, logger: false };
      const member = await Cluster.join({ name: `pod-${++lastName}`, ...options });
      const rooms = objects(member, "room", () => ({ enter() {} }));
      queue(member, "mail").work(() => {});
      elect(member, "leader", () => {});
      await channel(member, "news").subscribe(() => {});
      const use = (key) => [
        member.store("sessions").set(key, 0),
        queue(member, "mail").add(0),
        channel(member, "news").publish(0),
        exclusive(member, key, () => {}),
        rooms.get(key).enter(),
      ];
      return { member, use: () => Promise.all(["a", "b", "c"].flatMap(use)) };
    }

    async function replace(count) {
      for (const index of range(count)) {
        const pod = await join();
        await pod.member.rebalance();
        for (const { use } of [pod, ...survivors]) await use();
        if (index % 2 === 0) await pod.member.leave();
        else {
          world.crash(pod.member.self.name);
          await world.advance(10_000);
          await survivors[0].member.remove(pod.member.self.name);
        }
      }
      await world.advance(RETENTION_MS + 30_000);
    }

    const survivors = [];
    for (const _ of range(SURVIVORS)) survivors.push(await join());
    await replace(3);
    const before = await heapCensus();
    await replace(REPLACED);
    const { kinds } = growthOf(before, await heapCensus());
    for (const { member } of survivors) await member.close();
    const isRecord = ([kind]) => kind === "object Object" || kind === "object Array";
    assertEquals(kinds.filter((kind) => !isRecord(kind) && kind[1] >= REPLACED * SURVIVORS), []);
    const records = kinds.filter(isRecord).reduce((sum, [, count]) => sum + count, 0);
    assert(records <= MAX_RECORDS * REPLACED * SURVIVORS, `${records} objects and arrays`);
  },
);
