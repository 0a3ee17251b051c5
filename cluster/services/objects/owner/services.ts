import { nameOf } from "../../../coordination/core/state.ts";
import { type Loads, loadsOf } from "../../../member/procedures/loads.ts";
import { shown } from "../../../../kit/pure/words.ts";
import type { Clock } from "../../../../kit/clock.ts";
import { type LogFields, type Logger, LogThrottle } from "../../../../kit/logger.ts";
import { ALARM_BACKLOG_MS, HUNG_ALARM_MS, SHUTDOWN_RESERVE_MS, TICK_MS } from "../limits.ts";
import { CloseQueue } from "./close_queue.ts";
import { Copies } from "./copies.ts";
import type { ObjectId } from "./slot_id.ts";
import { Wakeups } from "./wakeups.ts";
import type { Engine } from "../../../coordination/engine.ts";
import type { MemberEngine } from "../../../member/runtime_context.ts";

/** Blocking the event loop for this long is logged. */
const BLOCKED_MS = 1_000;

type Context = Pick<
  MemberEngine,
  | "clock"
  | "wallMs"
  | "dateMs"
  | "defer"
  | "logger"
  | "state"
  | "local"
  | "monitor"
  | "components"
  | "pacer"
  | "fail"
  | "options"
  | "shutdown"
>;

/** Time, logging and counters, shared by all objects on a member. */
export class OwnerServices {
  readonly clock: Clock;
  readonly local: Engine["local"];
  readonly wallMs: Engine["wallMs"];
  readonly defer: Engine["defer"];
  readonly pacer: Engine["pacer"];
  readonly fail: Engine["fail"];
  readonly logger: Logger;
  readonly loads: Loads;
  readonly wakeups: Wakeups;
  readonly closes: CloseQueue = new CloseQueue(this);
  /** Everything that has a deadline. */
  readonly ticking: Set<{ tick(nowMs: number): void }> = new Set();
  readonly counts: { moves: number; failedWrites: number } = { moves: 0, failedWrites: 0 };
  /** The memory of the requests that moves hold. */
  heldBytes: number = 0;
  /** See `Unsent`. */
  unsentBytes: number = 0;
  readonly copies: Copies = new Copies();
  /** The number of the latest `WriteBarrier`. */
  lastWriter: number = 0;
  readonly #context: Context;
  readonly #warned = new Set<string>();
  readonly #throttle = new LogThrottle(10_000);
  #tickedMs: number;

  constructor(context: Context) {
    this.#context = context;
    this.clock = context.clock;
    this.local = context.local;
    this.wallMs = context.dateMs ?? context.wallMs; // alarms are dates of the application
    this.defer = context.defer;
    this.pacer = context.pacer;
    this.fail = context.fail;
    this.logger = context.logger;
    this.loads = loadsOf(context);
    this.wakeups = new Wakeups(context.clock);
    this.#tickedMs = this.clock.now();
  }

  /** Whether the member has just joined, so that requests wait for it to declare their kind. */
  get isStarting(): boolean {
    const { monitor, local } = this.#context;
    return !monitor.hasStarted(local.member);
  }

  get drainTimeoutMs(): number {
    return this.#context.options.drainTimeoutMs;
  }

  /** The time at which a shutdown stops waiting for quiet partitions. It is `Infinity` before a shutdown. */
  get quietDeadlineMs(): number {
    return this.#context.shutdown.deadlineMs - SHUTDOWN_RESERVE_MS;
  }

  /** Shows in health that an object lacks a method, as it does while a rollout adds one. */
  reportUnknownMethod(kind: string, method: string): void {
    const { monitor, local } = this.#context;
    monitor.raise(
      `method of ${kind}`,
      `object kind ${shown(kind)} has no method ${shown(method)} on ${nameOf(local.member)}: ` +
        "deploy a method to all members before you call it",
    );
  }

  /** Shows in health that an `alarm` handler hangs. Health is public, so only the log names the key. */
  reportHungAlarm(kind: string): void {
    const { monitor, local } = this.#context;
    monitor.raise(
      `alarm of ${kind}`,
      `an alarm of object kind ${shown(kind)} has run for over ${HUNG_ALARM_MS / 60_000} min on ` +
        `${
          nameOf(local.member)
        }: find its key in that member's log, and add a timeout to what hangs`,
    );
  }

  /** Shows in health that due alarms wait for their turn. */
  reportAlarmBacklog(kind: string): void {
    const { monitor, local } = this.#context;
    monitor.raise(
      `alarm backlog of ${kind}`,
      `alarms of object kind ${shown(kind)} have waited for over ${
        ALARM_BACKLOG_MS / 1_000
      } s on ` +
        `${nameOf(local.member)}: raise alarmConcurrency, or spread their dates`,
    );
  }

  /** Logs an object if timers were starved while its code ran. */
  reportIfBlocked({ kind, key }: ObjectId, sinceMs: number): void {
    const nowMs = this.clock.now();
    const blockedMs = Math.round(nowMs - Math.max(sinceMs, this.#tickedMs + TICK_MS));
    if (blockedMs < BLOCKED_MS) return;
    this.#tickedMs = nowMs;
    const message =
      "the event loop was blocked while an object ran: split its work, or use a worker";
    this.warn(message, { kind, key, blockedMs });
  }

  /** Logs a warning, throttled by kind and message. */
  warn(message: string, fields: LogFields): void {
    const suppressed = this.#throttle.pass(`${fields.kind} ${message}`, this.clock.now());
    if (suppressed === undefined) return;
    this.logger.warn(message, { ...fields, ...(suppressed > 0 && { more: suppressed }) });
  }

  /** Logs a warning only for the first object that causes it. The messages must be few. */
  warnOnce(message: string, { kind, key }: { readonly kind: string; readonly key: string }): void {
    if (this.#warned.has(message)) return;
    this.#warned.add(message);
    this.logger.warn(message, { kind, key });
  }

  tick(nowMs: number): void {
    this.#tickedMs = nowMs;
    this.copies.clear();
    for (const item of [...this.ticking]) if (this.ticking.has(item)) item.tick(nowMs);
    this.wakeups.tick(nowMs);
  }
}
