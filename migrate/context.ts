/**
 * The options of the migration service, and its access to the member.
 *
 * @module
 */
import { Code, ConnectError } from "@connectrpc/connect";
import type { Internals } from "../cluster/member/internals.ts";
import { RateLimiter } from "../cluster/member/handoff/rate_limiter.ts";
import type { DataLimits, DataProvider } from "../cluster/member/handoff/provider.ts";
import { abortable } from "@std/async";
import { LogThrottle } from "../kit/logger.ts";
import { nextTurn } from "../kit/scheduling/next_turn.ts";
import { assertInteger, assertKnown, misuse } from "../kit/pure/options.ts";
import { wordOf } from "../kit/pure/words.ts";
import type { MemberEngine } from "../cluster/member/runtime_context.ts";

/** Options of the service, wherever it is served. */
export interface MigrationOptions {
  /** Where the data is, for a member that moves it by hooks. @default {undefined} the member's `provide` */
  readonly provide?: DataProvider;
  /** Rate limits per direction, across all calls. @default {undefined} those of `provide`; exports share them with the cluster's own moves */
  readonly limits?: DataLimits;
  /** The maximum number of concurrent transfers; a named export buffers up to 32 MiB. 1 to 1,000. @default {8} */
  readonly maxTransfers?: number;
}

/** For errors of misuse. */
export const ACTION = "serve migration";
/** The shortest rate-limit delay, and the longest time without yielding to the event loop. */
const SLICE_MS = 10;

/** @param config The member's configuration. @throws {TypeError | RangeError} If an option is invalid. */
export function checkOptions(
  options: MigrationOptions,
  config: Readonly<Record<string, unknown>>,
  more: readonly string[],
): void {
  assertKnown(ACTION, options, ["provide", "limits", "maxTransfers", ...more]);
  const { provide, limits = provide?.limits ?? {}, maxTransfers = 8 } = options;
  if (!config.secret) {
    throw new TypeError(
      `Cannot ${ACTION} as the member must have a 'secret', which guards the data`,
    );
  }
  const methods = [provide?.export, provide?.import, provide?.remove];
  if (provide === undefined ? !config.provide : methods.some((one) => typeof one !== "function")) {
    throw new TypeError(
      `Cannot ${ACTION} as 'provide' must be given, with export, import and remove`,
    );
  }
  assertInteger(ACTION, "maxTransfers", maxTransfers, 1_000);
  assertKnown(ACTION, limits, ["entriesPerSecond", "bytesPerSecond"]);
  for (const [name, value = 1] of Object.entries(limits)) {
    if (typeof value === "number" && value > 0) continue;
    throw new RangeError(misuse(ACTION, `'limits.${name}' must be more than 0`, value));
  }
}

/** A member that serves migration. */
export class MigrationContext {
  readonly runtime: MemberEngine;
  readonly provider: DataProvider;
  readonly maxTransfers: number;
  readonly #waiting: Internals["waiting"];
  readonly #limiters: Readonly<Record<"in" | "out", RateLimiter>>;
  readonly #throttle = new LogThrottle(60_000);
  #yieldedMs = 0;

  constructor(
    runtime: MemberEngine,
    { waiting }: Internals,
    { provide, limits, maxTransfers = 8 }: MigrationOptions,
  ) {
    this.runtime = runtime;
    this.provider = provide ?? runtime.options.provide!;
    this.maxTransfers = maxTransfers;
    this.#waiting = waiting;
    const own = () => new RateLimiter(limits ?? this.provider.limits);
    this.#limiters = { in: own(), out: provide || limits ? own() : runtime.sender.rateLimiter };
  }

  /** Waits until an entry may pass. */
  throttle(
    direction: "in" | "out",
    bytes: number,
    signal: AbortSignal,
  ): Promise<void> | undefined {
    const { clock } = this.runtime;
    const nowMs = clock.now();
    const waitMs = this.#limiters[direction].take(bytes, nowMs) - nowMs;
    if (waitMs <= SLICE_MS) return this.yieldIfDue();
    const due = Promise.withResolvers<void>();
    const cancel = clock.setTimer(waitMs, due.resolve);
    return this.#waiting(abortable(due.promise, signal)).finally(cancel);
  }

  /** A provider that never waits would keep the member from renewing its lease. */
  yieldIfDue(): Promise<void> | undefined {
    if (performance.now() - this.#yieldedMs < SLICE_MS) return;
    return new Promise<void>(nextTurn).then(() => void (this.#yieldedMs = performance.now()));
  }

  /** Logs a line, at most once a minute. */
  warn(message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const heldBack = this.#throttle.pass(message, this.runtime.clock.now());
    if (heldBack !== undefined) this.runtime.logger.warn(message, { ...fields, heldBack });
  }

  /** Logs a provider failure and returns the error for the caller. */
  failure(method: string, partition: number, error: unknown): ConnectError {
    this.warn(`${method}() failed in a migration`, { partition, error });
    return new ConnectError(`${method}() failed: ${wordOf(error)}`, Code.Internal);
  }
}
