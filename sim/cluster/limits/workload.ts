/**
 * Clients of a rate limiter with a tolerance. Some stay within the limit, and must never be counted
 * higher than they asked. Others flood, and must not pass more than the limit and its tolerance,
 * whichever members crash, close or join.
 *
 * @module
 */
import { type RateLimitStore, rateLimitStore } from "../../../adapters/rate-limit.ts";
import { limiterKey } from "../../../adapters/rate-limit/local_limiter.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { storeNamespace } from "../../../cluster/store/core/keys.ts";
import { Losses } from "../losses.ts";
import { partitionOf, type Process, replicaOf } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { EXCESS, LIMIT, runDrills, TIMEOUT_MS, WINDOW_MS } from "./drills.ts";

const NAME = "limits";
const EPOCH_MS = Date.UTC(2030, 0, 1);
/** Wall clocks differ by up to this. A step of a clock is outside the limiter's guarantees. */
const SKEW_MS = 20;
const MARGIN_MS = 2 * SKEW_MS + 2;
const GRANTS_KEY = limiterKey(NAME, {
  windowMs: WINDOW_MS,
  limit: LIMIT,
  excess: EXCESS,
  confirm: "all",
});

/** A client that floods. Times are the world's. */
interface Flood {
  readonly key: string;
  readonly passes: { readonly startMs: number; readonly endMs: number }[];
  /** As the replicas stored them. */
  readonly windowEndsMs: Set<number>;
  /** When its partition lost data. */
  lostMs: number;
}

/** A workload that checks a limiter's bounds with both modest and flooding clients. */
export class Limits implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  readonly #timeoutMs: number | undefined;
  readonly #stores = new Map<Process, RateLimitStore>();
  readonly #floods: Flood[] = [];
  readonly #onKill = new Map<Process, Set<() => void>>();
  /** From then on, members may have been granted the tolerance twice. */
  #grantsLostMs = Infinity;
  #keys = 0;
  #isRunning = true;
  #stopped: Promise<void> | undefined;
  /** Reported at the end, since a run with two clusters is excused only then. */
  #violation: string | undefined;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#losses = new Losses(world.living);
    this.#timeoutMs = world.chance(0.5) ? TIMEOUT_MS : undefined;
    for (let i = 0; i < 2; i++) void this.#flood();
    for (let i = 0; i < 6; i++) void this.#stayWithinLimit();
  }

  attach(process: Process, random: Prng): void {
    const skewMs = SKEW_MS * random();
    process.sim.wallMs = () => EPOCH_MS + this.#world.time.nowMs + skewMs;
    this.#onKill.set(process, new Set());
  }

  run(process: Process): void {
    const store = rateLimitStore(process.cluster, {
      name: NAME,
      tolerance: EXCESS / LIMIT,
      ...this.#timeoutMs && { timeoutMs: this.#timeoutMs },
    });
    store.init({ windowMs: WINDOW_MS, limit: LIMIT });
    this.#stores.set(process, store);
  }

  killed(process: Process): void {
    for (const listener of this.#onKill.get(process)!) listener();
  }

  committed(state: State): void {
    const lost = this.#losses.committed(state);
    if (lost.includes(partitionOf(GRANTS_KEY))) {
      this.#grantsLostMs = Math.min(this.#grantsLostMs, this.#world.time.nowMs);
    }
    for (const flood of this.#floods) {
      if (!lost.includes(partitionOf(flood.key))) continue;
      flood.lostMs = Math.min(flood.lostMs, this.#world.time.nowMs);
    }
  }

  endFaults(): void {
    this.#stopped = this.#sleep(WINDOW_MS).then(() => void (this.#isRunning = false));
  }

  async finish(): Promise<string | undefined> {
    await this.#stopped;
    for (const flood of this.#floods) this.#checkWindows(flood);
    return this.#violation ?? await runDrills({
      world: this.#world,
      stores: this.#stores,
      request: (process, key) => this.#request(process, key),
      sleep: (ms) => this.#sleep(ms),
    });
  }

  #sleep(ms: number): Promise<void> {
    const { time } = this.#world;
    return new Promise((resolve) => void time.at(time.nowMs + ms, resolve));
  }

  #serving(): Process[] {
    return [...this.#world.living.values()].filter((one) => one.sim.awake && this.#stores.has(one));
  }

  #pick(): Process | undefined {
    const serving = this.#serving();
    return serving[this.#world.int(serving.length)];
  }

  #request(process: Process, key: string): Promise<number | undefined> {
    const listeners = this.#onKill.get(process)!;
    return new Promise((resolve) => {
      const end = (totalHits?: number): void => (listeners.delete(end), resolve(totalHits));
      listeners.add(end);
      this.#stores.get(process)!.increment(key).then(({ totalHits }) => end(totalHits), (error) => {
        if (error?.name !== "ClusterError" && error?.name !== "StoppedError") {
          this.#world.fail(`a request at ${process.name} failed: ${error?.stack}`);
        }
        end();
      });
    });
  }

  /** Sends up to the limit, waits for a window, and starts again. */
  async #stayWithinLimit(): Promise<void> {
    const world = this.#world;
    await Promise.resolve();
    for (let key = `calm ${++this.#keys}`; this.#isRunning;) {
      const requests: Promise<number | undefined>[] = [];
      const total = world.chance(0.3) ? LIMIT : 1 + world.int(12);
      let process: Process | undefined;
      while (requests.length < total && this.#isRunning) {
        await this.#sleep(world.random() * 3_000 / total);
        if (!this.#serving().includes(process!) || world.chance(0.4)) process = this.#pick();
        if (process === undefined) continue;
        const { name } = process;
        requests.push(
          this.#request(process, key).then((totalHits) => {
            if (totalHits !== undefined) world.count("checked");
            if (totalHits! > requests.length) {
              this.#violation ??= `counted too high: ${key} has ${totalHits} hits at ` +
                `${name} after ${requests.length} requests, at ${world.time.nowMs}`;
            }
            return totalHits;
          }),
        );
      }
      // A request that failed may still be counted at any time, as without a tolerance.
      if ((await Promise.all(requests)).includes(undefined)) key = `calm ${++this.#keys}`;
      else await this.#sleep(WINDOW_MS + MARGIN_MS);
    }
  }

  /** Sends bursts, to one member for a while, so that the counts of the others become stale. */
  async #flood(): Promise<void> {
    const world = this.#world;
    let flood: Flood | undefined;
    let process: Process | undefined;
    await Promise.resolve();
    while (this.#isRunning) {
      await this.#sleep(world.random() * 160);
      if (flood === undefined || flood.lostMs < Infinity) {
        const key = `flood ${++this.#keys}`;
        this.#floods.push(flood = { key, passes: [], windowEndsMs: new Set(), lostMs: Infinity });
      }
      this.#observeWindow(flood);
      if (!this.#serving().includes(process!) || world.chance(0.2)) process = this.#pick();
      const { key, passes } = flood;
      const startMs = world.time.nowMs;
      for (let left = process ? world.int(16) : 0; left > 0; left--) {
        void this.#request(process!, key).then((totalHits) => {
          if (totalHits! <= LIMIT) passes.push({ startMs, endMs: world.time.nowMs });
        });
      }
    }
  }

  #observeWindow({ key, windowEndsMs }: Flood): void {
    for (const process of this.#world.living.values()) {
      const entries = replicaOf(process, partitionOf(key))?.replica.entries;
      const endMs = entries?.peek(storeNamespace(NAME) + key).expiresAtMs ?? Infinity;
      if (endMs < Infinity) windowEndsMs.add(endMs - EPOCH_MS);
    }
  }

  #checkWindows({ key, passes, windowEndsMs, lostMs }: Flood): void {
    for (const windowEndMs of windowEndsMs) {
      const fromMs = windowEndMs - WINDOW_MS + MARGIN_MS;
      const toMs = Math.min(windowEndMs - MARGIN_MS, lostMs - 1);
      const { length } = passes.filter(({ startMs, endMs }) => startMs >= fromMs && endMs <= toMs);
      const extra = toMs >= this.#grantsLostMs ? EXCESS : 0;
      this.#world.count("checked", length);
      if (length > LIMIT) this.#world.count("tolerated");
      if (length <= LIMIT + EXCESS + extra) continue;
      this.#violation ??= `too many passed: ${length} requests of ${key} from ${fromMs} to ` +
        `${toMs}, where lost grants allow ${extra} more`;
    }
  }
}
