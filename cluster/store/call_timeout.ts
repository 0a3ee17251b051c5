/**
 * The option `timeoutMs` of the handles of stores, lists and sets. A handle without it is not wrapped.
 *
 * @module
 */
import type { CallOptions } from "../../kit/calls.ts";
import { assertRange } from "../../kit/pure/arguments.ts";
import type { ComponentKey } from "../coordination/components.ts";
import type { Caller } from "../coordination/engine.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { StoreHost } from "./caller/member.ts";
import { Deadlines } from "./deadlines.ts";
import { failoverMs } from "./outages.ts";
import { typeOf } from "./value_forms.ts";

const TIMEOUT_SERIES: ComponentKey<{ firstMs: number; lastMs: number }> = {
  name: "timeout series",
};
/** Timeouts that are further apart than this are unrelated. */
const SERIES_GAP_MS = 10_000;
/** Their work grows with the data, or includes the caller's own. */
const UNLIMITED_METHODS = ["clear", "removeRange", "entries", "getOrSet"];

type Method = (...args: unknown[]) => unknown;

/**
 * Returns the error of a call that has outlasted `timeoutMs`. The store sees only an abort, so
 * timeouts that outlast a failover are reported to health here.
 *
 * @param subject Such as `the store "pages"`.
 */
export function timedOut(context: Caller, subject: string, timeoutMs: number): ClusterError {
  const nowMs = context.clock.now();
  const series = context.components.get(TIMEOUT_SERIES, () => ({ firstMs: nowMs, lastMs: nowMs }));
  if (nowMs - series.lastMs > SERIES_GAP_MS + timeoutMs) series.firstMs = nowMs;
  series.lastMs = nowMs;
  const message =
    `A call to ${subject} timed out after ${timeoutMs} ms: check the members' load and connections, or raise 'timeoutMs'`;
  if (nowMs - series.firstMs > failoverMs(context.local)) {
    context.monitor.raise("call timeouts", message);
  }
  return new ClusterError("timeout", message, { outcome: "unknown" });
}

/** Limits the calls of one handle. */
export class CallTimeout {
  readonly ms: number;
  readonly #host: Pick<StoreHost<Caller>, "running">;
  readonly #subject: string;
  #deadlines: Deadlines | undefined;

  /** @throws {RangeError} Unless `ms` is a number above 0. */
  constructor(host: Pick<StoreHost<Caller>, "running">, subject: string, ms: number) {
    assertRange(`use ${subject}`, "timeoutMs", ms, { type: "number", above: 0 });
    this.#host = host;
    this.#subject = subject;
    this.ms = ms;
  }

  /**
   * @param positions The position of each method's options, as for `EarlyCalls.wrap`.
   * @param explain Rejects with the failure of a call on a key, or with one that names its cause.
   */
  wrap<T extends object>(
    methods: T,
    positions: Readonly<Record<string, number | "scan">>,
    explain?: (error: unknown, key: string) => Promise<never>,
  ): T {
    const wrapped = { ...methods } as Record<string, Method>;
    for (const [name, position] of Object.entries(positions)) {
      if (UNLIMITED_METHODS.includes(name)) continue;
      const method = wrapped[name]!, at = position === "scan" ? 0 : position;
      wrapped[name] = (...args) => {
        const { [at]: options = {} } = args;
        // The method refuses such options, which a copy would hide from it.
        if (typeOf(options) !== "Object") return method(...args);
        const call = (limited: CallOptions) =>
          method(...Object.assign([...args], { [at]: limited }));
        if (position === "scan") {
          return this.#scan(options as CallOptions, call as () => AsyncIterator<unknown>);
        }
        const result = this.run(options as CallOptions, call);
        return explain ? result.catch((error) => explain(error, args[0] as string)) : result;
      };
    }
    return wrapped as T;
  }

  /** Makes the call synchronously, with a signal that also aborts when it is overdue. */
  async run<Options extends CallOptions, T>(
    options: Options,
    call: (options: Options) => T | Promise<T>,
  ): Promise<T> {
    return await this.#started().run(async (signal) => await call(withSignal(options, signal)));
  }

  error(): ClusterError {
    return timedOut(this.#host.running(`use ${this.#subject}`), this.#subject, this.ms);
  }

  /** The timeout applies to each step, since the caller sets the pace. */
  async *#scan<T>(
    options: CallOptions,
    open: (options: CallOptions) => AsyncIterator<T>,
  ): AsyncGenerator<T> {
    const scan = new AbortController();
    const items = open(withSignal(options, scan.signal));
    try {
      for (;;) {
        const { done, value } = await this.#started().run(() => items.next());
        if (done) return;
        yield value;
      }
    } finally {
      scan.abort();
      items.return?.().catch(() => {});
    }
  }

  #started(): Deadlines {
    if (this.#deadlines !== undefined) return this.#deadlines;
    const context = this.#host.running(`use ${this.#subject}`);
    return this.#deadlines = new Deadlines(
      context.clock,
      this.ms,
      (waitedMs) => waitedMs < this.ms ? undefined : timedOut(context, this.#subject, this.ms),
    );
  }
}

function withSignal<Options extends CallOptions>(options: Options, signal: AbortSignal): Options {
  return {
    ...options,
    signal: options.signal ? AbortSignal.any([options.signal, signal]) : signal,
  };
}
