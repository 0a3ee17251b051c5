import type { State } from "../../cluster/coordination/core/state.ts";
import type { Cluster } from "../../cluster/mod.ts";
import { SimNetwork } from "../../cluster/coordination/memory/network.ts";
import { SimProcess } from "../../cluster/coordination/memory/process.ts";
import { VirtualTime } from "../../cluster/coordination/memory/virtual_time.ts";
import { latestFailedAssertion } from "../../kit/pure/assert.ts";
import { type Prng, Streams } from "../../kit/pure/prng.ts";
import type { SimDisk } from "../disk/disk.ts";
import { checkMajorityLost } from "./bootstraps.ts";
import { Checker } from "./checker.ts";
import { Durability } from "./durability/durability.ts";
import type { PersistentStorage } from "./persistent_storage.ts";
import { memberIn } from "./member.ts";
import { generationOf, type Process } from "./process.ts";
import type { Scenario, Workload } from "./scenario.ts";
import { unsettled } from "./settled.ts";

/** A machine that runs a member's successive processes. */
export interface Slot {
  readonly name: string;
  readonly addr: string;
  readonly weight: number;
}

/** Machines, the network between them, and the members on them. */
export class ClusterWorld {
  readonly time: VirtualTime = new VirtualTime();
  readonly counts: Record<string, number> = {};
  readonly random: Prng;
  readonly slots: readonly Slot[];
  /** The addresses that every member is started with. */
  readonly seeds: readonly string[];
  readonly living: Map<string, Process> = new Map();
  /** Persistent storage by address; `undefined` without persistence. */
  readonly disks: Map<string, PersistentStorage> | undefined;
  readonly durability: Durability = new Durability(this);
  readonly streams: Streams;
  readonly network: SimNetwork;
  readonly #log: ((atMs: number, text: string) => void) | undefined;
  readonly #cut = new Set<string>();
  readonly #checker: Checker;
  readonly scenario: Scenario;
  readonly workloads: readonly Workload[];
  #incarnations = 0;
  /** The errors that members have caught in place of their processes. Any one fails the run. */
  readonly caughtErrors: unknown[] = [];
  /** The addresses behind a broken link between two sites, which {@link heal} does not repair. */
  remoteSite: ReadonlySet<string> = new Set();
  /** The cluster that an operator has replaced by `recover()`. */
  givenUp: string | undefined;
  #faultsEnded = false;

  constructor(seed: number, scenario: Scenario, log?: (atMs: number, text: string) => void) {
    this.scenario = scenario;
    this.#log = log;
    this.streams = new Streams(seed);
    this.random = this.streams.named("world");
    this.network = new SimNetwork(this.time, this.streams.named("network"));
    this.network.reaches = (from, to) => this.reaches(from, to);
    if (this.chance(0.3)) {
      const latency = this.streams.named("latency");
      const maxMs = 1 + 49 * this.random();
      this.network.latencyMs = () => maxMs * (0.1 + 0.9 * latency());
    } else this.network.latencyMs = () => 0.25; // messages sent together arrive together
    const size = scenario.members?.(this.streams) ??
      (this.chance(0.05) ? 10 : Math.max(scenario.minMembers ?? 0, 3 + this.int(4)));
    const withIdle = this.chance(0.2);
    this.slots = Array.from({ length: size }, (_, i) => ({
      name: "abcdefghij"[i]!,
      addr: `10.0.0.${i + 1}:1`,
      weight: withIdle && i % 3 === 2 ? 0 : 1,
    }));
    this.seeds = this.slots.slice(0, scenario.seeds?.(this.streams) ?? 3).map(({ addr }) => addr);
    this.disks = this.chance(scenario.diskChance ?? 0.35) ? new Map() : undefined;
    this.#checker = new Checker({
      living: () =>
        [...this.living.values()].filter((one) => !this.isGivenUp(one) && !this.#isApart(one)),
      seeds: this.seeds,
    });
    this.workloads = scenario.workloads(this);
    this.time.maxTurnsPerInstant = 10_000;
    const earlierFailure = latestFailedAssertion();
    this.time.afterEach = () => {
      if (latestFailedAssertion() !== earlierFailure) throw latestFailedAssertion();
      if (this.caughtErrors.length > 0) throw this.caughtErrors[0];
      if (this.durability.violation !== undefined) throw new Error(this.durability.violation);
      for (const workload of this.workloads) this.fail(workload.checkInvariants?.());
      this.#checker.check(this.time.nowMs, this.living.values());
    };
  }

  /** Whether logging is enabled. */
  get logs(): boolean {
    return this.#log !== undefined;
  }

  /** Adds a line to the log of a replay. */
  log(text: string): void {
    this.#log?.(this.time.nowMs, text);
  }

  /** Fails the run, unless `what` is `undefined`. */
  fail(what: string | undefined): void {
    this.#checker.fail(what);
  }

  /** A member observed a state. */
  committed(process: Process, state: State): void {
    if (state.cluster === this.givenUp || this.#isApart(process)) {
      process.state = state;
      return;
    }
    this.#checker.committed(process, state, this.time.nowMs);
    for (const workload of this.workloads) workload.committed?.(state, process);
  }

  /** A member has decided to re-bootstrap its cluster. */
  rebootstraps(process: Process): void {
    this.fail(checkMajorityLost(process, [...this.living.values()]));
  }

  /** Records a `recover()`. That cluster may run beside its successor, to which the usual checks now apply. */
  giveUp(cluster: string): void {
    this.givenUp = cluster;
    this.durability.harmed();
    this.#checker.recovered(cluster);
  }

  isGivenUp(process: Process): boolean {
    return this.givenUp !== undefined && generationOf(process) === this.givenUp;
  }

  #isApart(process: Process): boolean {
    return this.workloads.some((one) => one.isApart?.(process));
  }

  /** Breaks the link to a site. An empty one repairs it. */
  separate(site: readonly Slot[]): void {
    this.log(`the remote site is now [${site.map(({ name }) => name)}]`);
    this.remoteSite = new Set(site.map(({ addr }) => addr));
    this.network.changed();
  }

  /** Records a restore of one disk, or of all disks at `abandonedVersion`. */
  restored(abandonedVersion?: number): void {
    this.durability.harmed();
    this.#checker.restored(abandonedVersion);
  }

  /** The disks with the members' data, by address. */
  dataDisks(): ReadonlyMap<string, SimDisk> {
    return this.workloads.find((one) => one.dataDisks)?.dataDisks?.() ?? new Map(
      [...this.disks ?? []].flatMap(([addr, { data }]) => data.disk ? [[addr, data.disk]] : []),
    );
  }

  /** Whether traffic can flow in one direction. */
  reaches(from: string, to: string): boolean {
    if (this.remoteSite.has(from) !== this.remoteSite.has(to)) return false;
    return this.#cut.size === 0 || !this.#cut.has(`${from} ${to}`);
  }

  /** Whether a split brain was unavoidable. */
  get excused(): boolean {
    return this.#checker.excused;
  }

  /** The number of bootstraps and re-bootstraps. */
  get bootstraps(): number {
    return this.#checker.bootstraps;
  }

  /** Returns a random integer in `[0, below)`. */
  int(below: number): number {
    return Math.floor(this.random() * below);
  }

  /** Returns `true` with the given probability. */
  chance(probability: number): boolean {
    return this.random() < probability;
  }

  /** Logs an action and counts its first word. */
  report(text: string): void {
    this.count(text.split(/[ :]/, 1)[0]!);
    this.log(text);
  }

  /** Adds to a counter of the run. */
  count(kind: string, times = 1): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + times;
  }

  /** Whether a reason in health is about files that only an operator deletes. */
  isAboutFilesSetAside(reason: string): boolean {
    return this.disks !== undefined && reason.includes("has set aside");
  }

  /** Why the cluster or a workload has not converged. */
  unsettled(): string | undefined {
    const isExpected = (reason: string) =>
      this.isAboutFilesSetAside(reason) ||
      this.workloads.some(({ expectedReasons }) => expectedReasons?.test(reason));
    return unsettled([...this.living.values()], isExpected) ??
      this.workloads.map((one) => one.unsettled?.()).find((violation) => violation !== undefined);
  }

  /** Starts most members. */
  startSome(): void {
    for (const slot of this.slots) if (this.chance(0.9)) this.start(slot);
  }

  /** Starts all members that are down. */
  startAll(): void {
    for (const slot of this.slots) if (!this.living.has(slot.addr)) this.start(slot);
  }

  /** Ends all faults. */
  endFaults(): void {
    this.#faultsEnded = true;
    this.heal();
    for (const workload of this.workloads) workload.endFaults?.();
  }

  /** Blocks traffic in one direction. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from} ${to}`);
    for (const addr of [from, to]) this.#markFaulty(addr, Infinity);
  }

  /** Unblocks traffic in one direction. */
  reconnect(from: string, to: string): void {
    this.#cut.delete(`${from} ${to}`);
    this.network.changed();
  }

  /** Schedules a callback, which is skipped if the fault phase has ended. */
  after(ms: number, act: () => void): void {
    this.time.at(this.time.nowMs + ms, () => this.#faultsEnded || act());
  }

  /** Resolves after a virtual time, whatever happens to the members. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => void this.time.at(this.time.nowMs + ms, resolve));
  }

  /** Heals all network partitions. @returns Whether there were any. */
  heal(): boolean {
    if (this.#cut.size === 0) return false;
    for (const pair of this.#cut) {
      for (const addr of pair.split(" ")) this.#markFaulty(addr, this.time.nowMs, true);
    }
    this.#cut.clear();
    this.network.changed();
    return true;
  }

  /** Partitions a process from all others. */
  isolate({ addr }: Process): void {
    for (const other of this.slots) {
      if (other.addr === addr) continue;
      this.cut(addr, other.addr);
      this.cut(other.addr, addr);
    }
  }

  /** Pauses a process. With `suspended`, its monotonic clock stops too. */
  pause(process: Process, ms: number, suspended: boolean): void {
    process.sim.pause(ms, { suspended });
    process.pausedUntilMs = Math.max(process.pausedUntilMs, this.time.nowMs + ms);
    this.#markFaulty(process.addr, this.time.nowMs + ms);
  }

  #markFaulty(addr: string, untilMs: number, over = false): void {
    const process = this.living.get(addr);
    if (process === undefined) return;
    process.healthySinceMs = Math.max(
      over ? process.pausedUntilMs : process.healthySinceMs,
      untilMs,
    );
  }

  /** Crashes a process. */
  kill(process: Process): void {
    this.living.delete(process.addr);
    this.network.kill(process.addr);
    // A member that has halted is no longer on the network.
    process.sim.kill();
    for (const workload of this.workloads) workload.killed?.(process);
  }

  /** Shuts a process down gracefully. */
  end(process: Process, how: "close" | "leave"): void {
    if (process.closing || !process.sim.awake) return;
    process.closing = true;
    process.cluster[how]().then(() => {
      if (this.living.get(process.addr) !== process) return;
      this.log(`closed ${process.name}`);
      this.living.delete(process.addr);
    }, (error) => this.#checker.fail(`${how}() of ${process.name} failed: ${error}`));
  }

  /** Starts an operation on a member, which must eventually settle. */
  call(process: Process, what: string, act: (cluster: Cluster) => Promise<unknown>): void {
    const name = `${what} since ${this.time.nowMs.toFixed(0)}`;
    process.calls.add(name);
    act(process.cluster).then(() => "done", (error) => {
      if (error?.name !== "ClusterError" && error?.name !== "StoppedError") {
        this.#checker.fail(`${what} of ${process.name} failed: ${error}`);
      }
      return String(error);
    }).then((outcome) => {
      process.calls.delete(name);
      this.log(`  ${process.name}: ${name}: ${outcome}`);
    });
  }

  /** Starts a process. */
  start(slot: Slot): void {
    const { name, addr, weight } = slot;
    this.report(`starts ${name}`);
    const sim = new SimProcess(this.time, 1 - this.random() * 0.09);
    const random = this.streams.named(`${name} ${++this.#incarnations}`);
    const cluster = memberIn(this, { slot, sim, random, process: () => process });
    const isCut = [...this.#cut].some((pair) => pair.split(" ").includes(addr));
    const process: Process = {
      name,
      addr,
      weight,
      sim,
      cluster,
      data: new Map(),
      strategy: undefined,
      state: undefined,
      closing: false,
      healthySinceMs: isCut ? Infinity : this.time.nowMs,
      drained: undefined,
      pausedUntilMs: 0,
      calls: new Set(),
    };
    this.living.set(addr, process);
    this.#checker.follow(process);
    for (const workload of this.workloads) workload.attach?.(process, random);
    cluster.start().then(() => {
      this.log(`started ${name}`);
      for (const workload of this.workloads) {
        Promise.resolve().then(() => workload.run?.(process, random))
          .catch((error) => this.fail(`the workload of ${name} failed: ${error?.stack ?? error}`));
      }
    }, (error) => {
      this.log(`start of ${name} failed: ${error}`);
      if (this.living.get(addr) === process) this.living.delete(addr);
      const isExpected = this.workloads.some((one) => one.expectsRefusal?.(process, error));
      if (!process.closing && error?.name !== "StoppedError" && !isExpected) {
        this.#checker.fail(`${name} could not start: ${error}`);
      }
    });
  }
}
