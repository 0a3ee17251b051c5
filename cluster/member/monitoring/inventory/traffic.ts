import { guardedClock } from "../../../../kit/faults.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import {
  MAX_SAMPLES,
  SAMPLE_INTERVAL_MS,
  type TrafficSample,
} from "../../../../dashboard/core/inventory.ts";
import type { CallStats, StoreStats } from "../../../store/stats.ts";

/** The counters of all stores at one moment. */
interface Totals {
  readonly atMs: number;
  readonly reads: number;
  readonly writes: number;
  readonly failures: number;
  readonly timed: number;
  /** By upper bound in milliseconds, ascending; cumulative. */
  readonly atMost: ReadonlyMap<number, number>;
}

/** The failures of some calls, for all reasons. */
export function failuresOf(calls: readonly CallStats[]): number {
  return calls.flatMap(({ failures }) => [...failures.values()]).reduce((a, b) => a + b, 0);
}

/** Samples the rate and latency of this member's store calls, so that a dashboard opens with the last minutes. */
export class Traffic {
  readonly samples: TrafficSample[] = [];
  readonly #context: MemberContext;
  readonly #stats: StoreStats;
  readonly #expire: () => void;
  #cancel: (() => void) | undefined;

  /** @param expire Drops unused counters. It runs between two samples, so that no rate is negative. */
  constructor(context: MemberContext, stats: StoreStats, expire: () => void = () => {}) {
    this.#expire = expire;
    this.#context = context;
    this.#stats = stats;
  }

  start(): void {
    this.#schedule(this.#totals());
  }

  close(): void {
    this.#cancel?.();
  }

  /** Samples end at multiples of the interval in wall time, so that those of all members can be added. */
  #schedule(before: Totals): void {
    const { clock, wallMs, tolerate } = this.#context;
    const nowMs = wallMs();
    const atMs = (Math.round(nowMs / SAMPLE_INTERVAL_MS) + 1) * SAMPLE_INTERVAL_MS;
    this.#cancel = guardedClock(clock, (error) => tolerate("monitoring", error)).setTimer(
      atMs - nowMs,
      () => {
        const after = this.#totals();
        // The wall clock may have been set back.
        while ((this.samples.at(-1)?.atMs ?? -Infinity) >= atMs) this.samples.pop();
        if (this.samples.push(sampleOf(before, after, atMs)) > MAX_SAMPLES) this.samples.shift();
        const { size } = this.#stats.all;
        this.#expire();
        this.#schedule(this.#stats.all.size === size ? after : this.#totals());
      },
    );
  }

  #totals(): Totals {
    const stores = [...this.#stats.all.values()];
    const calls = stores.flatMap(({ reads, writes }) => [reads, writes]);
    const atMost = new Map<number, number>();
    let timed = 0;
    for (const { latency: { stats } } of calls) {
      timed += stats.count;
      for (const [ms, count] of stats.atMost) atMost.set(ms, (atMost.get(ms) ?? 0) + count);
    }
    return {
      atMs: this.#context.clock.now(),
      reads: stores.reduce((sum, { reads }) => sum + reads.count, 0),
      writes: stores.reduce((sum, { writes }) => sum + writes.count, 0),
      failures: failuresOf(calls),
      timed,
      atMost,
    };
  }
}

function sampleOf(before: Totals, after: Totals, atMs: number): TrafficSample {
  const seconds = Math.max(1, after.atMs - before.atMs) / 1_000;
  const rate = (field: "reads" | "writes" | "failures") =>
    Math.round(100 * (after[field] - before[field]) / seconds) / 100;
  return {
    atMs,
    readsPerSecond: rate("reads"),
    writesPerSecond: rate("writes"),
    failuresPerSecond: rate("failures"),
    ...(after.timed > before.timed &&
      { p50Ms: quantileMs(before, after, 0.5), p99Ms: quantileMs(before, after, 0.99) }),
  };
}

/** Interpolates within a bucket, as Prometheus does. */
function quantileMs(before: Totals, after: Totals, quantile: number): number {
  const rank = quantile * (after.timed - before.timed);
  let [lowMs, below] = [0, 0];
  for (const [highMs, total] of after.atMost) {
    const count = total - (before.atMost.get(highMs) ?? 0);
    if (count >= rank) {
      return Number((lowMs + (highMs - lowMs) * (rank - below) / (count - below)).toPrecision(3));
    }
    [lowMs, below] = [highMs, count];
  }
  return lowMs;
}
