import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { queue } from "../../../cluster/services/messaging.ts";
import { placementOf } from "../../../cluster/services/queues/core/records.ts";
import { MAX_SKEW_MS } from "../../../cluster/store/core/clock_vote.ts";
import { storeNamespace } from "../../../cluster/store/core/keys.ts";
import { keyIn, partitionOf, PARTITIONS, type Process, replicaOf, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { type ClockFaults, HOUR_MS } from "./clock_faults.ts";
import { type TimeError, TimeGuarantee } from "./guarantee.ts";

const STORE = "expiring";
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
  /** The end of the call, in virtual time. */
  readonly writtenMs: number;
  /** In true time, from the end of the call. */
  readonly latestMs: number;
  /** The expiry that its leader stored, unless it had passed already. */
  readonly stampMs: number | undefined;
  /** Keys without a TTL, written to its partition before and after it. A loss of data takes one too. */
  readonly witnesses: readonly string[];
}

interface Task extends Deadline {
  readonly serial: number;
}

/** The period in which an entry is due, and how far an unknown stamp may have moved it. */
interface Expiry extends Pick<Entry, "earliestMs" | "latestMs"> {
  readonly unknown: TimeError;
}

/** The result of an operation, against a deadline. */
interface Finding {
  readonly isWrong: boolean;
  /** How far a wrong result would miss the deadline. */
  readonly errorMs: number;
  /** The part of that which the guarantee does not cover. */
  readonly excusedMs: number;
}

/** Checks that entries expire on time and that no delayed task runs early, while most clocks are right. */
export class ExpiryChecks implements Workload {
  readonly #world: ClusterWorld;
  readonly #clocks: ClockFaults;
  readonly #guarantee: TimeGuarantee;
  readonly #entries: Entry[] = [];
  /** When each task was acknowledged, in virtual time. */
  readonly #addedMs = new Map<number, number>();
  #taskCount = 0;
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
    const tasks = queue<Task>(process.cluster, "delayed");
    tasks.work(({ id, data }) => this.#ran(id, data));
    const add = async (delayMs: number) => {
      const serial = this.#taskCount++;
      await tasks.add({ ...this.#deadlineIn(delayMs), serial }, { delayMs });
      this.#addedMs.set(serial, this.#world.time.nowMs);
    };
    const act = () => {
      if (process.closing || this.#isOver) return false;
      const [draw, ms, entry] = [random(), pick(DURATIONS_MS), pick(this.#entries)];
      if (entry !== undefined) this.#start(this.#read(process, entry, pick(SOURCES)));
      if (draw < 0.2) this.#start(add(ms));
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
    const store = cluster.store(STORE);
    const newKey = () => keyIn(partition, `${this.#serial++}/`);
    const [before, key, after] = [newKey(), newKey(), newKey()];
    await store.set(before, true);
    const deadline = this.#deadlineIn(ttlMs);
    await store.set(key, true, { ttlMs });
    const [writtenMs, latestMs] = [this.#world.time.nowMs, this.#clocks.trueMs + ttlMs];
    const stampMs = this.#stampOf(key);
    await store.set(after, true);
    this.#entries.push({
      ...deadline,
      key,
      writtenMs,
      latestMs,
      stampMs,
      witnesses: [before, after],
    });
    if (this.#entries.length > MAX_ENTRIES) this.#entries.shift();
  }

  async #read(process: Process, entry: Entry, source: typeof SOURCES[number]): Promise<void> {
    const store = process.cluster.store(STORE);
    const what = `${entry.key}, read on ${process.name},`;
    const from = "from" in source ? source.from : undefined;
    // The guarantee covers members with a lease, and `nearest` needs none.
    if (from === "nearest" && !process.strategy?.holdsLease) return;
    const guarantee = this.#guarantee, partition = partitionOf(entry.key);
    const [readMs, readTrueMs] = [this.#world.time.nowMs, this.#clocks.trueMs];
    const isPresent = await store.get(entry.key, source) !== undefined;
    guarantee.afterInstant(); // its leader may have got the lease in this instant
    const { earliestMs, latestMs, unknown } = this.#expiryOf(entry);
    if (readTrueMs > latestMs) {
      const behindMs = Math.max(
        guarantee.errorOfLeaders(partition, readMs).behindMs,
        from === "leader" ? 0 : guarantee.errorOf(process, readMs).behindMs,
      );
      const [errorMs, excusedMs] = [readTrueMs - latestMs, unknown.aheadMs + behindMs];
      return this.#check(entry, { isWrong: isPresent, errorMs, excusedMs }, `${what} expired late`);
    }
    if (from === "nearest") return; // its replica may lag
    const errorMs = earliestMs - this.#clocks.trueMs;
    // Any leader since the write can have deleted it.
    let excusedMs = unknown.behindMs + guarantee.errorOfLeaders(partition, entry.startedMs).aheadMs;
    for (const key of isPresent ? [] : entry.witnesses) {
      if (!await store.get(key)) excusedMs = Infinity;
    }
    this.#check(entry, { isWrong: !isPresent, errorMs, excusedMs }, `${what} expired early`);
  }

  /** A wrong stamp counts as far as the guarantee permits it, so that the entry's reads can be checked. */
  #expiryOf({ key, startedMs, writtenMs, earliestMs, latestMs, stampMs }: Entry): Expiry {
    const error = this.#guarantee.errorOfLeaders(partitionOf(key), startedMs, writtenMs);
    if (stampMs === undefined) return { earliestMs, latestMs, unknown: error };
    const shiftMs = Math.max(-error.behindMs, Math.min(0, stampMs - earliestMs)) +
      Math.min(error.aheadMs, Math.max(0, stampMs - latestMs));
    const unknown = { aheadMs: 0, behindMs: 0 };
    return { earliestMs: earliestMs + shiftMs, latestMs: latestMs + shiftMs, unknown };
  }

  #stampOf(key: string): number | undefined {
    return this.#world.living.values()
      .map((one) =>
        replicaOf(one, partitionOf(key))?.replica.entries.peek(storeNamespace(STORE) + key)
      )
      .find((stored) => stored?.text)?.expiresAtMs;
  }

  #ran(id: string, task: Task): void {
    const errorUntil = (toMs?: number) =>
      this.#guarantee.errorOfLeaders(partitionOf(placementOf(id)), task.startedMs, toMs);
    const excusedMs = errorUntil(this.#addedMs.get(task.serial)).behindMs + errorUntil().aheadMs;
    const errorMs = task.earliestMs - this.#clocks.trueMs;
    this.#check(task, { isWrong: true, errorMs, excusedMs }, "a delayed task ran early");
  }

  #check(
    { startedMs }: Deadline,
    { isWrong, errorMs, excusedMs }: Finding,
    violation: string,
  ): void {
    const world = this.#world;
    world.count("operations");
    if (world.excused || (excusedMs > 0 && errorMs <= excusedMs + MAX_SKEW_MS)) return;
    world.count("checked");
    if (!isWrong || errorMs <= MAX_SKEW_MS) return;
    world.fail(`${violation} by ${errorMs.toFixed(0)} ms; it began at ${startedMs.toFixed(0)}`);
  }
}
