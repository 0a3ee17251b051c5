import { nameOf } from "../../coordination/core/state.ts";
import type { Returned } from "../../coordination/engine.ts";
import type { ApplicationThread } from "../../coordination/member_context.ts";
import type { MemberRuntime } from "../../member/member_runtime.ts";
import { HEARTBEAT_MS } from "../protocol.ts";
import { COUNTER, type SharedMemory, TIME } from "../shared_memory.ts";

/** A shorter gap between heartbeats is ordinary work. */
const MIN_BLOCKED_MS = 3 * HEARTBEAT_MS;
const BLOCKED_MS = 500;
/** Health names the member from then on. */
const REPORTED_MS = 1_000;

/** Options of {@link ApplicationMonitor}. */
export interface ApplicationMonitorOptions {
  readonly shared: SharedMemory;
  readonly maxBlockMs: number;
  readonly ping: () => Returned<void>;
  /** Called when the status that the application mirrors may have changed. */
  readonly changed: () => void;
}

/** The engine's side of shared memory: it shows the leases, and watches the application's heartbeat. */
export class ApplicationMonitor implements ApplicationThread {
  isBlocked: boolean = false;
  fault: string | undefined;
  readonly #options: ApplicationMonitorOptions;
  readonly #waiters = new Set<() => void>();
  #runtime: MemberRuntime | undefined;
  /** At most the application's monotonic clock minus the engine's, so that no deadline is late there. */
  #offsetMs = -Infinity;
  #heartbeatMs = NaN;
  /** Counted in ticks, so that a pause of the whole process is no fault of the application. */
  #silentMs = 0;
  /** The session whose lease is shown. */
  #session: number | undefined;
  #isClosed = false;
  #cancelTick: (() => void) | undefined;

  constructor(options: ApplicationMonitorOptions) {
    this.#options = options;
  }

  get blockedMs(): number {
    return this.#silentMs < MIN_BLOCKED_MS ||
        this.#options.shared.times.get(TIME.heartbeat) !== this.#heartbeatMs
      ? 0
      : this.#silentMs;
  }

  attach(runtime: MemberRuntime): void {
    this.#runtime = runtime;
    runtime.data.replicas.usage.readers = this.#options.shared;
    runtime.data.budget.onOwnPressure = () => this.#publishFull(runtime);
    runtime.calls.onStop(() => {
      this.#isClosed = true;
      this.publish();
    });
    this.#tick(runtime);
  }

  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => (this.#waiters.delete(end), resolve());
      this.#waiters.add(end);
      Promise.resolve(this.#options.ping()).then(end, end);
    });
  }

  publish(): void {
    const runtime = this.#runtime;
    if (runtime === undefined) return;
    const { shared, changed } = this.#options;
    for (let partition = 0; partition < runtime.state.partitions.length; partition++) {
      shared.writing.set(partition, runtime.leaderships.epochOf(partition) ?? 0);
    }
    this.#publishLeases(runtime);
    changed();
  }

  close(): void {
    this.#cancelTick?.();
  }

  #publishLeases({ local, strategy, clock, wallMs, state, data }: MemberRuntime): void {
    const { shared } = this.#options;
    const now = { wallMs: wallMs(), monotonicMs: clock.now() };
    const session = !this.#isClosed && local.holdsLease ? local.session : undefined;
    if (session !== this.#session && this.#session !== undefined) {
      shared.raise(COUNTER.lapses);
      shared.invalidateAll();
    }
    this.#session = session;
    const show = (time: number, untilMs = -Infinity): void => {
      if (session === undefined || untilMs <= now.monotonicMs) {
        return shared.setDeadline(time, 0, 0);
      }
      shared.setDeadline(time, untilMs + this.#offsetMs, now.wallMs + untilMs - now.monotonicMs);
    };
    show(TIME.lease, local.leaseExpiresMs);
    show(TIME.readLease, strategy.readLeaseExpiresMs?.(state.version));
    Atomics.store(shared.counters, COUNTER.clockAgrees, Number(data.expiryClock.agrees(now)));
  }

  #publishFull({ state, data }: MemberRuntime): void {
    const { shared } = this.#options;
    for (let partition = 0; partition < state.partitions.length; partition++) {
      Atomics.store(shared.full, partition, Number(data.isFull(partition)));
    }
  }

  #tick(runtime: MemberRuntime): void {
    const { shared, changed } = this.#options;
    const { clock } = runtime;
    this.#cancelTick = clock.setTimer(HEARTBEAT_MS, () => this.#tick(runtime));
    const heartbeatMs = shared.times.get(TIME.heartbeat);
    this.#offsetMs = Math.max(this.#offsetMs, heartbeatMs - clock.now());
    this.#silentMs = heartbeatMs === this.#heartbeatMs ? this.#silentMs + HEARTBEAT_MS : 0;
    this.#heartbeatMs = heartbeatMs;
    this.#publishFull(runtime);
    this.#publishLeases(runtime);
    this.#report(runtime);
    changed();
  }

  #report({ local, monitor, watchers }: MemberRuntime): void {
    const { maxBlockMs } = this.#options;
    const { blockedMs } = this;
    if (this.isBlocked !== (this.isBlocked = blockedMs >= BLOCKED_MS)) watchers.changedSoon();
    this.fault = blockedMs < maxBlockMs
      ? undefined
      : `the application has blocked its event loop for 'maxBlockMs' (${maxBlockMs} ms), so this member leads nothing until it returns`;
    if (this.fault !== undefined) { for (const end of this.#waiters) end(); }
    if (blockedMs < REPORTED_MS) return;
    monitor.raise(
      "application",
      `the application of ${
        nameOf(local.member)
      } blocks its event loop, so its objects, hooks and lock holders wait: move long synchronous work to a worker`,
      REPORTED_MS,
    );
  }
}
