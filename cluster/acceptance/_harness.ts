// @ts-nocheck: test code
/**
 * Machines `a` to `z` at fixed addresses in virtual time, for what `memory()` hides: seeds, names, disks and clocks.
 *
 * @module
 */
import * as runtimeModule from "../create_runtime.ts";
import { preloadRuntime } from "../local_lifecycle.ts";
import { assert } from "@std/assert";
import { Streams } from "../../kit/pure/prng.ts";
import { PersistentStorage } from "../../sim/cluster/persistent_storage.ts";
import { Cluster } from "../cluster.ts";
import { coordination } from "../coordination/coordination.ts";
import type { ClusterOptions } from "../options.ts";
import { RaftStrategy, type RaftStrategyOptions } from "../coordination/raft/raft_strategy.ts";
import { GossipStrategy } from "../coordination/gossip/gossip_strategy.ts";
import { MemoryStorage } from "../coordination/storage/member_storage.ts";
import { EVENT_TYPES } from "../member/monitoring/event_map.ts";
import { SimNetwork } from "../coordination/memory/network.ts";
import { SimProcess } from "../coordination/memory/process.ts";
import { VirtualTime } from "../coordination/memory/virtual_time.ts";
import { rerouted } from "../start/network/rerouted.ts";
import { withThread } from "../thread/join.ts";

preloadRuntime(runtimeModule);

/** How a member is started. */
export interface StartOptions extends Partial<ClusterOptions> {
  /** @default {the addresses of a, b and c} */
  readonly seeds?: readonly string[];
  /** Another machine than that of its name. */
  readonly on?: string;
  /** The address that it advertises, if that is not its machine's. @default {no check runs} */
  readonly advertises?: string;
  /** Whether its name only identifies its disk in the test. */
  readonly isUnnamed?: boolean;
  readonly disk?: boolean;
  /** Whether it runs `gossip()` in place of `raft()`. */
  readonly gossips?: boolean;
  readonly thread?: boolean;
  readonly raft?: Partial<RaftStrategyOptions>;
  /** Gets the errors that the member catches. @default {they fail the test} */
  readonly onFault?: (error: unknown) => void;
}

/** One process. */
export interface Running {
  readonly cluster: Cluster;
  readonly sim: SimProcess;
  /** With `thread`, the application's. */
  readonly application: SimProcess;
  readonly started: Promise<void>;
  /** Warnings and errors. */
  readonly log: string[];
  /** Such as `join b` and `healthChange critical`. */
  readonly events: string[];
  readonly strategy: RaftStrategy;
}

export const addrOf = (name: string): string => `10.0.0.${name.charCodeAt(0) - 96}:1`;
export const namesOf = (members: Cluster["members"]): string =>
  members.map(({ name }) => name).join("");
export const ledBy = ({ cluster }: Running): number =>
  cluster.partitions.filter(({ id }) => cluster.isLeader(id)).length;
export const untilAborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));

/** Fails unless a member says something, in its health and in its log. */
export function assertSays({ cluster, log }: Running, text: RegExp): void {
  for (const lines of [cluster.health.reasons, log]) {
    assert(lines.some((line) => text.test(line)), `${text} is not in: ${lines.join("\n")}`);
  }
}

/** As in a container, the advertised address leads to the member itself. */
function withLocalAddress(transport, advertised, addr) {
  if (advertised === undefined) return transport;
  return rerouted(transport, (to) => to === advertised ? addr : to);
}

/** The machines. Several names are given as one text: `abc`. */
export class Machines {
  readonly time: VirtualTime = new VirtualTime();
  readonly network: SimNetwork;
  readonly #streams: Streams;
  readonly #options: StartOptions;
  readonly #running = new Map<string, Running>();
  readonly #disks = new Map<string, PersistentStorage>();
  #starts = 0;

  /** @param options For all members. */
  constructor(options: StartOptions = {}, seed = 1) {
    this.#options = options;
    this.#streams = new Streams(seed);
    this.network = new SimNetwork(this.time, this.#streams.named("network"));
  }

  /** A cluster that has settled, with no events heard yet. */
  static async with(names: string, options: StartOptions = {}): Promise<Machines> {
    const machines = new Machines({ seeds: [...names.slice(0, 3)].map(addrOf), ...options });
    for (const name of names) machines.start(name);
    await machines.advance(4_000);
    // The only seed listens for two leases first.
    if (machines.all.every(({ cluster }) => cluster.members.length === 0)) {
      await machines.advance(4_000);
    }
    machines.assertOneCluster(names);
    for (const { events } of machines.all) events.length = 0;
    return machines;
  }

  get all(): readonly Running[] {
    return [...this.#running.values()];
  }

  of(name: string): Running {
    return this.#running.get(name)!;
  }

  diskOf(name: string): PersistentStorage {
    return this.#disks.get(name)!;
  }

  advance(ms: number): Promise<void> {
    return this.time.advance(ms);
  }

  /** Lets time pass until something holds, which it must within so long. */
  async within(ms: number, holds: () => boolean, stepMs = 25): Promise<void> {
    for (const endMs = this.time.nowMs + ms; !holds(); await this.advance(stepMs)) {
      assert(this.time.nowMs < endMs, `not within ${ms} ms: ${holds}`);
    }
  }

  kill(names: string): void {
    for (const name of names) {
      this.network.kill(this.of(name).cluster.self.addr);
      this.#running.delete(name);
    }
  }

  /** Kills the members, and starts them again with empty disks. */
  wipe(names: string): void {
    this.kill(names);
    for (const name of names) {
      this.#disks.delete(name);
      this.start(name);
    }
  }

  /** Partitions the named members from the rest. Without names, heals the network. */
  split(names = ""): void {
    const side = [...names].map(addrOf);
    this.network.reaches = (from, to) => side.includes(from) === side.includes(to);
    this.network.changed();
  }

  /** Fails unless just these live, see each other, and lead each partition once. */
  assertOneCluster(names: string): void {
    const all = [...names].map((name) => this.of(name));
    for (const { cluster: { self, members, health, partitions } } of all) {
      const live = namesOf(members.filter(({ live }) => live));
      assert(live === names && health.ready, `${self.name} sees ${live}: ${health.reasons}`);
      for (const { id } of partitions) {
        assert(
          all.filter(({ cluster }) => cluster.isLeader(id)).length === 1,
          `partition ${id} has not one leader`,
        );
      }
    }
  }

  start(name: string, options: StartOptions = {}): Running {
    const {
      seeds = [..."abc"].map(addrOf),
      on = name,
      advertises,
      isUnnamed = false,
      disk = false,
      gossips = false,
      thread = false,
      raft,
      onFault = (error) =>
        this.time.defer(() => {
          throw error;
        }),
      ...own
    } = {
      ...this.#options,
      ...options,
    };
    const { time } = this;
    const addr = addrOf(on);
    const sim = new SimProcess(time);
    const application = new SimProcess(time);
    if (disk && !this.#disks.has(name)) this.#disks.set(name, new PersistentStorage());
    const kept = disk
      ? { stores: this.#disks.get(name)!, dir: "./data" }
      : { stores: new MemoryStorage() };
    const log: string[] = [];
    const events: string[] = [];
    const write = (message: string, fields?: object) =>
      void log.push(fields ? `${message} ${JSON.stringify(fields)}` : message);
    let strategy: RaftStrategy;
    const settings: ClusterOptions = {
      ...!isUnnamed && { name },
      advertiseAddr: addr,
      partitions: 12,
      logger: { debug: () => {}, info: () => {}, warn: write, error: write },
      coordination: coordination("simulated", {
        durable: disk,
        hasConsensus: !gossips,
        load: () =>
          Promise.resolve((around) =>
            strategy = gossips
              ? new GossipStrategy(around)
              : new RaftStrategy({ ...around, leaseMs: 2_500, ...kept, ...raft })
          ),
        simulatedHost: () => ({
          name: isUnnamed ? advertises ?? addr : name,
          addr: advertises ?? addr,
          checksAddress: advertises !== undefined,
          seeds,
          transport: withLocalAddress(this.network.transport(addr, sim), advertises, addr),
          clock: sim.clock,
          wallMs: () => sim.wallMs(),
          random: this.#streams.named(`start ${++this.#starts}`),
          defer: (act) => time.defer(() => sim.run(act)),
          openDisk: disk
            ? this.#disks.get(name)!.data.opener(this.#streams.named(`disk ${this.#starts}`))
            : undefined,
          onFault,
          during: (promise) => promise,
          thread: !thread ? undefined : {
            application: {
              clock: application.clock,
              wallMs: () => sim.wallMs(),
              random: this.#streams.named(`thread ${this.#starts}`),
              defer: (act) => time.defer(() => application.run(act)),
            },
            deliver: (to, act) => time.defer(() => (to === "engine" ? sim : application).run(act)),
          },
        }),
      }),
      ...own,
    };
    const cluster = new Cluster(thread ? withThread(Cluster, { ...settings, thread }) : settings);
    for (const type of EVENT_TYPES) {
      cluster.addEventListener(type, ({ detail }) => {
        const about = "member" in detail
          ? detail.member.name
          : "status" in detail
          ? detail.status
          : "";
        events.push(`${type} ${about}`.trim());
      });
    }
    const started = cluster.start([]);
    started.catch(() => {});
    const running = {
      cluster,
      sim,
      application,
      started,
      log,
      events,
      get strategy() {
        return strategy;
      },
    };
    if (!this.#running.has(name)) this.#running.set(name, running);
    return running;
  }
}
