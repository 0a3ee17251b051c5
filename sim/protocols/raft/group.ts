import { decodeConfig, emptyConfig, isMember } from "../../../raft/core/group/config.ts";
import type { NodeId } from "../../../raft/core/entry.ts";
import { WalCorruptError } from "../../../raft/storage_error.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { type CrashPolicy, drawnCrash, keepAll, SimDisk } from "../../disk/disk.ts";
import type { Plan } from "../../campaign/plan.ts";
import { Simulation } from "../../simulation.ts";
import { ViolationError } from "../../violation.ts";
import { Ledger } from "./ledger.ts";
import { drawRates, MachineClock } from "./process/machine_clock.ts";
import { RaftNetwork, slotOf } from "./network.ts";
import type { Environment, Machine } from "./process/machine.ts";
import { RaftProcess } from "./process/raft_process.ts";
import { isQuorum } from "./overlap.ts";
import { rot } from "./faults/rot.ts";
import { Rules } from "./rules.ts";
import { bootstrapEntry, storagesAmong, WipedNode } from "./faults/wiped_node.ts";
import { coreOptionsOf, leaseDriftOf, numberIn, withTiming, worldOptionsOf } from "./settings.ts";

/** Number of spare machines that can be added to the group. */
export const SPARES = 3;

/** All machines of a run, and the network between them. */
export class Group {
  readonly simulation: Simulation;
  readonly ledger: Ledger = new Ledger();
  readonly network: RaftNetwork;
  readonly machines: readonly Machine[];
  /** Occurrences of each situation. */
  readonly situations = new Map<string, number>();
  /** Number of initial voters, whose slots start at 0. */
  readonly initialVoters: number;
  readonly #processes: (RaftProcess | undefined)[];
  readonly #plan: Plan;
  readonly #crashes: Prng;
  readonly #world: Environment;
  readonly #losses: Prng;
  #wipedNode: WipedNode | undefined;
  /** Percentage of operations that clients cancel. */
  cancelPercent = 0;

  /** Creates the machines without starting them. */
  constructor(plan: Plan) {
    this.#plan = plan;
    const simulation = this.simulation = new Simulation(plan.seed);
    this.initialVoters = plan.nodes;
    this.#crashes = simulation.random("crashes");
    this.#losses = simulation.random("losses");
    const at = (slot: number): RaftProcess | undefined => this.at(slot);
    this.network = new RaftNetwork(plan, simulation, {
      at,
      receiverAt: (slot) => at(slot) ?? this.#wipedNodeAt(slot),
      count: (situation) => this.count(situation),
    });
    const syncUs = numberIn(plan.settings, "syncUs");
    const initialVoters = Array.from({ length: plan.nodes }, (_, slot) => `n${slot}`);
    const entry = bootstrapEntry(initialVoters);
    const bootstrap = decodeConfig(entry.data);
    this.machines = Array.from({ length: plan.nodes + SPARES }, (_, slot) => ({
      id: `n${slot}`,
      slot,
      disk: new SimDisk(simulation.random(`disk:${slot}`)),
      snapshots: [],
      durable: undefined,
      torn: [],
      truncations: [],
      incarnations: 0,
      storage: `disk ${slot}`,
      storages: storagesAmong(slot < plan.nodes ? bootstrap : emptyConfig),
      lost: undefined,
      timing: { election: 1, heartbeat: 1 },
      clock: new MachineClock(1000 * slot),
      stepUs: 0,
      diskUs: { write: 20, sync: syncUs, usualSync: syncUs },
    }));
    this.#processes = this.machines.map(() => undefined);
    const storageIds = this.machines.map(({ id, storage }) => [id, storage] as const);
    for (const { storages } of this.machines.slice(0, plan.nodes)) {
      storages.changed(bootstrap, 1, storageIds);
    }
    this.ledger.writes("bootstrap", entry, 0);
    this.ledger.commits("bootstrap", entry, 1);
    this.#world = {
      simulation,
      ledger: this.ledger,
      rules: new Rules(this.ledger, (id) => this.machines.find((m) => m.id === id)?.durable),
      random: simulation.random("disks"),
      count: (situation) => this.count(situation),
      storageIds,
      isPartitioned: () => this.network.conditions.isPartitioned,
      send: (from, message) => this.network.send(from, message),
      sendSnapshot: (from, to, snapshot) => this.network.sendSnapshot(from, to, snapshot),
      died: (process) => this.crash(process.slot),
      initialVoters,
      ...worldOptionsOf(plan.settings),
    };
    const drift = leaseDriftOf(plan.settings);
    if (drift !== undefined) this.#driftClocks(drift, simulation.random("clocks"));
  }

  /** The current time in microseconds. */
  get now(): number {
    return this.simulation.now;
  }

  get running(): readonly RaftProcess[] {
    return this.#processes.filter((process) => process !== undefined);
  }

  /** The running leader with the highest term. */
  get leader(): RaftProcess | undefined {
    let leader: RaftProcess | undefined;
    for (const process of this.running) {
      const { role, term } = process.lastStep;
      if (role === "leader" && (leader === undefined || term > leader.lastStep.term)) {
        leader = process;
      }
    }
    return leader;
  }

  /** Returns the process on a machine. */
  at(slot: number): RaftProcess | undefined {
    return this.#processes[slot];
  }

  /** Counts a situation. */
  count(situation: string): void {
    this.situations.set(situation, (this.situations.get(situation) ?? 0) + 1);
  }

  /** Starts a process, unless the machine is already running or lost. */
  start(slot: number): void {
    const machine = this.machines[slot]!;
    if (this.#processes[slot] !== undefined || machine.lost !== undefined) return;
    this.simulation.trace.integer(-1 - slot);
    if (machine.incarnations > 0) {
      this.count("restart");
      if (machine.snapshots.length > 0) this.count("restart with a snapshot");
      if (machine.torn.length > 0) this.count("restart with a write in progress");
    }
    machine.disk.fault = () => undefined;
    machine.disk.capacityBytes = Infinity;
    try {
      this.#processes[slot] = new RaftProcess(
        machine,
        withTiming(coreOptionsOf(this.#plan.settings), machine.timing),
        this.#world,
      );
    } catch (error) {
      if (error instanceof ViolationError) throw error;
      throw new ViolationError("starts-again", `${machine.id}: ${error}`);
    }
  }

  /** Kills a process. Unless `soft` is set, the machine also loses random unsynced writes. */
  crash(slot: number, soft = false): void {
    const process = this.#processes[slot];
    if (process === undefined) return;
    const { role, config } = process.status;
    this.count("crash");
    if (role === "leader") this.count("leader crash");
    if (config.votersOutgoing.length > 0) this.count("crash while joint");
    if (role === "leader" && config.votersOutgoing.length > 0) {
      this.count("leader crash while joint");
    }
    this.simulation.trace.integer(-100 - slot);
    process.kill();
    const policy: CrashPolicy = soft ? keepAll : drawnCrash(this.#crashes);
    process.machine.disk.crash(policy);
    this.#processes[slot] = undefined;
  }

  /** Whether a node has permanently lost its storage. */
  isLost(id: NodeId): boolean {
    return this.machines[slotOf(id)]!.lost !== undefined;
  }

  /** Whether the other nodes form a quorum in every configuration found in any log. */
  canLose(slot: number): boolean {
    const stays = (id: NodeId): boolean => !this.isLost(id) && slotOf(id) !== slot;
    const logs = [
      ...this.machines.flatMap(({ durable }) => durable ?? []),
      ...this.running.map(({ issued }) => issued),
    ];
    return this.#processes[slot] !== undefined &&
      [this.ledger.config!, ...logs.flatMap(({ configs }) => configs)]
        .every((config) => config.voters.length === 0 || isQuorum(config, stays));
  }

  /** Crashes a machine and corrupts its log, which must not reopen. Returns whether a bit flipped. */
  rot(slot: number): boolean {
    const machine = this.machines[slot]!;
    this.crash(slot);
    if (!rot(machine, this.#world.segmentBytes, this.#losses)) return false;
    try {
      new RaftProcess(machine, coreOptionsOf(this.#plan.settings), this.#world);
    } catch (error) {
      if (!(error instanceof WalCorruptError)) throw error;
      machine.lost = "rotten";
      this.count("damaged log refused");
      return true;
    }
    throw new ViolationError("rot-refused", `${machine.id} starts with a damaged log`);
  }

  /** Restarts an initial voter under its old name on an empty disk. */
  wipe(slot: number): void {
    const machine = this.machines[slot]!;
    this.crash(slot);
    machine.lost = "wiped";
    this.count("disk lost");
    if (this.#wipedNode !== undefined || slot >= this.initialVoters) return;
    this.#wipedNode = new WipedNode(machine, coreOptionsOf(this.#plan.settings), {
      ...this.#world,
      sends: ({ process }, message) => this.network.send(process, message),
    });
  }

  /** Stops the wiped node. */
  stopWipedNode(): void {
    this.#wipedNode?.process.kill();
    this.#wipedNode = undefined;
  }

  /**
   * Returns the wiped node on a machine, but only while it is a member. After its removal the name
   * is free, and peers would send it the whole log to announce the removal.
   */
  #wipedNodeAt(slot: number): RaftProcess | undefined {
    const wipedNode = this.#wipedNode;
    if (wipedNode?.machine.slot !== slot) return undefined;
    if (isMember(this.ledger.config!, wipedNode.machine.id)) return wipedNode.process;
    this.stopWipedNode();
    return undefined;
  }

  /** Sets the clock rates, indexed by slot. */
  setRates(rates: readonly number[]): void {
    rates.forEach((rate, slot) => {
      this.machines[slot]!.clock.setRate(rate, this.now);
      this.at(slot)?.clockChanged();
    });
  }

  /**
   * Varies clock rates within the lease's drift bound, so the slowest clock changes every few
   * terms.
   */
  #driftClocks(drift: number, random: Prng): void {
    this.setRates(drawRates(random, drift, this.machines.length));
    const electionUs = 1000 * numberIn(this.#plan.settings, "electionTimeoutMs");
    const afterUs = Math.floor(electionUs * (2 + 4 * random()));
    this.simulation.at(this.now + afterUs, () => this.#driftClocks(drift, random));
  }
}
