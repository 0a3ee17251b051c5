/**
 * Visitors of a rate limiter that counts in its leaders' memory. Some responses are lost and some
 * attempts arrive twice, yet no hit may count twice, whichever members crash.
 *
 * @module
 */
import { type RateLimitStore, rateLimitStore } from "../../../adapters/rate-limit.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { isHit, REFUSED } from "../../../cluster/store/core/operation.ts";
import { MAX_PENDING_HIT_BYTES } from "../../../cluster/store/memory/partition_limits.ts";
import { onEngineStart, type Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

export const LIMIT = 20;
/** Longer than a run and its steps of clocks, so that no count expires. */
const WINDOW_MS = 3_600_000;
const MAX_REPEAT_DELAY_MS = 600;

/** The requests of one key. */
export interface Visitor {
  readonly key: string;
  sent: number;
  readonly counts: number[];
}

/** A limiter with `confirm: "leader"` on every member. */
export class Hits implements Workload {
  readonly world: ClusterWorld;
  readonly stores: Map<Process, RateLimitStore> = new Map();
  /** Whether responses are lost and attempts repeated. */
  isLossy: boolean = true;
  /** Reported at the end, since a run with two clusters is excused only then. */
  violation: string | undefined;
  /** These members name no limit, and have no room for pending hits, so they log every hit. */
  readonly #logging = new Set<Process>();
  readonly #loggingChance: number;
  #visitors = 0;
  #hasFaults = true;

  constructor(world: ClusterWorld) {
    this.world = world;
    this.#loggingChance = world.chance(0.3) ? 0.5 : 0;
    void this.load(() => this.#hasFaults);
  }

  get serving(): Process[] {
    return [...this.world.living.values()]
      .filter((one) => one.sim.awake && !one.closing && this.stores.has(one));
  }

  attach(process: Process, random: Prng): void {
    if (random() < this.#loggingChance) this.#logging.add(process);
    const later = (act: () => void) =>
      void process.sim.clock.setTimer(random() * MAX_REPEAT_DELAY_MS, act);
    onEngineStart(process.cluster, ({ data }) => {
      if (this.#logging.has(process)) data.replicas.usage.pendingHitBytes += MAX_PENDING_HIT_BYTES;
      const route = data.route.bind(data);
      data.route = (partition, hit, callback) => {
        const draw = this.isLossy && isHit(hit) ? random() : 1;
        if (draw > 0.3) return route(partition, hit, callback);
        const copy = { ...hit };
        const sendUnanswered = () => route(partition, copy, { resolve() {}, reject() {} });
        if (draw > 0.1) {
          later(sendUnanswered);
          return route(partition, hit, callback);
        }
        sendUnanswered();
        later(() => callback.resolve(REFUSED.interrupted));
      };
    });
  }

  run(process: Process): void {
    const store = rateLimitStore(process.cluster, { name: "hits", confirm: "leader" });
    store.init({ windowMs: WINDOW_MS, limit: this.#logging.has(process) ? undefined : LIMIT });
    this.stores.set(process, store);
  }

  endFaults(): void {
    this.#hasFaults = false;
  }

  visitor(): Visitor {
    return { key: `visitor ${++this.#visitors}`, sent: 0, counts: [] };
  }

  /** Sends one request to any member. It never settles if that member crashes. */
  async request(visitor: Visitor): Promise<void> {
    const { world, serving } = this;
    const store = this.stores.get(serving[world.int(serving.length)]!);
    if (store === undefined) return;
    visitor.sent++;
    await store.increment(visitor.key).then(({ totalHits }) => {
      world.count("checked");
      visitor.counts.push(totalHits);
      if (totalHits <= visitor.sent) return;
      this.violation ??=
        `counted too high: ${visitor.key} has ${totalHits} of ${visitor.sent} hits`;
    }, (error) => {
      if (error?.name === "ClusterError" || error?.name === "StoppedError") return;
      world.fail(`a request failed: ${error?.stack}`);
    });
  }

  /** Lets three visitors at a time make requests. Resolves to all, once their requests have ended. */
  async load(isRunning: () => boolean): Promise<Visitor[]> {
    const { world } = this;
    const visitors = [this.visitor(), this.visitor(), this.visitor()];
    const requests: Promise<void>[] = [];
    while (isRunning()) {
      await world.wait(world.random() * 40);
      if (world.chance(0.05)) visitors.push(this.visitor());
      requests.push(this.request(visitors.at(-1 - world.int(3))!));
    }
    await Promise.all(requests);
    return visitors;
  }
}
