/** A member with a store, which calls itself. */
import { once } from "node:events";
import { createReadStream, createWriteStream } from "node:fs";
import process from "node:process";
import { Readable, Writable } from "node:stream";
import { setInterval } from "node:timers";
import { setTimeout } from "node:timers/promises";
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import { cluster, member } from "../../tests/support/store_member.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { ENTRY_OVERHEAD_BYTES } from "../../cluster/store/table/table.ts";
import { collectionCalls } from "./collection_calls.ts";
import { type Done, flatOut, randomText, steadily, VALUE } from "./load.ts";

const engine = () => engineInternalsOf(cluster, "measure").running("measure");
let stop: () => Promise<Done>;
let stall: { sinceMs: number; longestMs: number } | undefined;

const entryCount = () =>
  engine().persistence.replicas.all.values().reduce(
    (sum, { replica }) => sum + replica.entries.size,
    0,
  );

/** Runs `count` steps, a hundred at a time. */
async function inParallel(count: number, step: (index: number) => Promise<unknown> | undefined) {
  let next = 0;
  await Promise.all(Array.from({ length: 100 }, async () => {
    while (next < count) await step(next++);
  }));
}

export const functions = {
  ...member,
  ...collectionCalls,
  write(callers: number, ms: number) {
    const store = cluster.store("load");
    return flatOut(callers, ms, (key) => store.set(key, VALUE));
  },
  read(callers: number, ms: number) {
    const store = cluster.store("load");
    return flatOut(callers, ms, (key) => store.get(key, { from: "nearest" }));
  },
  writeSteadily(perSecond: number) {
    const store = cluster.store("load");
    stop = steadily(perSecond, (key) => store.set(key, VALUE));
  },
  stop: () => stop(),
  /** Writes the entries that this member leads, out of a total count. */
  async fill(count: number, bytes: number) {
    const store = cluster.store("ballast");
    await inParallel(count, async (index) => {
      const key = String(index);
      if (cluster.leader(key)?.self) await store.set(key, key.padEnd(bytes, "x"));
    });
  },
  /** Writes this member's third of the entries of 100 bytes. */
  async fillSmall(count: number, expiresAtMs: number = Infinity) {
    const store = cluster.store("small");
    const first = cluster.members.findIndex(({ self }) => self);
    await inParallel(
      Math.ceil((count - first) / 3),
      (index) => store.set(`key:${3 * index + first}`, VALUE, { ttlMs: expiresAtMs - Date.now() }),
    );
  },
  /** Writes this member's third of the entries. */
  async fillRandom(count: number, bytes: number) {
    const store = cluster.store("random");
    const first = cluster.members.findIndex(({ self }) => self);
    await inParallel(
      Math.ceil((count - first) / 3),
      (index) => store.set(`key:${3 * index + first}`, randomText(bytes)),
    );
  },
  backUp: (file: string) => cluster.backup().pipeTo(Writable.toWeb(createWriteStream(file))),
  restore: (file: string) =>
    cluster.restore(Readable.toWeb(createReadStream(file)) as ReadableStream<Uint8Array>),
  async count(name: string) {
    let count = 0;
    for await (const _ of cluster.store(name).list()) count++;
    return count;
  },
  increment(callers: number, ms: number) {
    const store = cluster.store<number>("load");
    return flatOut(callers, ms, () => store.increment("counter"));
  },
  update(callers: number, ms: number) {
    const store = cluster.store<number>("load");
    return flatOut(callers, ms, () => store.update("counter", (count = 0) => count + 1));
  },
  async hitRates(from: "leader" | "nearest") {
    const [keys, capacity, reads] = [50_000, 5_000, 200_000];
    const keyOf = (rank: number) => String(rank).padStart(5);
    const maxBytes = capacity * (ENTRY_OVERHEAD_BYTES + keyOf(1).length + VALUE.length + 2);
    const store = cluster.store(from, { evict: "lru", maxBytes });
    const exact = new Set<string>();
    let [hits, exactHits] = [0, 0];
    await inParallel(reads, async () => {
      const key = keyOf(Math.floor(keys ** Math.random()));
      if (exact.delete(key)) exactHits++;
      if (exact.add(key).size > capacity) exact.delete(exact.values().next().value!);
      if (await store.get(key, { from }) === undefined) await store.set(key, VALUE);
      else hits++;
    });
    return { "hits, %": 100 * hits / reads, "exact LRU, %": 100 * exactHits / reads };
  },
  /** From the first planned move until `count` members have their shares. */
  async timeRebalance(count: number) {
    const before = cluster.partitions;
    await once(cluster, "rebalanceStart");
    const sinceMs = performance.now();
    await member.settled(count, 600_000);
    const moves =
      cluster.partitions.flatMap(({ replicas }, i) =>
        replicas.filter(({ name }) => !before[i]!.replicas.some((old) => old.name === name))
      ).length;
    return { moves, seconds: (performance.now() - sinceMs) / 1_000 };
  },
  /** The longest gap between the ticks of a 1 ms timer, since the last call. */
  longestStallMs() {
    const longestMs = stall?.longestMs ?? 0;
    if (stall === undefined) {
      setInterval(() => {
        const nowMs = performance.now();
        stall = { sinceMs: nowMs, longestMs: Math.max(stall!.longestMs, nowMs - stall!.sinceMs) };
      }, 1);
    }
    stall = { sinceMs: performance.now(), longestMs: 0 };
    return longestMs;
  },
  async emptied(untilMs: number) {
    for (; entryCount() > 0; await setTimeout(50)) {
      if (Date.now() > untilMs) throw new Error(`${entryCount()} entries have not expired`);
    }
  },
  entryCount,
  residentBytes: () => process.memoryUsage().rss,
  cpuMs: () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000,
  heldBytes: () => engine().persistence.replicas.bytes,
  isController: () => engine().strategy.controller?.self === true,
};

serveCalls(functions);
