/**
 * Small values that every member has at hand.
 *
 * @module
 */
import { abortable } from "../kit/abortable.ts";
import type { CallOptions } from "../kit/calls.ts";
import { watch } from "../kit/watch.ts";
import type { SetSetting } from "../coordination/core/commands.ts";
import type { SettingRecord } from "../coordination/core/state.ts";
import type { MemberRuntime } from "./member_runtime.ts";
import { ClusterError } from "../coordination/errors.ts";
import { decodeValue, encodeValue } from "../store/values.ts";

/** One value that every member has. 1 MiB at most; plain data: what JSON has, and `Uint8Array`. */
export interface Setting<V> {
  /** As this member knows it; `undefined`: not set. Frozen. */
  readonly value: V | undefined;
  /** Sets it; `undefined` takes it away. @throws {ClusterError} `tooLarge`; `noMajority` after 30 s */
  set(value: V | undefined, options?: CallOptions): Promise<void>;
  /** Replaces the value by what `change` makes of it. When another change comes between, `change` is called again. @returns The new value. */
  update(
    change: (old: V | undefined) => V | undefined,
    options?: CallOptions,
  ): Promise<V | undefined>;
  /** The value now, then the latest after each change. */
  watch(options?: CallOptions): AsyncIterableIterator<V | undefined>;
}

const ACTION = "change a setting";
/** The most bytes of a value as text, and characters of a name. */
const MOST_BYTES = 1024 * 1024;
const MOST_NAME = 1024;

/** A setting of a running cluster. */
export function settingOf<V>(
  name: string,
  runtime: (action: string) => MemberRuntime,
  waiting: <T>(promise: Promise<T>) => Promise<T>,
): Setting<V> {
  if (typeof name !== "string" || name === "" || name.length > MOST_NAME) {
    throw new TypeError(
      `Cannot use a setting as its name must have 1 to ${MOST_NAME} characters: current value is ${
        String(name).slice(0, 80)
      }`,
    );
  }
  let last: { readonly record: SettingRecord | undefined; readonly value: V | undefined } = {
    record: undefined,
    value: undefined,
  };
  // Kept, as a member that is closing still has values.
  let known: MemberRuntime | undefined;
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
    async set(value: V | undefined, { signal }: CallOptions = {}) {
      const text = textFor(name, value);
      const own = runtime(ACTION);
      await waiting(
        inTurn(own, signal, (id) => write(own, { type: "set", name, text, id }, signal)),
      );
    },
    async update(change: (old: V | undefined) => V | undefined, { signal }: CallOptions = {}) {
      const own = runtime(ACTION);
      return await waiting(inTurn(own, signal, async (id) => {
        for (;;) {
          const { state } = own.seen;
          const on = record()?.number ?? 0;
          const value = change(current());
          if (await write(own, { type: "set", name, text: textFor(name, value), on, id }, signal)) {
            return value;
          }
          await own.until((now) => now !== state, ACTION, signal);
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

const writers = new WeakMap<MemberRuntime, Writer>();

/** Changes go one at a time, numbered: so the cluster knows a repetition by one number for each process. */
function inTurn<T>(
  runtime: MemberRuntime,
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
    // All that waited behind it fail with it, not each after its own 30 s.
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

/** @returns Whether nothing came between. */
async function write(
  runtime: MemberRuntime,
  command: SetSetting,
  signal?: AbortSignal,
): Promise<boolean> {
  const outcome = await runtime.propose(command, signal);
  if (!outcome.done && outcome.reason === "tooLarge") throw tooLarge(command.name);
  return outcome.done;
}

function textFor(name: string, value: unknown): string | null {
  if (value === undefined) return null;
  const text = encodeValue(value);
  if (new TextEncoder().encode(text).length > MOST_BYTES) throw tooLarge(name);
  return text;
}

function tooLarge(name: string): ClusterError {
  return new ClusterError(
    "tooLarge",
    `Cannot set ${name} as it must have at most 1 MiB, and all settings 8`,
  );
}
