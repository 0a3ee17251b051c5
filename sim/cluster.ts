import type { Address, GossipStrategy } from "../gossip/strategy.ts";
import type { Algorithm } from "../shard/placement.ts";
import type { Peer, PeerState } from "../shard/peer.ts";
import { Hub } from "./hub.ts";
import { MemberProcess } from "./process/member_process.ts";
import { Network, type NetworkOptions } from "./network/network.ts";
import type { Ending, Facts, ProcessInfo, Watcher } from "./observation.ts";
import { Simulation } from "./simulation.ts";

/** The initial wall clock time of every run: 14 November 2023. */
const EPOCH_MS = 1_700_000_000_000;

/** Options of {@link clusterOf}. */
export interface ClusterOptions {
  readonly seed: number;
  readonly strategy: GossipStrategy;
  readonly algorithm: Algorithm;
  readonly latencyMs: readonly [number, number];
  readonly rejoinIntervalMs: number;
  /** @default {5} */
  readonly maxJoinPeers?: number;
  /** @default {1} */
  readonly minClusterSize?: number;
  /** Maximum packets queued for a paused process. @default {1024} */
  readonly maxWaitingPackets?: number;
  /** See {@link NetworkOptions.checksummed}. */
  readonly checksummed?: NetworkOptions["checksummed"];
}

/** A machine, which runs at most one process at a time. */
export interface Slot {
  readonly index: number;
  name: string;
  clusterName: string;
  /** The address of the current or most recent process. */
  address: Address;
  process: MemberProcess | undefined;
  /** Offset of the wall clock. */
  wallOffsetMs: number;
  /** Local milliseconds per simulated millisecond. */
  clockRate: number;
  /** Discovery returns the slots in the same group. Group 0 discovers all slots. */
  discoveryGroup: number;
  /** Whether discovery also returns the addresses of stopped processes. */
  staleDiscovery: boolean;
}

/** Options for starting a process. */
export interface StartOptions {
  /**
   * An address, `same` for the slot's previous one, or `new` for an unused one.
   *
   * @default {"same"}
   */
  readonly address?: string;
}

/** Machines, processes and the network between them, in one simulation. */
export class Cluster implements Facts {
  readonly simulation: Simulation;
  readonly network: Network;
  readonly hub: Hub = new Hub();
  readonly slots: Slot[] = [];
  readonly #processes: MemberProcess[] = [];
  readonly #processesNamed = new Map<string, MemberProcess[]>();
  readonly #options: ClusterOptions;
  readonly #excusedAt = new Map<number, number>();
  // The expected view of each cluster, cached until membership changes.
  readonly #truth = new Map<string, readonly Peer[]>();
  readonly #states = new Map<number, PeerState>();
  #addresses = 0;
  #dirty = true;
  #disagreeing: ProcessInfo | undefined;

  /** Use {@link clusterOf}. */
  constructor(options: ClusterOptions) {
    this.#options = options;
    this.simulation = new Simulation(options.seed);
    const [min, max] = options.latencyMs;
    this.network = new Network({
      simulation: this.simulation,
      latencyUs: [Math.round(min * 1000), Math.round(max * 1000)],
      sent: (packet) => this.hub.sent(packet),
      ...(options.checksummed === undefined ? {} : { checksummed: options.checksummed }),
    });
    this.hub.add({
      viewed: (proc) => {
        this.#dirty = true;
        if (this.#states.get(proc.id) === proc.state) return;
        this.#states.set(proc.id, proc.state);
        this.#truth.clear();
      },
      leaving: () => this.#changed(),
      slept: (proc) => this.excuse(proc.slot),
      woke: (proc) => this.excuse(proc.slot),
    });
  }

  /** See {@link Facts.now}. */
  get now(): number {
    return this.simulation.now;
  }

  /** See {@link Facts.processes}. */
  get processes(): readonly MemberProcess[] {
    return this.#processes;
  }

  /** See {@link Facts.processesNamed}. */
  processesNamed(name: string): readonly MemberProcess[] {
    return this.#processesNamed.get(name) ?? [];
  }

  /** Yields the running processes, including those that are leaving. */
  *alive(): Iterable<MemberProcess> {
    for (const { process } of this.slots) if (process !== undefined) yield process;
  }

  /** The process of a slot, if one runs. */
  running(slot: number): MemberProcess | undefined {
    return this.slots[slot]?.process;
  }

  watch(watcher: Watcher): void {
    this.hub.add(watcher);
  }

  /** Adds a machine. */
  slot(options: { readonly name: string; readonly clusterName: string }): Slot {
    const slot: Slot = {
      index: this.slots.length,
      ...options,
      address: this.#address(),
      process: undefined,
      wallOffsetMs: 0,
      clockRate: 1,
      discoveryGroup: 0,
      staleDiscovery: false,
    };
    this.slots.push(slot);
    return slot;
  }

  /** Starts a process on a free machine without joining it to the cluster. */
  start(index: number, options: StartOptions = {}): MemberProcess {
    const slot = this.slots[index]!;
    if (slot.process !== undefined) {
      throw new RangeError(`Cannot start a process as the slot must be free: slot ${index} is not`);
    }
    if (options.address === "new") slot.address = this.#address();
    else if (options.address !== undefined && options.address !== "same") {
      slot.address = options.address;
    }
    const {
      strategy,
      algorithm,
      rejoinIntervalMs,
      maxJoinPeers = 5,
      minClusterSize = 1,
      maxWaitingPackets = 1024,
    } = this.#options;
    this.excuse(index);
    this.#changed();
    const process: MemberProcess = new MemberProcess({
      simulation: this.simulation,
      network: this.network,
      hub: this.hub,
      settings: {
        strategy,
        algorithm,
        rejoinIntervalMs,
        maxJoinPeers,
        minClusterSize,
        maxWaitingPackets,
      },
      slot: index,
      id: this.#processes.length,
      name: slot.name,
      address: slot.address,
      clusterName: slot.clusterName,
      generation: EPOCH_MS + Math.floor(this.now / 1000) + slot.wallOffsetMs,
      clockRate: slot.clockRate,
      discover: () => this.discover(index),
      ended: (ended, how) => this.#ended(ended, how),
    });
    this.#processes.push(process);
    const sameName = this.#processesNamed.get(slot.name);
    if (sameName === undefined) this.#processesNamed.set(slot.name, [process]);
    else sameName.push(process);
    slot.process = process;
    return process;
  }

  /** Returns the addresses that a slot discovers. */
  discover(index: number): readonly Address[] {
    const { clusterName, discoveryGroup, staleDiscovery } = this.slots[index]!;
    const found: Address[] = [];
    for (const slot of this.slots) {
      if (slot.clusterName !== clusterName || slot.index === index) continue;
      if (discoveryGroup !== 0 && slot.discoveryGroup !== discoveryGroup) continue;
      if (slot.process === undefined && !staleDiscovery) continue;
      found.push(slot.address);
    }
    return found;
  }

  /** Records that a fault may have made a slot unreachable until now. */
  excuse(slot: number): void {
    this.#excusedAt.set(slot, this.now);
  }

  /** See {@link Facts.excusedAt}. */
  excusedAt(slot: number): number {
    return Math.max(this.processFaultAt(slot), this.network.conditions.touchedAt(slot));
  }

  /** See {@link Facts.processFaultAt}. */
  processFaultAt(slot: number): number {
    const process = this.running(slot);
    if (process === undefined || process.paused) return this.now;
    return this.#excusedAt.get(slot) ?? -Infinity;
  }

  /**
   * Whether every running process sees exactly the running members of its cluster, with correct
   * addresses and states. Leaving processes are excluded. Cheap if nothing has changed.
   */
  converged(): boolean {
    if (!this.#dirty) return this.#disagreeing === undefined;
    this.#dirty = false;
    // The process that disagreed last time probably still does.
    const last = this.#disagreeing;
    if (last?.phase === "running" && !this.#agrees(last)) return false;
    this.#disagreeing = undefined;
    for (const proc of this.alive()) {
      if (proc.phase !== "running" || this.#agrees(proc)) continue;
      this.#disagreeing = proc;
      return false;
    }
    return true;
  }

  /** Describes the first process with an incorrect view. */
  disagreement(): string {
    for (const proc of this.alive()) {
      if (proc.phase !== "running" || this.#agrees(proc)) continue;
      const text = (peers: readonly Peer[]) =>
        peers.map(({ name, addr, state }) => `${name}@${addr}/${state}`);
      const wanted = text(this.#members(proc.clusterName));
      const seen = text(proc.peers);
      const missing = wanted.filter((peer) => !seen.includes(peer));
      const wrong = seen.filter((peer) => !wanted.includes(peer));
      return `${proc.name} sees ${seen.length} of ${wanted.length}, misses [${
        missing.slice(0, 5).join(", ")
      }], has [${wrong.slice(0, 5).join(", ")}]`;
    }
    return "all agree";
  }

  #members(clusterName: string): readonly Peer[] {
    let members = this.#truth.get(clusterName);
    if (members !== undefined) return members;
    const found: Peer[] = [];
    for (const proc of this.alive()) {
      if (proc.clusterName !== clusterName || proc.phase !== "running") continue;
      found.push({ name: proc.name, addr: proc.address, self: false, state: proc.state });
    }
    members = found.sort((a, b) => a.name < b.name ? -1 : a.name > b.name ? 1 : 0);
    this.#truth.set(clusterName, members);
    return members;
  }

  #agrees(proc: ProcessInfo): boolean {
    const members = this.#members(proc.clusterName);
    const { peers } = proc;
    if (peers.length !== members.length) return false;
    for (let i = 0; i < peers.length; i++) {
      const peer = peers[i]!;
      const member = members[i]!;
      if (
        peer.name !== member.name || peer.addr !== member.addr || peer.state !== member.state
      ) return false;
    }
    return true;
  }

  #changed(): void {
    this.#dirty = true;
    this.#truth.clear();
  }

  #ended(process: MemberProcess, _how: Ending): void {
    const slot = this.slots[process.slot]!;
    if (slot.process === process) slot.process = undefined;
    this.excuse(process.slot);
    this.#changed();
  }

  #address(): Address {
    const n = this.#addresses++;
    return `10.${n >> 16 & 255}.${n >> 8 & 255}.${n & 255}:8080`;
  }
}

/** Creates a cluster without machines. */
export function clusterOf(options: ClusterOptions): Cluster {
  return new Cluster(options);
}
