/**
 * Whole clusters in one process, in virtual time.
 *
 * @module
 */
import { types } from "node:util";
import { Streams } from "../../../kit/pure/prng.ts";
import { assertKnown, misuse } from "../../../kit/pure/options.ts";
import {
  type Backend,
  type Coordination,
  coordination,
  type SimulatedHost,
} from "../coordination.ts";
import { SimNetwork, type SimTransport } from "./network.ts";
import { EPOCH_MS, SimProcess } from "./process.ts";
import { VirtualTime } from "./virtual_time.ts";
import { loadModule } from "../../../kit/load_module.ts";

const ACTION = "make a cluster in memory";
/** Fencing tokens follow the wall clock. They grow from 2020 on, and must remain safe integers. */
const MIN_START_MS = /* @__PURE__ */ Date.UTC(2020, 0, 1);
const MAX_START_MS = /* @__PURE__ */ Date.UTC(2200, 0, 1) - 1;

/** A cluster in one process, in virtual time. */
export interface MemoryCoordination extends Coordination {
  /** The virtual wall time, which deadlines and schedules follow: milliseconds since 1970, as from `Date.now()`. */
  now(): number;
  /** Lets virtual time pass, and waits for the hooks that run in it: each up to 250 ms of real time. */
  advance(ms: number): Promise<void>;
  /**
   * Crashes a member, which loses its state. Peers see its connections and its port close. Its pending
   * and later calls reject with the `ClusterError` `failed`, its signals abort, and `close()` resolves.
   */
  crash(member: string): void;
  /** Suspends a member for `ms` milliseconds, like a blocked event loop. Its connections stay open, so its workers keep their tasks. */
  pause(member: string, ms: number): void;
  /** Partitions the network into these groups. Without groups, heals it. */
  split(...groups: readonly (readonly string[])[]): void;
}

/** Options of {@link memory}. */
export interface MemoryOptions {
  /** Equal seeds give equal runs. A non-negative safe integer. @default {1} */
  readonly seed?: number;
  /**
   * The wall time at which virtual time begins, which schedules and expiry follow. From 2020 to 2199.
   *
   * @default {new Date("2030-01-01T00:00:00Z")}
   */
  readonly startAt?: Date;
}

/**
 * Runs a cluster in one process and in virtual time, for tests: pass the same object to all
 * members. It runs the code of `raft()` and opens no port. Time advances automatically while a
 * member's call is awaited.
 *
 * @throws {TypeError} For an unknown option, or a `startAt` that is no `Date`.
 * @throws {RangeError} For a `startAt` that is invalid or out of range.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { assertEquals, assertNotEquals } from "@std/assert";
 *
 * const coordination = memory();
 * const join = (name: string) => Cluster.join({ name, coordination });
 * const [a, b, c] = [await join("a"), await join("b"), await join("c")];
 * await coordination.advance(10_000); // takes no time
 * assertEquals(a.members.length, 3);
 *
 * const leader = a.leader("user:42")!.name;
 * coordination.crash(leader);
 * await coordination.advance(10_000);
 * const survivor = [a, b, c].find(({ self }) => self.name !== leader)!;
 * assertNotEquals(survivor.leader("user:42")!.name, leader);
 * ```
 */
export function memory(options: MemoryOptions = {}): MemoryCoordination {
  assertKnown(ACTION, options, ["seed", "startAt"]);
  const world = new MemoryWorld(options.seed ?? 1, startMsOf(options), "halt");
  // Discovery lists the running members, so that any survivors can re-bootstrap.
  const discovery = { source: "memory", discover: () => Promise.resolve(world.addrs) };
  return inWorld("memory", {
    durable: false,
    load: async () => {
      const { MemoryStorage, RaftStrategy } = await loadModule(
        "cluster/coordination/raft/mod",
        () => import("../raft/mod.ts"),
      );
      return (strategyOptions) =>
        new RaftStrategy({
          ...strategyOptions,
          seeds: [],
          discovery,
          leaseMs: 2_500,
          stores: new MemoryStorage(),
        });
    },
  }, world);
}

/**
 * Runs any backend in its own simulated network. Here a crash kills the member's process, which could
 * otherwise still write to a disk or a database. That member's calls never settle.
 */
export function inMemory(name: string, backend: Backend, seed = 1): MemoryCoordination {
  return inWorld(name, backend, new MemoryWorld(seed, EPOCH_MS, "kill"));
}

function inWorld(name: string, backend: Backend, world: MemoryWorld): MemoryCoordination {
  return coordination(name, {
    ...backend,
    simulatedHost: (name) => world.place(name),
    hold: (work) => {
      if (work instanceof Promise) world.time.hold(work);
      return work;
    },
    holdForImport: (loading) => world.time.holdUntil(loading),
  }, {
    now: () => world.wallMs,
    advance: async (ms: number) => await world.time.advance(duration(ms)),
    crash: (member: string) => world.crash(member),
    pause: (member: string, ms: number) => world.of(member).process.pause(duration(ms)),
    split: (...groups: readonly (readonly string[])[]) => world.split(groups),
  });
}

function startMsOf({ startAt }: MemoryOptions): number {
  if (startAt === undefined) return EPOCH_MS;
  // Test runners replace the class `Date`, so `instanceof` would refuse some dates.
  if (!types.isDate(startAt)) {
    throw new TypeError(misuse(ACTION, "'startAt' must be a Date", startAt));
  }
  const startMs = startAt.getTime();
  if (startMs >= MIN_START_MS && startMs <= MAX_START_MS) return startMs;
  const rule = "'startAt' must be a valid date from 2020 to 2199";
  throw new RangeError(misuse(ACTION, rule, startAt.toJSON() ?? "Invalid Date"));
}

function duration(ms: number): number {
  if (Number.isFinite(ms) && ms >= 0) return ms;
  throw new RangeError(misuse("let time pass", "'ms' must be finite, and 0 or more", ms));
}

/** After `halt` the process outlives its network, since the test still awaits the member's calls. */
type CrashKind = "halt" | "kill";

/** Virtual time, a network and its hosts. */
class MemoryWorld {
  readonly time: VirtualTime = new VirtualTime();
  readonly #streams: Streams;
  readonly #network: SimNetwork;
  readonly #names = new Map<string, SimTransport>();
  /** Hosts whose member has begun to start. A bootstrap would wait forever for any other. */
  readonly #started = new WeakSet<SimTransport>();
  readonly #crashListeners = new WeakMap<SimTransport, () => void>();
  readonly #startMs: number;
  readonly #crashKind: CrashKind;
  #count = 0;

  constructor(seed: number, startMs: number, crashKind: CrashKind) {
    this.#crashKind = crashKind;
    this.#startMs = startMs;
    this.#streams = new Streams(seed);
    this.#network = new SimNetwork(this.time, this.#streams.named("network"));
  }

  get wallMs(): number {
    return this.#startMs + Math.floor(this.time.nowMs);
  }

  get addrs(): readonly string[] {
    return [...this.#network.places.values()].filter((place) => this.#started.has(place))
      .map(({ addr }) => addr);
  }

  of(name: string): SimTransport {
    const place = this.#names.get(name);
    if (place === undefined) throw new Error(`Cannot find a member named ${name}`);
    return place;
  }

  /** Creates a host with a new address, even for a known name. */
  place(name = `member-${this.#count + 1}`): SimulatedHost {
    const number = ++this.#count;
    const addr = `10.${number >> 16 & 255}.${number >> 8 & 255}.${number & 255}:7946`;
    for (const [one, place] of this.#names) {
      if (!this.#network.places.has(place.addr)) this.#names.delete(one); // it was closed
    }
    const seeds = [...this.#names.values()].map((place) => place.addr);
    const process = new SimProcess(this.time);
    process.setWall(this.#startMs - EPOCH_MS);
    const transport = this.#network.transport(addr, process);
    if (!this.#names.has(name)) this.#names.set(name, transport); // a second one is refused
    return {
      name,
      addr,
      seeds: [...seeds, addr],
      transport,
      clock: process.clock,
      wallMs: () => process.wallMs(),
      random: this.#streams.named(`${name} ${number}`),
      defer: (act) => this.time.defer(() => process.run(act)),
      starting: (start) => {
        const named = this.#names.get(name);
        if (named === undefined || !this.addrs.includes(named.addr)) {
          this.#names.set(name, transport);
        }
        this.#started.add(transport);
        start.catch(() => this.#started.delete(transport));
      },
      onCrash: (listener) =>
        transport.isDisconnected ? listener() : void this.#crashListeners.set(transport, listener),
      during: (promise) => this.time.during(promise),
    };
  }

  crash(name: string): void {
    const place = this.of(name);
    this.#names.delete(name);
    if (this.#crashKind === "kill") return this.#network.kill(place.addr);
    this.#network.disconnect(place.addr);
    this.#crashListeners.get(place)?.();
    place.process.resume();
  }

  split(groups: readonly (readonly string[])[]): void {
    const groupOf = new Map(
      groups.flatMap((group, i) => group.map((name) => [this.of(name).addr, i] as const)),
    );
    this.#network.reaches = (from, to) =>
      groups.length === 0 || from === to ||
      (groupOf.has(from) && groupOf.get(from) === groupOf.get(to));
    this.#network.changed();
  }
}
