import type { Address, GossipStrategy } from "../gossip/strategy.ts";
import { swim } from "../gossip/swim/swim.ts";
import type { Algorithm } from "../shard/placement.ts";
import { ring } from "../shard/ring.ts";
import { type Cluster, clusterOf } from "./cluster.ts";
import type { MemberProcess } from "./process/member_process.ts";
import { ViolationError } from "./violation.ts";
import { Member, type WorldNode } from "./world_node.ts";
import { assertOptions } from "../kit/pure/arguments.ts";

/** Options of {@link world}. */
export interface WorldOptions {
  /** Random seed, a non-negative integer. The same seed and calls give the same run. @default {1} */
  readonly seed?: number;
  /** Number of nodes, 1 to 10,000. They start in order and join the first. @default {3} */
  readonly nodes?: number;
  /** The gossip protocol. @default {swim("fast")} */
  readonly gossip?: GossipStrategy;
  /** The algorithm that assigns keys to nodes. @default {ring({ tokens: 64 })} */
  readonly sharder?: Algorithm;
  /** The cluster's name. @default {"sim"} */
  readonly clusterName?: string;
  /** Minimum and maximum one-way latency in milliseconds, up to 60,000. @default {[0.2, 2]} */
  readonly latencyMs?: readonly [number, number];
  /**
   * Milliseconds between attempts to rejoin missing members, at least 100. `Infinity` disables them.
   *
   * @default {60000}
   */
  readonly rejoinIntervalMs?: number;
  /** Whether every node declares itself a participant at its start. @default {true} */
  readonly participate?: boolean;
  /** Whether {@link world} advances time until the cluster has converged. @default {true} */
  readonly formed?: boolean;
}

/** Options of {@link World.restart}. */
export interface RestartOptions {
  /** Whether the node keeps its address or gets a new one. @default {"same"} */
  readonly address?: "same" | "new";
}

/** Maximum duration of one call: 24.8 days, the same limit as timers have. */
const MAX_DURATION_MS = 2 ** 31 - 1;

/** Throws a `RangeError` if the value is out of range or `NaN`. */
function requireWithin(
  action: string,
  name: string,
  value: number,
  [min, max]: readonly [number, number],
): void {
  if (value >= min && value <= max) return;
  throw new RangeError(
    `Cannot ${action} as '${name}' must be from ${min} to ${max}: current value is ${value}`,
  );
}

/**
 * A simulated cluster that runs the real protocol cores and codecs synchronously. Virtual time
 * passes only in {@link World.advance} and {@link World.expectConverged}.
 */
export class World {
  /** All nodes, running or not. Methods identify a node by its index in this list. */
  readonly nodes: readonly WorldNode[];
  readonly #cluster: Cluster;
  #heal: (() => void)[] = [];
  #isPassing = false;

  /** Use {@link world}. */
  constructor(options: WorldOptions = {}) {
    const count = options.nodes ?? 3;
    if (!Number.isInteger(count) || count < 1 || count > 10_000) {
      throw new RangeError(
        `Cannot create a world as 'nodes' must be an integer from 1 to 10000: current value is ${count}`,
      );
    }
    const { latencyMs: [minMs, maxMs] = [0.2, 2], rejoinIntervalMs = 60_000 } = options;
    requireWithin("create a world", "latencyMs", maxMs, [0, 60_000]);
    requireWithin("create a world", "latencyMs", minMs, [0, maxMs]);
    requireWithin("create a world", "rejoinIntervalMs", rejoinIntervalMs, [100, Infinity]);
    const cluster = this.#cluster = clusterOf({
      seed: options.seed ?? 1,
      strategy: options.gossip ?? swim("fast"),
      algorithm: options.sharder ?? ring({ tokens: 64 }),
      latencyMs: [minMs, maxMs],
      rejoinIntervalMs,
    });
    const width = String(count - 1).length;
    const { clusterName = "sim", participate: participates = true } = options;
    this.nodes = Object.freeze(Array.from({ length: count }, (_, index) => {
      const name = `n${String(index).padStart(width, "0")}`;
      return new Member(cluster, { index, name, clusterName, participates });
    }));
    const [first] = this.nodes;
    this.nodes.forEach((_, i) => this.restart(i, {}, i === 0 ? [] : [first!.address]));
    if (options.formed ?? true) this.expectConverged({ withinMs: 600_000 });
  }

  /** Virtual time since the world began, milliseconds. */
  get nowMs(): number {
    return this.#cluster.simulation.now / 1000;
  }

  /** Number of simulation events processed so far. */
  get events(): number {
    return this.#cluster.simulation.events;
  }

  /** Hash of the run so far. The same seed and calls give the same hash on every runtime. */
  get traceHash(): string {
    return this.#cluster.simulation.trace.digest;
  }

  /** Advances virtual time. @param ms Milliseconds, 0 to 2³¹ − 1. */
  advance(ms: number): void {
    requireWithin("advance", "ms", ms, [0, MAX_DURATION_MS]);
    this.#pass(ms);
  }

  /**
   * Partitions the network so that packets are delivered only within each group. Unlisted nodes
   * form one additional group.
   *
   * @throws {RangeError} When there is no such node, or it is in two groups.
   */
  partition(...groups: readonly (readonly number[])[]): void {
    const groupOf = new Map<number, number>();
    groups.forEach((group, i) => {
      for (const node of group) {
        const { index, name } = this.#member(node);
        if ((groupOf.get(index) ?? i) !== i) {
          throw new RangeError(
            `Cannot partition the network as ${name} must be in one group, not two`,
          );
        }
        groupOf.set(index, i);
      }
    });
    this.#heal.push(this.#cluster.network.conditions.begin({
      cut: true,
      covers: (from, to) => groupOf.get(from) !== groupOf.get(to),
    }));
  }

  /** Drops a fraction of all packets until {@link World.heal}. @param share From 0 to 1. */
  lose(share: number): void {
    requireWithin("lose packets", "share", share, [0, 1]);
    this.#heal.push(this.#cluster.network.conditions.begin({ loss: share }));
  }

  /** Ends all network partitions and packet loss. */
  heal(): void {
    for (const end of this.#heal.splice(0)) end();
  }

  /** Kills a node's process without notifying its peers. */
  crash(node: number): void {
    this.#process(node)?.crash();
  }

  /** Makes a node leave gracefully. Its process exits after broadcasting the leave message. */
  leave(node: number): void {
    this.#process(node)?.leave();
  }

  /** Blocks a node's event loop for `ms` milliseconds: timers fire late and packets queue up. */
  pause(node: number, ms: number): void {
    requireWithin("pause a node", "ms", ms, [0, MAX_DURATION_MS]);
    this.#process(node)?.pause(ms);
  }

  /**
   * Starts a new process for a node, killing any current one. The process joins through `seeds` and
   * then discovers the other members.
   *
   * @param seeds Addresses to join. @default The other nodes' addresses.
   */
  restart(node: number, options: RestartOptions = {}, seeds?: readonly Address[]): void {
    const member = this.#member(node);
    member.restart(options.address ?? "same", seeds);
  }

  /**
   * Whether every running node sees exactly the running nodes, with correct addresses and states.
   */
  get converged(): boolean {
    return this.#cluster.converged();
  }

  /**
   * Advances time until the world has {@link World.converged}.
   *
   * @returns The virtual milliseconds it took.
   * @throws {ViolationError} When it does not converge within `withinMs` (default: 120,000).
   */
  expectConverged(options: { readonly withinMs?: number } = {}): number {
    const { withinMs = 120_000 } = options;
    requireWithin("wait", "withinMs", withinMs, [0, MAX_DURATION_MS]);
    const { simulation } = this.#cluster;
    const begin = simulation.now;
    if (!this.converged && !this.#pass(withinMs, () => this.#cluster.converged())) {
      throw new ViolationError(
        "converges",
        `not within ${withinMs} ms (seed ${simulation.seed}): ${this.#cluster.disagreement()}`,
        "liveness",
      );
    }
    return (simulation.now - begin) / 1000;
  }

  /** Advances time by up to `ms`. Returns whether `done` stopped it. */
  #pass(ms: number, done?: () => boolean): boolean {
    if (this.#isPassing) {
      throw new RangeError("Cannot advance time from an observer: time is already advancing");
    }
    const { simulation } = this.#cluster;
    this.#isPassing = true;
    try {
      return simulation.run(simulation.now + Math.round(ms * 1000), done);
    } finally {
      this.#isPassing = false;
    }
  }

  #member(node: number): Member {
    const member = this.nodes[node];
    if (!(member instanceof Member)) {
      throw new RangeError(
        `Cannot find the node as its index must be below ${this.nodes.length}: current value is ${node}`,
      );
    }
    return member;
  }

  #process(node: number): MemberProcess | undefined {
    return this.#member(node).process;
  }
}

/**
 * Creates a simulated cluster, for testing how a program handles joins, leaves, crashes, pauses and
 * network partitions.
 *
 * @example Usage
 * ```ts
 * import { world } from "@ck/cluster/testing";
 * import { assertEquals } from "@std/assert";
 *
 * const w = world({ seed: 7, nodes: 5 });
 * const seen: number[] = [];
 * w.nodes[0]!.observe((peers) => void seen.push(peers.length));
 *
 * w.partition([0, 1], [2, 3, 4]); // the two sides cannot reach each other
 * w.advance(30_000); // thirty seconds, in a few milliseconds
 * assertEquals(w.nodes[0]!.peers.map((peer) => peer.name), ["n0", "n1"]);
 *
 * w.heal();
 * w.expectConverged();
 * assertEquals(seen.at(-1), 5);
 * assertEquals(w.nodes[0]!.lookup("user:42", 1), w.nodes[0]!.lookup("user:42", 1));
 * ```
 *
 * @param options The seed, the number of nodes and their configuration.
 * @throws {RangeError} When an option is outside its range.
 * @throws {ViolationError} When the new cluster does not converge.
 */
export function world(options: WorldOptions = {}): World {
  assertOptions("create a world", options, [
    "seed",
    "nodes",
    "gossip",
    "sharder",
    "clusterName",
    "latencyMs",
    "rejoinIntervalMs",
    "participate",
    "formed",
  ]);
  return new World(options);
}
