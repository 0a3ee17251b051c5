import type { State } from "../../../coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { queue } from "../../../messaging/mod.ts";
import { MAX_SKEW_MS } from "../../../store/core/clock_vote.ts";
import { keyIn, PARTITIONS, type Process, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { type ClockFaults, HOUR_MS } from "./clock_faults.ts";
import { TimeGuarantee } from "./guarantee.ts";

const DURATIONS_MS = [1_000, 30_000, HOUR_MS / 2];
const SOURCES = [{}, { from: "leader" }, { from: "nearest" }] as const;
const MAX_ENTRIES = 32;

/** An entry's TTL or a task's delay. */
interface Deadline {
  /** In virtual time. */
  readonly startedMs: number;
  /** In true time, from the start of the call. */
  readonly earliestMs: number;
}

interface Entry extends Deadline {
  readonly key: string;
  /** In true time, from the end of the call. */
  readonly latestMs: number;
  /** Keys without a TTL, written to its partition before and after it. A loss of data takes one too. */
  readonly witnesses: readonly string[];
}

/** Checks that entries expire on time and that no delayed task runs early, while most clocks are right. */
export class ExpiryChecks implements Workload {
  readonly #world: ClusterWorld;
  readonly #clocks: ClockFaults;
  readonly #guarantee: TimeGuarantee;
  readonly #entries: Entry[] = [];
  #serial = 0;
  #isOver = false;

  constructor(world: ClusterWorld, clocks: ClockFaults) {
    this.#world = world;
    this.#clocks = clocks;
    this.#guarantee = new TimeGuarantee(world, clocks);
  }

  committed(state: State): void {
    this.#guarantee.committed(state);
  }

  checkInvariants(): undefined {
    this.#guarantee.afterInstant();
  }

  async run(process: Process, random: Prng): Promise<void> {
    if (process.closing) return;
    const pick = <T>(items: readonly T[]) => items[Math.floor(random() * items.length)]!;
    const tasks = queue<Deadline>(process.cluster, "delayed");
    tasks.work(({ data }) =>
      this.#expect(data, data.earliestMs - this.#clocks.trueMs, "a delayed task ran early")
    );
    const act = () => {
      if (process.closing || this.#isOver) return false;
      const [draw, ms, entry] = [random(), pick(DURATIONS_MS), pick(this.#entries)];
      if (entry !== undefined) this.#start(this.#read(process, entry, pick(SOURCES)));
      if (draw < 0.2) this.#start(tasks.add(this.#deadlineIn(ms), { delayMs: ms }));
      else this.#start(this.#write(process, Math.floor(random() * PARTITIONS), ms));
      return true;
    };
    this.#clocks.resumeListeners.add((resumed) => resumed === process && act());
    while (act()) await sleep(process, random() * 250 * Math.max(1, this.#world.living.size));
  }

  async finish(): Promise<undefined> {
    this.#isOver = true;
    const [process] = this.#world.living.values();
    await Promise.all(this.#entries.map((entry) => this.#read(process!, entry, SOURCES[0])));
  }

  #start(call: Promise<unknown>): void {
    call.catch((error) => {
      if (error.name === "ClusterError" || error.name === "StoppedError") return;
      this.#world.fail(`a call failed: ${error}`);
    });
  }

  #deadlineIn(ms: number): Deadline {
    return { startedMs: this.#world.time.nowMs, earliestMs: this.#clocks.trueMs + ms };
  }

  async #write({ cluster }: Process, partition: number, ttlMs: number): Promise<void> {
    const store = cluster.store("expiring");
    const newKey = () => keyIn(partition, `${this.#serial++}/`);
    const [before, key, after] = [newKey(), newKey(), newKey()];
    await store.set(before, true);
    const deadline = this.#deadlineIn(ttlMs);
    await store.set(key, true, { ttlMs });
    const latestMs = this.#clocks.trueMs + ttlMs;
    await store.set(after, true);
    this.#entries.push({ ...deadline, key, latestMs, witnesses: [before, after] });
    if (this.#entries.length > MAX_ENTRIES) this.#entries.shift();
  }

  async #read(process: Process, entry: Entry, source: typeof SOURCES[number]): Promise<void> {
    const store = process.cluster.store("expiring");
    const what = `${entry.key}, read on ${process.name},`;
    const isNearest = "from" in source && source.from === "nearest";
    // The guarantee covers members with a lease, and `nearest` needs none.
    if (isNearest && !process.strategy?.holdsLease) return;
    const lateMs = this.#clocks.trueMs - entry.latestMs;
    if (await store.get(entry.key, source)) {
      return this.#expect(entry, lateMs, `${what} expired late`);
    }
    const earlyMs = entry.earliestMs - this.#clocks.trueMs;
    if (isNearest) return; // its replica may lag
    for (const key of entry.witnesses) if (!await store.get(key)) return;
    this.#expect(entry, earlyMs, `${what} expired early`);
  }

  #expect({ startedMs }: Deadline, errorMs: number, violation: string): void {
    this.#world.count("operations");
    if (this.#guarantee.lapsedMs >= startedMs) return;
    this.#world.count("checked");
    if (errorMs <= MAX_SKEW_MS) return;
    this.#world.fail(
      `${violation} by ${errorMs.toFixed(0)} ms; it began at ${startedMs.toFixed(0)}`,
    );
  }
}
