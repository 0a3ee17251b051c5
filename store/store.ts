/**
 * Entries that the replicas of their partitions keep.
 *
 * @module
 */
import type { CallOptions } from "../kit/calls.ts";
import type { MemberContext } from "../coordination/member_context.ts";
import type { Data } from "./data.ts";
import { ClusterError } from "../coordination/errors.ts";
import { decodeValue, encodeValue } from "./values.ts";
import type { Requests, Write } from "./requests.ts";

/** Options of what writes to a {@link Store}. */
export interface WriteOptions extends CallOptions {
  /** Names the write for 5 minutes, so that a repetition does nothing. 1 to 200 characters. @default {undefined} only the library repeats it */
  readonly id?: string;
  /** `leader`: resolves before the write is replicated and visible to reads; it may be lost if the leader fails. @default {"all"} */
  readonly confirm?: "all" | "leader";
}

/** Options of {@link Store.get}. */
export interface ReadOptions extends CallOptions {
  /** `nearest`: from this member, if it has a copy; may lag behind. @default {"leader"} */
  readonly from?: "leader" | "nearest";
}

/** Options of {@link Store.entries}. */
export interface EntriesOptions extends CallOptions {
  /** Only entries whose key this member leads at the moment they are yielded. @default {false} */
  readonly led?: boolean;
}

/**
 * Entries that the replicas of their partitions keep. What resolved is on all of them, and every later read sees it: through joins, leaves,
 * crashes and returns, as long as one replica lives. Values are plain data: what JSON has, and `Uint8Array`, 1 MiB at most. Every method works
 * on every member.
 *
 * A call waits up to 30 s while the leader of a key changes. Then it throws a `ClusterError` whose `outcome` says whether it may have happened.
 */
export interface Store<V> {
  /** The value of a key; `undefined`: there is none. Frozen. */
  get(key: string, options?: ReadOptions): Promise<V | undefined>;
  /** Sets a value. @throws {ClusterError} `tooLarge` */
  set(key: string, value: V, options?: WriteOptions): Promise<void>;
  /** Deletes a key. */
  delete(key: string, options?: WriteOptions): Promise<void>;
  /** Replaces a value by what `change` makes of it; `undefined` deletes. When another write comes between, `change` is called again. @returns The new value. */
  update(
    key: string,
    change: (old: V | undefined) => V | undefined,
    options?: WriteOptions,
  ): Promise<V | undefined>;
  /** What this member holds, in no order. What changes meanwhile may be seen or not. */
  entries(options?: EntriesOptions): AsyncIterableIterator<[key: string, value: V]>;
}

/** What a store needs of its member. */
export interface StoreOptions {
  readonly runtime: (
    action: string,
  ) => MemberContext & { readonly data: Data; readonly requests: Requests };
  readonly partition: (key: string) => number;
  readonly waiting: <T>(promise: Promise<T>) => Promise<T>;
}

const MOST_NAME = 200;
const MOST_KEY = 4_096;
const MOST_VALUE = 1024 * 1024;

/** A store of a running cluster. */
export function storeOf<V>(name: string, { runtime, partition, waiting }: StoreOptions): Store<V> {
  if (typeof name !== "string" || name === "" || name.length > MOST_NAME || name.includes("\0")) {
    fail(`its name must have 1 to ${MOST_NAME} characters`, name);
  }
  const prefix = `${name}\0`;
  const read = (text: string | null) => text === null ? undefined : decodeValue(text) as V;
  const keyOf = (key: string) => {
    if (typeof key !== "string" || key.length > MOST_KEY) {
      fail(`a key must be a text of at most ${MOST_KEY} characters`, key);
    }
    return prefix + key;
  };
  const writeOf = (key: string, { id, confirm = "all", signal }: WriteOptions): Write => {
    if (id !== undefined && (typeof id !== "string" || id === "" || id.length > MOST_NAME)) {
      fail(`'id' must have 1 to ${MOST_NAME} characters`, id);
    }
    if (confirm !== "all" && confirm !== "leader") fail("'confirm' must be all or leader", confirm);
    return { key: keyOf(key), partition: partition(key), id, hurry: confirm === "leader", signal };
  };
  const ledCopy = async (at: number, signal: AbortSignal | undefined) => {
    const { data, leaderships, requests } = runtime("read");
    if (leaderships.of(at) !== undefined && data.leading(at) === undefined) {
      // A read waits until the new leader knows what its predecessors committed.
      await waiting(requests.get(at, prefix, signal));
    }
    return data.leading(at)?.copy;
  };
  return Object.freeze({
    get: async (key: string, { from = "leader", signal }: ReadOptions = {}) => {
      if (from !== "leader" && from !== "nearest") fail("'from' must be leader or nearest", from);
      signal?.throwIfAborted();
      const { data, requests } = runtime("read");
      const whole = keyOf(key);
      const at = partition(key);
      const copy = from === "nearest" ? data.copy(at) : undefined;
      if (copy !== undefined) return read(copy.entries.get(whole)?.text ?? null);
      return read(await waiting(requests.get(at, whole, signal)));
    },
    set: async (key: string, value: V, options: WriteOptions = {}) => {
      if (value === undefined) fail("a value must be plain data: delete() takes it away", value);
      await waiting(runtime("write").requests.set(writeOf(key, options), checkedText(key, value)));
    },
    delete: async (key: string, options: WriteOptions = {}) => {
      await waiting(runtime("write").requests.set(writeOf(key, options), null));
    },
    update: async (
      key: string,
      change: (old: V | undefined) => V | undefined,
      options: WriteOptions = {},
    ): Promise<V | undefined> => {
      const changeText = (old: string | null) => checkedText(key, change(read(old)));
      return read(
        await waiting(runtime("write").requests.update(writeOf(key, options), changeText)),
      );
    },
    async *entries({ led = false, signal }: EntriesOptions = {}): AsyncIterableIterator<
      [string, V]
    > {
      const { length } = runtime("read").state.partitions;
      for (let at = 0; at < length; at++) {
        const { data } = runtime("read");
        const copy = led ? await ledCopy(at, signal) : data.copy(at);
        for (const key of copy?.keys() ?? []) {
          signal?.throwIfAborted();
          if (!key.startsWith(prefix)) continue;
          // The leadership may have moved while the caller worked on the previous entry.
          if (led && (data.leading(at)?.copy ?? await ledCopy(at, signal)) !== copy) break;
          const entry = copy!.entries.get(key);
          if (entry !== undefined) yield [key.slice(prefix.length), read(entry.text) as V];
        }
      }
    },
  });
}

function checkedText(key: string, value: unknown): string | null {
  if (value === undefined) return null;
  const text = encodeValue(value);
  if (text.length <= MOST_VALUE) return text;
  throw new ClusterError(
    "tooLarge",
    `Cannot store ${key} as a value has at most 1 MiB as JSON: current value is ${text.length} characters`,
  );
}

function fail(rule: string, value: unknown): never {
  throw new TypeError(
    `Cannot use a store as ${rule}: current value is ${String(value).slice(0, 80)}`,
  );
}
