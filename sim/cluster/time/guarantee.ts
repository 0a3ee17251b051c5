import { memberNamed, type State } from "../../../cluster/coordination/core/state.ts";
import { PARTITIONS, type Process, TIMES } from "../process.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import type { ClockFaults } from "./clock_faults.ts";

const INTERVAL_MS = 20;
/** A member needs this long to reconnect, or to compare its clock. */
const SETTLE_MS = 2 * TIMES.leaseMs;

/** Bounds on the difference between a member's time and the true one. */
export interface TimeError {
  readonly aheadMs: number;
  readonly behindMs: number;
}

/** A period in which a member held a lease, and may have been wrong. */
interface Lapse extends TimeError {
  readonly fromMs: number;
  toMs: number;
}

interface Knowledge {
  /** The last time at which it did not reach a majority of right clocks. */
  minorityMs: number;
  /** The last time at which it had no lease. */
  unleasedMs: number;
  /** `ClockFaults.sleptMs` at its start, or when it last had that majority for long enough. */
  sleptMs: number;
  status: "new" | "informed" | "misled";
  /** The time of `sleptMs`. */
  sinceMs: number;
  wasInformed: boolean;
  /** The start of its last wait for peers, with `ClockFaults.sleptMs` then. */
  wait?: { readonly sinceMs: number; readonly sleptMs: number };
  readonly lapses: Lapse[];
}

/** Finds the periods in which a member may be wrong about the time, and by how much. It does not look at the members' votes. */
export class TimeGuarantee {
  /** By partition. */
  readonly #leaderLapses: readonly Lapse[][] = Array.from({ length: PARTITIONS }, () => []);
  readonly #world: ClusterWorld;
  readonly #clocks: ClockFaults;
  readonly #knowledge = new WeakMap<Process, Knowledge>();
  readonly #leasedStates = new WeakMap<Process, State | undefined>();
  /** The last time at which each pair of addresses was partitioned. */
  readonly #cutMs = new Map<string, number>();
  /** The first version with three members, by cluster. */
  readonly #grownVersions = new Map<string, number>();

  constructor(world: ClusterWorld, clocks: ClockFaults) {
    this.#world = world;
    this.#clocks = clocks;
    this.#tick();
  }

  committed({ cluster, members, version }: State): void {
    if (members.length < 3 || this.#grownVersions.has(cluster)) return;
    this.#grownVersions.set(cluster, version);
  }

  /** How wrong the leaders of a partition may have been in a period of virtual time. */
  errorOfLeaders(partition: number, fromMs: number, toMs: number = Infinity): TimeError {
    return worstOf(this.#leaderLapses[partition]!, fromMs, toMs);
  }

  /** How wrong a member may have been since a virtual time. */
  errorOf(process: Process, sinceMs: number): TimeError {
    return worstOf(this.#knowledge.get(process)?.lapses ?? [], sinceMs, Infinity);
  }

  /** Judges the members whose state or lease is new, as either may last for less than a tick. */
  afterInstant(): void {
    for (const process of this.#world.living.values()) {
      const state = process.sim.awake && process.strategy?.holdsLease ? process.state : undefined;
      if (state === this.#leasedStates.get(process)) continue;
      this.#leasedStates.set(process, state);
      this.#judge(process);
    }
  }

  #tick(): void {
    const world = this.#world, { time, slots } = world;
    for (const { addr: a } of slots) {
      for (const { addr: b } of slots) {
        if (!world.reaches(a, b) || !world.reaches(b, a)) this.#cutMs.set(a + b, time.nowMs);
      }
    }
    for (const process of world.living.values()) this.#judge(process);
    time.at(time.nowMs + INTERVAL_MS, () => this.#tick());
  }

  #judge(process: Process): void {
    const { time: { nowMs }, living } = this.#world;
    const { state, sim, strategy, addr } = process;
    const { sleptMs } = this.#clocks;
    const known: Knowledge = this.#knowledge.get(process) ??
      {
        minorityMs: nowMs,
        unleasedMs: nowMs,
        sleptMs,
        status: "new",
        sinceMs: nowMs,
        wasInformed: false,
        lapses: [],
      };
    this.#knowledge.set(process, known);
    if (state === undefined || !sim.awake || !strategy?.holdsLease) {
      known.minorityMs = nowMs;
      known.unleasedMs = nowMs;
      return;
    }
    const peers = [...living.values()]
      .filter((one) => one !== process && memberNamed(state, one.name)?.session);
    const reached = peers.filter((one) =>
      one.sim.awake && nowMs - (this.#cutMs.get(addr + one.addr) ?? -Infinity) > SETTLE_MS
    );
    const errorMsOf = (one: Process) => this.#clocks.errorMsOf(one);
    const errorsMs = [process, ...peers].map(errorMsOf).filter((ms) => ms !== 0);
    const right = [process, ...reached].filter((one) => errorMsOf(one) === 0).length;
    const half = Math.max(3, state.members.length) / 2;
    const hadThree = state.version >= (this.#grownVersions.get(state.cluster) ?? Infinity);
    const hasData = state.partitions.some(({ storeGeneration }) => storeGeneration !== undefined);
    if (right <= half || !hadThree || !hasData) known.minorityMs = nowMs;
    if (nowMs - known.minorityMs > SETTLE_MS) {
      Object.assign(known, { sleptMs, sinceMs: nowMs, status: "informed", wasInformed: true });
    }

    const isEarliestRight = right > 0 && errorsMs.every((ms) => ms > 0);
    // The only member cannot tell a step forward from a suspend.
    const seemsAsleep = state.members.length === 1 && errorMsOf(process) > 0;
    const needsNoMajority = known.sleptMs === sleptMs && !seemsAsleep && errorsMs.length < half &&
      (known.status === "informed" || isEarliestRight);
    // A suspend during the wait does not prolong it, or a clock that keeps jumping would stall all calls.
    const hasSleptInWait = known.wait !== undefined && known.wait.sleptMs !== sleptMs &&
      known.unleasedMs - known.wait.sinceMs < 2 * TIMES.leaseMs;
    const awaitsPeers = peers.length === 0 && state.members.length > 1 && !hasSleptInWait &&
      nowMs - known.unleasedMs < TIMES.leaseMs / 2;
    if (awaitsPeers) known.wait = { sinceMs: known.unleasedMs, sleptMs };
    const mayErr = hadThree
      ? right <= half && !awaitsPeers && !needsNoMajority
      : errorsMs.length > 0;
    if (mayErr && known.status !== "misled") {
      this.#world.report(`exempts ${process.name}, which reaches ${right} right clocks`);
      known.status = "misled";
    }
    if (known.status !== "misled") return;
    const error = this.#boundOf(process, known);
    record(known.lapses, error, nowMs);
    state.partitions.forEach(({ leader }, partition) => {
      if (leader?.member === strategy.member) record(this.#leaderLapses[partition]!, error, nowMs);
    });
  }

  /**
   * Without a majority, a member keeps the last majority's time, which misses a suspend, or takes the
   * earliest clock. It gets ahead only by its own clock, or by several that are ahead.
   */
  #boundOf(process: Process, { sinceMs, sleptMs, wasInformed }: Knowledge): TimeError {
    const errorsOf = (slot: Slot) => this.#clocks.errorsMsSince(slot, sinceMs - SETTLE_MS);
    const all = this.#world.slots.map(errorsOf), own = errorsOf(process);
    const decisiveMs = (sign: number, minClocks: number) => {
      const wrong = all.map((errorsMs) => Math.max(...errorsMs.map((ms) => sign * ms)))
        .filter((ms) => ms > 0);
      return wrong.length < minClocks ? 0 : Math.max(...wrong);
    };
    const steppedMs = own.slice(1).reduce((sum, ms, i) => sum + Math.max(0, ms - own[i]!), 0);
    return {
      behindMs: decisiveMs(-1, wasInformed ? 2 : 1) + this.#clocks.sleptMs - sleptMs,
      aheadMs: Math.max(decisiveMs(1, 2), wasInformed ? 0 : own[0]!) + steppedMs,
    };
  }
}

function record(lapses: Lapse[], error: TimeError, nowMs: number): void {
  const last = lapses.at(-1);
  const continues = last?.aheadMs === error.aheadMs && last.behindMs === error.behindMs &&
    nowMs - last.toMs < 2 * INTERVAL_MS;
  if (continues) last.toMs = nowMs;
  else lapses.push({ ...error, fromMs: nowMs, toMs: nowMs });
}

/** A lapse can begin and end between two judgements. */
function worstOf(lapses: readonly Lapse[], fromMs: number, toMs: number): TimeError {
  const during = lapses.filter((one) =>
    one.fromMs - INTERVAL_MS <= toMs && one.toMs + INTERVAL_MS >= fromMs
  );
  return {
    aheadMs: Math.max(0, ...during.map(({ aheadMs }) => aheadMs)),
    behindMs: Math.max(0, ...during.map(({ behindMs }) => behindMs)),
  };
}
