/**
 * Small values that are replicated to every member.
 *
 * @module
 */
import { abortable } from "@std/async";
import { signalOf } from "../kit/pure/arguments.ts";
import type { CallOptions } from "../kit/calls.ts";
import { watch } from "../kit/watch.ts";
import type { SetSetting } from "./coordination/core/commands.ts";
import type { SettingRecord } from "./coordination/core/state.ts";
import { ClusterError } from "./coordination/errors.ts";
import { decodeValue, encodeValue } from "./store/values.ts";
import type { Engine } from "./coordination/engine.ts";

/** A value that is replicated to every member: JSON data and `Uint8Array`, at most 1 MiB. */
export interface Setting<V> {
  /** The local value; `undefined` if unset. Frozen. */
  readonly value: V | undefined;
  /** Sets the value; `undefined` deletes it. @throws {ClusterError} `tooLarge`; `noMajority` after 30 s */
  set(value: V | undefined, options?: CallOptions): Promise<void>;
  /** Updates the value atomically. `change` is called again after a conflict. @returns The new value. */
  update(
    change: (old: V | undefined) => V | undefined,
    options?: CallOptions,
  ): Promise<V | undefined>;
  /** The value now, then the latest after each change. */
  watch(options?: CallOptions): AsyncIterableIterator<V | undefined>;
}

const ACTION = "change a setting";
/** The limit for an encoded value. */
const MAX_BYTES = 1024 * 1024;
const MAX_NAME_LENGTH = 1024;

/** A setting of a running cluster. */
export function settingOf<V>(
  name: string,
  runtime: (action: string) => Engine,
  waiting: <T>(promise: Promise<T>) => Promise<T>,
): Setting<V> {
  if (typeof name !== "string" || name === "" || name.length > MAX_NAME_LENGTH) {
    throw new TypeError(
      `Cannot use a setting as its name must have 1 to ${MAX_NAME_LENGTH} characters: current value is ${
        String(name).slice(0, 80)
      }`,
    );
  }
  let last: { readonly record: SettingRecord | undefined; readonly value: V | undefined } = {
    record: undefined,
    value: undefined,
  };
  // Cached, so that values stay readable during shutdown.
  let known: Engine | undefined;
  const record = () =>
    (known ??= runtime("read a setting")).state.settings.find((one) => one.name === name);
  const current = (): V | undefined => {
    const now = record();
    if (now !== last.record) {
      last = { record: now, value: now === undefined ? undefined : decodeValue(now.text) as V };
    }
    return last.value;
  };
  return Object.freeze({
    get value() {
      return current();
    },
    async set(value: V | undefined, options: CallOptions = {}) {
      const signal = signalOf(ACTION, options);
      const member = runtime(ACTION);
      const text = textFor(name, value);
      await waiting(
        enqueue(member, signal, (id) => write(member, { type: "set", name, text, id }, signal)),
      );
    },
    async update(change: (old: V | undefined) => V | undefined, options: CallOptions = {}) {
      const signal = signalOf(ACTION, options);
      const member = runtime(ACTION);
      return await waiting(enqueue(member, signal, async (id) => {
        for (;;) {
          const { state } = member;
          const expectedVersion = record()?.version ?? 0;
          const value = change(current());
          if (
            await write(
              member,
              { type: "set", name, text: textFor(name, value), expectedVersion, id },
              signal,
            )
          ) {
            return value;
          }
          await member.until((now) => now !== state, ACTION, signal);
        }
      }));
    },
    watch(options: CallOptions = {}) {
      const { watchers } = runtime("watch a setting");
      return watch({
        current,
        subscribe: (changed, end) => {
          let seen = record();
          return watchers.subscribe(() => {
            const now = record();
            if (now === seen) return;
            seen = now;
            changed();
          }, end);
        },
      }, options);
    },
  });
}

/** The changes of one process. */
interface Writer {
  readonly name: string;
  sequence: number;
  last: Promise<unknown>;
}

const writers = new WeakMap<Engine, Writer>();

/** Serializes and numbers changes, so that deduplication needs only one sequence number per process. */
function enqueue<T>(
  runtime: Engine,
  signal: AbortSignal | undefined,
  change: (id: readonly [string, number]) => Promise<T>,
): Promise<T> {
  const writer = writers.get(runtime) ?? {
    name: Math.floor(runtime.random() * 2 ** 52).toString(36),
    sequence: 0,
    last: Promise.resolve(),
  };
  writers.set(runtime, writer);
  const done = writer.last.then((failure) => {
    // Queued changes fail together instead of each waiting 30 s.
    if (failure instanceof ClusterError && failure.reason === "noMajority") {
      throw new ClusterError("noMajority", failure.message);
    }
    signal?.throwIfAborted();
    return change([writer.name, ++writer.sequence]);
  });
  const last: Promise<unknown> = done.then(
    () => {},
    (error) => writer.last === last ? undefined : error,
  );
  writer.last = last;
  return signal === undefined ? done : abortable(done, signal);
}

/** @returns `false` after a conflicting change. */
async function write(
  runtime: Engine,
  command: SetSetting,
  signal?: AbortSignal,
): Promise<boolean> {
  const outcome = await runtime.propose(command, signal);
  if (!outcome.done && outcome.reason === "tooLarge") throw tooLarge(command.name);
  return outcome.done;
}

function textFor(name: string, value: unknown): string | null {
  if (value === undefined) return null;
  const rule = () => `set ${name} as it must have at most 1 MiB`;
  const text = encodeValue(value, 2 * MAX_BYTES, undefined, rule);
  if (new TextEncoder().encode(text).length > MAX_BYTES) throw tooLarge(name);
  return text;
}

function tooLarge(name: string): ClusterError {
  return new ClusterError(
    "tooLarge",
    `Cannot set ${name} as it must have at most 1 MiB, and all settings 8`,
  );
}
