/**
 * The engine's side of stores. It is apart from `endpoint.ts`, so that handles and clients do not load it.
 *
 * @module
 */
import type { Returned } from "../../coordination/engine.ts";
import { storeNamespace } from "../core/keys.ts";
import { ABSENT, AWAIT_COMMIT, operation, type Value } from "../core/operation.ts";
import { isCache } from "../outages.ts";
import type { DeclaredPolicy } from "./declarations.ts";
import type { StoreContext } from "./member.ts";
import { NO_SETTINGS, type ReadResult, type ReadSettings, StoreOperations } from "./operations.ts";
import { storePoliciesOf } from "./policy.ts";
import { localEntries } from "./scans.ts";

/** Serves the calls that the application makes on its stores. */
export class StoreEndpoint extends StoreOperations {
  readonly #context: StoreContext;
  /** Spares consecutive reads of one store a new string. */
  #lastStore = "";
  #lastNamespace = "";

  constructor(context: StoreContext) {
    super(context);
    this.#context = context;
  }

  read(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings = NO_SETTINGS,
  ): Returned<ReadResult> {
    const { clock, requests } = this.#context;
    const nowMs = clock.now();
    const value = this.readLocally(store, partition, key, settings, nowMs);
    if (value === undefined) return this.#readInOrder(store, partition, key, settings, nowMs);
    return requests.pacer.admit(nowMs)?.then(() => value) ?? value;
  }

  /** Serves and counts a read, if a local replica can at once. */
  readLocally(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings,
    nowMs: number,
  ): Value | undefined {
    const { requests, data, state } = this.#context;
    if (
      settings.from === "leader" || state.restore !== undefined ||
      requests.hasPendingWrites(partition, key)
    ) return undefined;
    let value = this.#readReplica(store, partition, key, settings, nowMs);
    if (value === undefined) return undefined;
    if (settings.from === "nearest" && value.expiresAtMs < Infinity) {
      const { expiryMs } = data.expiryClock.now(false);
      if (expiryMs === -Infinity) return undefined;
      if (value.expiresAtMs <= expiryMs) value = ABSENT;
    }
    const counters = data.stats.of(store);
    counters.reads.count++;
    counters.localReads++;
    if (value.text !== null) counters.hits++;
    return value;
  }

  entries(
    namespace: string,
    isLed: boolean,
    { signal }: ReadSettings,
  ): ReturnType<typeof localEntries> {
    return localEntries(this.#context, namespace, isLed, signal);
  }

  declare(name: string, policy: DeclaredPolicy): void {
    storePoliciesOf(this.#context).declare(name, policy);
  }

  forget(name: string): void {
    storePoliciesOf(this.#context).all.delete(name);
  }

  /** Whether a store evicts. `undefined`: a client's member is of release 0.9.0, which does not tell. */
  evicts(name: string): Promise<boolean | undefined> {
    return Promise.resolve(isCache(this.#context, name));
  }

  /** Reads after this member's writes of the key: locally if that is possible by then, or from the leader. */
  #readInOrder(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings,
    nowMs: number,
  ): Promise<Value> {
    const { requests, data, clock, local } = this.#context;
    const { from, signal, awaitsPendingWrites } = settings;
    const counters = data.stats.of(store);
    const stats = this.count(counters.reads);
    const isLed = data.assignments.leaderOf(partition)?.id === local.member;
    let mayHaveExpired = false;
    const readLocally = from === "leader" ? undefined : () => {
      const value = this.#readReplica(store, partition, key, settings, clock.now());
      if (value !== undefined && !isLed) counters.localReads++;
      mayHaveExpired = from === "nearest" && value !== undefined && value.expiresAtMs < Infinity;
      return value;
    };
    const get = operation("get", key, null, awaitsPendingWrites ? AWAIT_COMMIT : 0);
    let result = requests.run(
      partition,
      get,
      { signal, stats, isOrdered: true, readLocally },
      (served) => {
        if ((served as Value).text !== null && !mayHaveExpired) counters.hits++;
        return served as Value;
      },
    );
    if (from === "nearest") {
      result = result.then(async (value) => {
        if (!mayHaveExpired) return value;
        if (value.expiresAtMs <= await data.expiryClock.checkedWallMs()) return ABSENT;
        counters.hits++;
        return value;
      });
    }
    if (isLed) counters.localReads++;
    const turn = isLed ? requests.pacer.admit(nowMs) : undefined;
    return turn === undefined ? result : result.finally(() => turn);
  }

  /** For `nearest`, the value may have expired. */
  #readReplica(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings,
    nowMs: number,
  ): Value | undefined {
    const { requests, data } = this.#context;
    const isNearest = settings.from === "nearest";
    const value = isNearest
      ? requests.ownWrites.readable(partition)?.entries.get(key)
      : data.localReads.get(partition, key, nowMs);
    if (value === undefined) return undefined;
    if (value === ABSENT) return settings.awaitsPendingWrites ? undefined : value;
    if (store !== this.#lastStore) this.#lastNamespace = storeNamespace(this.#lastStore = store);
    if (data.replicas.usage.isEvictable(this.#lastNamespace)) data.evictor.noteRead(partition, key);
    return value;
  }
}
