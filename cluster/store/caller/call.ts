import { blankOf } from "../../../kit/pure/blank.ts";
import type { RequestId } from "../core/change.ts";
import type { Operation, Refused, Result, Value } from "../core/operation.ts";
import type { Encode } from "../large_values.ts";
import type { CallStats } from "../stats.ts";
import type { KeyCalls } from "./call_order.ts";
import type { Declaration } from "./declarations.ts";

/** The heap of a waiting call beside its key and value. */
const CALL_OVERHEAD_BYTES = 400;

/** A result other than a refusal. */
export type Served = Exclude<Result, Refused>;

/** Turns a result into the value of a call, or sets `call.operation` to go on with another. */
export type ResultHandler<T> = (result: Served, call: Call) => T;

/** Options of a call. */
export interface CallSettings {
  readonly signal?: AbortSignal | undefined;
  /** Made from the user's `id`. Other writes get a sequence number. */
  readonly request?: RequestId | undefined;
  /** Whether it takes effect after the earlier such calls with the same key. */
  readonly isOrdered?: boolean | undefined;
  /** Serves a read from the local replica when its turn has come, if it can. */
  readonly readLocally?: (() => Value | undefined) | undefined;
  /** Whether its outcome goes to user code, and so waits in the pacer's line. */
  readonly isPaced?: boolean | undefined;
  /** Where its latency and failure are counted. */
  readonly stats?: CallStats | undefined;
  /** The number of the user's calls that it carries, for `stats`. @default {1} */
  readonly count?: number | undefined;
  /** The policy that must be in force first. */
  readonly policy?: Declaration | undefined;
  /** Replaces the operation's text before the first attempt. */
  readonly encode?: Encode | undefined;
}

/** One call to a store, over all its attempts. */
export class Call {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, 0, { key: "" }, {});
  readonly partition: number;
  readonly handle: ResultHandler<unknown>;
  readonly signal: AbortSignal | undefined;
  readonly isPaced: boolean;
  readonly outcome: PromiseWithResolvers<unknown> = Promise.withResolvers();
  readonly startedMs: number;
  readonly startedWallMs: number;
  readonly bytes: number;
  readonly stats: CallStats | undefined;
  readonly count: number;
  /** Its weight in the latency histogram; 0 if it is not timed. */
  readonly weight: number;
  readonly readLocally: CallSettings["readLocally"];
  readonly policy: Declaration | undefined;
  operation: Operation;
  encode: Encode | undefined;
  /** Set by a handler that has to wait. It resolves to the handler that goes on with the same result. */
  nextHandler: Promise<ResultHandler<unknown>> | undefined;
  /** The time that an update has spent in its function. */
  functionMs: number = 0;
  request: RequestId | undefined;
  /** Within its partition and window; 0 until it is admitted. */
  sequence: number = 0;
  isFinished: boolean = false;
  attempts: number = 0;
  /** Attempts to write that were not refused for certain. */
  openWrites: number = 0;
  refusal: Refused["reason"] | undefined;
  /** Its neighbours among the unfinished calls, by age. */
  older: Call | undefined;
  newer: Call | undefined;
  /** For an ordered call: the unfinished calls of its key, and its neighbours among them. */
  keyCalls: KeyCalls | undefined;
  previous: Call | undefined;
  next: Call | undefined;
  /** Whether it waits for earlier calls. */
  isHeld: boolean = false;
  /** It waits for this many events before it starts: ends of earlier `clear` calls, and the commit of its policy. */
  blockers: number = 0;
  onFinish: (() => void)[] | undefined;
  isInWindow: boolean = false;

  constructor(
    partition: number,
    operation: Operation,
    settings: CallSettings,
    handle: ResultHandler<unknown>,
    nowMs: number,
    wallMs: number,
  ) {
    this.partition = partition;
    this.operation = operation;
    this.handle = handle;
    this.signal = settings.signal;
    this.isPaced = settings.isPaced === true;
    this.request = settings.request;
    this.readLocally = settings.readLocally;
    this.policy = settings.policy;
    this.encode = settings.encode;
    this.stats = settings.stats;
    this.count = settings.count ?? 1;
    this.weight = settings.stats?.sample(nowMs, this.count) ?? 0;
    this.startedMs = nowMs;
    this.startedWallMs = wallMs;
    this.bytes = CALL_OVERHEAD_BYTES + operation.key.length + (operation.text?.length ?? 0);
  }
}

/** The unfinished calls of a member, oldest first. */
export class CallList {
  oldest: Call | undefined;
  size: number = 0;
  bytes: number = 0;
  #newest: Call | undefined;
  /** One listener serves all calls of a signal, as an `EventTarget` takes linear time for each. */
  readonly #bySignal = new Map<AbortSignal, Set<Call>>();
  readonly #onAbort: (event: Event) => void;

  constructor(abort: (call: Call, reason: unknown) => void) {
    this.#onAbort = ({ target }) => {
      for (const call of this.#bySignal.get(target as AbortSignal) ?? []) {
        abort(call, call.signal!.reason);
      }
    };
  }

  add(call: Call): void {
    this.size++;
    this.bytes += call.bytes;
    call.older = this.#newest;
    if (call.older === undefined) this.oldest = call;
    else call.older.newer = call;
    this.#newest = call;
    const { signal } = call;
    if (signal === undefined || this.#bySignal.get(signal)?.add(call)) return;
    this.#bySignal.set(signal, new Set([call]));
    signal.addEventListener("abort", this.#onAbort);
  }

  delete(call: Call): void {
    const { older, newer, signal } = call;
    this.size--;
    this.bytes -= call.bytes;
    if (older === undefined) this.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    call.older = call.newer = undefined;
    const calls = signal && this.#bySignal.get(signal);
    if (!calls?.delete(call) || calls.size > 0) return;
    this.#bySignal.delete(signal!);
    signal!.removeEventListener("abort", this.#onAbort);
  }
}
