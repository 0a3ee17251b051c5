import { abortable } from "@std/async";
import type { UnorderedOptions } from "../../member/client_service.ts";
import { MAX_LENGTH, pack, READERS, unpack } from "../../member/relay/protocol.ts";
import type { ClientPage, StoreMethod } from "../../member/compat/client_requests.ts";
import { encodeStored, storeRule } from "../../store/values.ts";
import { contentOf, type UpdateInstruction } from "../../store/update_results.ts";
import { NO_STATE } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { upgradePending } from "../../coordination/protocol.ts";
import { assertKnown } from "../../../kit/pure/options.ts";
import {
  AWAIT_PENDING_WRITES,
  checkedTtlMs,
  checkKey,
  invalid,
  type StorePolicyOptions,
} from "../../store/caller/arguments.ts";
import type { ScanPosition } from "../../store/core/operation.ts";
import type { PrefixOptions, ReadOptions, WriteOptions } from "../../store/types.ts";
import type { Repeat } from "../../member/relay/requests.ts";
import type { Session } from "../../client/data/session.ts";
import type { ClientStore, ClientStoreOptions } from "../../client/data/types.ts";

const ACTION = "use a store";
const CONCURRENT_PARTITIONS = 16;

/** The last `update` of each key, by session. Calls of one client take turns, and do not conflict. */
const lastUpdates = new WeakMap<Session, Map<string, Promise<unknown>>>();

function checkOptions(options: object, known: readonly string[]): void {
  if (typeof options !== "object" || options === null) {
    invalid("options must be an object", options);
  }
  assertKnown(ACTION, options, known);
}

/** What an adapter's store adds to each write. */
export interface WriteDefaults {
  readonly policy?: StorePolicyOptions | undefined;
  /** For writes without an `id`. */
  readonly repeat?: Repeat;
}

/** A store whose calls a member executes. They keep no order across a change of member. */
export function clientStore<V>(
  session: Session,
  store: string,
  defaults: ClientStoreOptions = {},
  { policy, repeat }: WriteDefaults = {},
): ClientStore<V> {
  const defaultTtlMs = checkedTtlMs(defaults.ttlMs ?? Infinity);
  const updates = lastUpdates.get(session) ?? new Map<string, Promise<unknown>>();
  lastUpdates.set(session, updates);

  /** Like {@link pack} for a store's value, which may contain class instances. */
  function packStored(value: unknown): string {
    return value === undefined ? "" : encodeStored(value, READERS, MAX_LENGTH, storeRule(store));
  }

  /** Splits the options into those for the member and those for the session. */
  function split(options: WriteOptions): [object, UnorderedOptions] {
    checkOptions(options, ["ttlMs", "id", "confirm", "signal"]);
    const { id, confirm, signal } = options;
    const ttlMs = options.ttlMs === undefined ? defaultTtlMs : checkedTtlMs(options.ttlMs);
    return [
      { id, confirm, ...(ttlMs > 0 && { ttlMs }) },
      { ...(signal && { signal }), repeat: id === undefined ? repeat : "deduplicated" },
    ];
  }

  async function read(method: StoreMethod, key: string, options: ReadOptions): Promise<string> {
    checkKey(key);
    checkOptions(options, ["from", "signal"]);
    const { from, signal } = options;
    const args = [key, { from }].map(pack);
    const awaitsPendingWrites = Reflect.get(options, AWAIT_PENDING_WRITES);
    const request = { type: "store", store, method, args, awaitsPendingWrites } as const;
    return (await session.requestUnordered(request, { ...(signal && { signal }), repeat: "read" }))
      .value;
  }

  async function write<T>(method: StoreMethod, args: unknown[], options: WriteOptions = {}) {
    checkKey(args[0]);
    const [sent, own] = split(options);
    const request = {
      type: "store",
      store,
      method,
      args: [...args.map(packStored), pack(sent)],
      policy,
    } as const;
    return unpack((await session.requestUnordered(request, own)).value) as T;
  }

  async function swapUntilDone(
    key: string,
    change: (old: V | undefined) => V | undefined | UpdateInstruction<V | undefined>,
    [options, own]: ReturnType<typeof split>,
  ): Promise<V | undefined> {
    const { timeoutMs } = session.context.settings;
    const untilMs = session.context.scopes.clock.now() + timeoutMs;
    let expected = await read("get", key, own.signal ? { signal: own.signal } : {});
    do {
      const next = contentOf(change(unpack(expected) as V));
      if (next.ttlMs !== undefined) throw upgradePending(NO_STATE, "use withTtl()", "updateTtl");
      const value = next.keepsValue ? expected : packStored(next.value);
      const request = { type: "swap", store, key, expected, value, options } as const;
      const response = await session.requestUnordered(request, own);
      if (response.type === "result") return unpack(response.value) as V;
      expected = response.value;
    } while (session.context.scopes.clock.now() < untilMs);
    throw new ClusterError(
      "timeout",
      `Cannot update the key as other writes came first for ${timeoutMs} ms: use increment(), or an object`,
    );
  }

  async function* pages(
    type: "scan" | "clear",
    options: PrefixOptions,
  ): AsyncGenerator<ClientPage> {
    checkOptions(options, ["prefix", "signal"]);
    const { prefix = "", signal } = options;
    checkKey(prefix);
    const own: UnorderedOptions = {
      ...(signal && { signal }),
      repeat: type === "scan" ? "read" : repeat,
    };
    const remaining: ScanPosition[] = [];
    const fetch = async (at: ScanPosition & { readonly wantsSurvey?: boolean }) => {
      const { value } = await session.requestUnordered({ type, store, prefix, ...at }, own);
      const page = JSON.parse(value) as ClientPage;
      if (page.cursor !== undefined) {
        remaining.push({ partition: at.partition, cursor: page.cursor });
      }
      return page;
    };
    const first = await fetch({ partition: 0, cursor: 0, wantsSurvey: true });
    // A member without surveys has served partition 0.
    const others = first.remaining ??
      session.context.cache.view.partitions.slice(1).map(({ id }) => ({
        partition: id,
        cursor: 0,
      }));
    remaining.push(...others);
    yield first;
    while (remaining.length > 0) {
      yield* await Promise.all(remaining.splice(0, CONCURRENT_PARTITIONS).map(fetch));
    }
  }

  return Object.freeze<ClientStore<V>>({
    get: async (key, options = {}) => unpack(await read("get", key, options)) as V,
    async entry(key, options = {}) {
      const entry = unpack(await read("entry", key, options)) as { value: V } | undefined;
      return entry && Object.freeze({ expiresAt: undefined, ...entry });
    },
    set: (key, value, options) => write("set", [key, value], options),
    add: (key, value, options) => write("add", [key, value], options),
    delete: (key, options) => write("delete", [key], options),
    take: (key, options) => write("take", [key], options),
    touch: (key, options) => write("touch", [key], options),
    async increment(key, amount = 1, options) {
      const entry = await write<{ value: number }>("increment", [key, amount], options);
      return Object.freeze({ expiresAt: undefined, ...entry });
    },
    async update(key, change, options = {}) {
      checkKey(key);
      if (typeof change !== "function") invalid("'change' must be a function", change);
      const settings = split(options);
      const name = `${store}\0${key}`;
      const result = (updates.get(name) ?? Promise.resolve())
        .then(() => swapUntilDone(key, change, settings));
      const end = () => void (updates.get(name) === turn && updates.delete(name));
      const turn: Promise<void> = result.then(end, end);
      updates.set(name, turn);
      return await (options.signal ? abortable(result, options.signal) : result);
    },
    getOrSet: () =>
      Promise.reject(upgradePending(NO_STATE, "call getOrSet() from a client", "clientOperations")),
    async *list(options = {}) {
      for await (const { entries } of pages("scan", options)) {
        for (const [key, value] of entries) {
          options.signal?.throwIfAborted();
          yield [key, unpack(value) as V];
        }
      }
    },
    async clear(options = {}) {
      let total = 0;
      try {
        for await (const { deleted } of pages("clear", options)) total += deleted;
      } catch (error) {
        // Other partitions may have been cleared.
        throw error instanceof ClusterError ? Object.assign(error, { outcome: "unknown" }) : error;
      }
      return total;
    },
  });
}
