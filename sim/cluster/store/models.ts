/**
 * Models of the atomic operations, listing and expiry. Each performs a client's calls and checks their
 * results, under faults and concurrent clients.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { isDeepStrictEqual } from "node:util";
import type { ClusterClient } from "../../../cluster/client/client.ts";
import { type Cluster, UNCHANGED, withTtl } from "../../../cluster/mod.ts";
import type { Prng } from "../../../kit/pure/prng.ts";

/** The `maxBytes` of the cache and of the limited store. */
export const LIMIT_BYTES = 1_000;
const YEAR_MS = 365 * 86_400_000;

/** One turn of a client. */
export interface Turn {
  readonly cluster: Cluster;
  readonly random: Prng;
  /** Unique per turn. */
  readonly serial: number;
  expect(holds: boolean, violation: string): void;
  sleep(ms: number): Promise<void>;
  /** Crashes the client's member, at most once a run. */
  crash(): void;
}

/** Creates a model. `keyOf` makes keys of one partition that begin with `prefix`, which no other model uses. */
export type Model = (
  keyOf: (name: number) => string,
  prefix: string,
) => (turn: Turn) => Promise<void>;

const increments: Model = (keyOf) => {
  const results = new Set<number>();
  let started = 0;
  return async ({ cluster, expect, random, serial }) => {
    const [store, before] = [cluster.store("counts"), Math.max(0, ...results)];
    const options = random() < 0.3 ? { id: `${serial}` } : {};
    started++;
    const { value } = await store.increment(keyOf(0), 1, options);
    expect(
      value > before && value <= started && !results.has(value),
      `increment ${started} returned ${value} after ${before}`,
    );
    results.add(value);
    expect(
      Number(await store.get(keyOf(0), { from: "nearest" })) >= value,
      "nearest misses the member's own write",
    );
    if ("id" in options) {
      expect(
        (await store.increment(keyOf(0), 1, options)).value === value,
        "a retry returned a different result",
      );
    }
  };
};

/** `add` and `take` pass tokens through one key. */
const tokens: Model = (keyOf) => {
  const absent = new Set<unknown>();
  let [added, mayBeTaken] = [0, 0];
  return async ({ cluster, expect, random, serial }) => {
    const store = cluster.store<Map<string, bigint>>("tokens");
    if (random() < 0.5) {
      if (await store.add(keyOf(0), new Map([["id", BigInt(serial)]]))) added++;
      else absent.add(BigInt(serial));
    } else {
      mayBeTaken++;
      const token = (await store.take(keyOf(0)))?.get("id");
      if (token === undefined) mayBeTaken--;
      else {
        expect(
          typeof token === "bigint" && !absent.has(token),
          `token ${token} was taken twice, refused or changed`,
        );
      }
      absent.add(token);
    }
    expect(added <= mayBeTaken + 1, "add replaced a token");
  };
};

/** An entry that was reported absent stays absent, whatever the next leader's clock says. */
const expiry: Model = (keyOf) => {
  const expired: string[] = [];
  return async ({ cluster, expect, random, serial, sleep }) => {
    const [store, key] = [cluster.store("codes"), keyOf(serial)];
    await store.set(key, 1, { ttlMs: 100 });
    if (random() < 0.3 && await store.touch(key, { ttlMs: Infinity })) {
      await sleep(110);
      return expect(
        await store.take(key) === 1,
        "an entry expired after touch had removed its TTL",
      );
    }
    await sleep(110);
    if (await store.get(key) === undefined) expired.push(key);
    await sleep(20);
    for (const key of expired.slice(-2)) {
      expect(await store.get(key) === undefined, "an expired entry reappeared");
    }
  };
};

/** An update replaces the value and the TTL together or not at all, so exactly the odd counts expire. */
const renewals: Model = (keyOf) => async ({ cluster, expect, random }) => {
  const [store, key] = [cluster.store<number>("renewed"), keyOf(0)];
  const seen = await store.get(key) ?? 0;
  const next = withTtl(seen + 1, seen % 2 === 0 ? YEAR_MS : Infinity);
  const mayDecline = random() < 0.5;
  const count = await store.update(
    key,
    (old = 0) => old === seen ? next : mayDecline ? UNCHANGED : old,
  );
  const entry = await store.entry(key);
  expect(count! > seen && Number(entry?.value) >= count!, "an update with a TTL was lost");
  expect(
    (entry?.expiresAt !== undefined) === (Number(entry?.value) % 2 === 1),
    "a value has another's TTL",
  );
};

const listing: Model = (keyOf, prefix) => {
  const written: string[] = [];
  return async ({ cluster, crash, expect, random, serial }) => {
    const [store, key] = [cluster.store("listed"), keyOf(serial)];
    // A turn without a write can reach a new leader before its first commit.
    if (random() < 0.5) {
      await store.set(key, 1);
      if (random() < 0.3) {
        expect(await store.clear({ prefix: key }) === 1, "clear missed or miscounted a key");
      } else {
        written.push(key);
        if (cluster.isLeader(key)) crash(); // the followers do not know of the commit yet
      }
    }
    const expected = [...written];
    const keys = await Array.fromAsync(store.list({ prefix }), ([key]) => key);
    expect(
      new Set(keys).size === keys.length && expected.every((key) => keys.includes(key)),
      "list missed or repeated a key",
    );
    expect(keys.includes(key) === written.includes(key), "list yields a cleared key");
  };
};

const computing: Model = (keyOf) => {
  const values = new Map<string, number>();
  return async ({ cluster, expect, serial, sleep }) => {
    const key = keyOf(values.size >> 1);
    const value = await cluster.store<number>("computed").getOrSet(
      key,
      () => sleep(400).then(() => serial),
    );
    expect(value === (values.get(key) ?? value), "getOrSet returned two values");
    values.set(values.has(key) ? `${key} again` : key, value);
  };
};

/** No caller gets a value that was computed before an invalidation that it has seen acknowledged. */
const invalidation: Model = (keyOf) => {
  let [source, invalidated] = [0, 0];
  return async ({ cluster, expect, random, sleep }) => {
    const [store, key] = [cluster.store<number>("invalidated"), keyOf(0)];
    const load = async () => {
      const minimum = invalidated;
      const value = await store.getOrSet(key, async () => {
        const read = source;
        await sleep(600 * random());
        return read;
      });
      expect(value >= minimum, "getOrSet returned an invalidated value");
    };
    const invalidate = async () => {
      await sleep(300 * random());
      const version = ++source;
      await (random() < 0.7 ? store.delete(key) : store.clear({ prefix: key }));
      invalidated = Math.max(invalidated, version);
    };
    await Promise.all([load(), invalidate()]);
  };
};

type AnyTurn = Pick<Turn, "expect" | "random" | "sleep"> & {
  readonly cluster: Pick<ClusterClient, "store">;
};

/** Each write of an unawaited series adds its own bit, so every result shows which writes preceded it. */
export async function checkCallOrder(key: string, turn: AnyTurn): Promise<void> {
  const { cluster, expect, random, sleep } = turn;
  const store = cluster.store<number>("ordered");
  const calls: { readonly bit: number; readonly seen: Promise<number | undefined> }[] = [];
  const mayRead = random() < 0.5;
  for (let at = 0; at < 24; at++) {
    const bit = mayRead && at % 2 === 1 ? 0 : 1 << at;
    const options = random() < 0.1 ? { id: `${at}` } : {};
    const result = bit === 0
      ? store.get(key, random() < 0.5 ? {} : { from: random() < 0.5 ? "nearest" : "leader" })
      : random() < 0.05
      ? store.update(key, (sum = 0) => sum + bit, options)
      : store.increment(key, bit, options).then(({ value }) => value);
    calls.push({ bit, seen: result.then((sum = 0) => sum, () => undefined) });
    if (!mayRead) await sleep(40 * random());
  }
  let [called, acknowledged] = [0, 0];
  for (const { bit, seen } of calls) {
    const sum = await seen;
    called |= bit;
    if (sum === undefined) continue;
    acknowledged |= bit;
    expect((sum & ~called) === 0, "a call saw a later write of its caller");
    expect((sum & acknowledged) === acknowledged, "a call missed an earlier write of its caller");
  }
}

const callOrder: Model = (keyOf) => (turn) => checkCallOrder(keyOf(turn.serial), turn);

/** A cache may lose an entry. A full store refuses it, and keeps the others. */
const limits: Model = (keyOf) => {
  const kept: string[] = [];
  return async ({ cluster, expect, serial }) => {
    const [key, store] = [keyOf(serial), cluster.store("limited", { maxBytes: LIMIT_BYTES })];
    await cluster.store("cache", { evict: "lru", maxBytes: LIMIT_BYTES }).set(key, serial);
    expect(
      (await cluster.store("cache").get(key) ?? serial) === serial,
      "the cache has a wrong value",
    );
    const error = await store.set(key, 1).catch((error) => error);
    if (error === undefined) kept.push(key);
    else if (error.outcome === "not-done") {
      expect(await store.get(key) === undefined, "a refused write is stored");
    }
    if (kept.length > 0) {
      expect(
        await store.get(kept[serial % kept.length]!) === 1,
        "a store without eviction lost an entry",
      );
    }
  };
};

const valueOf = (serial: number) => ({
  date: new Date(serial),
  map: new Map([[BigInt(serial), new Set([`${serial}`])]]),
  bytes: Uint8Array.of(serial),
  buffer: Buffer.from(`${serial}`),
  resemblesTag: { $bytes: serial },
});

/** Every type survives replication, transfers and restarts, and `entries()` shows the member's own write. */
const values: Model = (keyOf) => {
  const written: number[] = [];
  return async ({ cluster, expect, random, serial }) => {
    const [store, key] = [cluster.store("typed"), keyOf(serial)];
    await store.set(key, valueOf(serial));
    written.push(serial);
    const { version } = cluster;
    const isReplica = cluster.isReplica(key);
    const local = await Array.fromAsync(store.entries(), ([key]) => key);
    if (isReplica && version === cluster.version) {
      expect(local.includes(key), "entries() misses the member's own write");
    }
    const earlier = written[Math.floor(random() * written.length)]!;
    expect(
      isDeepStrictEqual(await store.get(keyOf(earlier)), valueOf(earlier)),
      "a value came back changed",
    );
  };
};

export const MODELS: readonly Model[] = [
  increments,
  tokens,
  expiry,
  renewals,
  listing,
  computing,
  invalidation,
  callOrder,
  limits,
  values,
];
