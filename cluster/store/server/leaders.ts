/**
 * Runs the leaders of a member's partitions: starts and replaces them, and drives their timers.
 *
 * @module
 */
import { refusesFirstWrite } from "../../coordination/core/replicas/stand_ins.ts";
import { TICK_MS } from "../core/leader/leader.ts";
import type { Database } from "../database/database.ts";
import { type LeaderHost, PartitionLeader } from "./partition_leader.ts";

/** The parts of the data plane that {@link Leaders} uses. */
export interface LeadersHost extends LeaderHost {
  readonly database: Database | undefined;
  /** Whether the partition has ever been written to. */
  hasData(partition: number): boolean;
  /** Called when a partition's leader has changed, or a request needs the procedure of a namespace. */
  onLeader(partition: number, called?: string): void;
}

/** The running leaders of the partitions that this member leads. */
export class Leaders {
  readonly #host: LeadersHost;
  readonly #leaders = new Map<number, PartitionLeader>();
  #cancelTick: (() => void) | undefined;

  constructor(host: LeadersHost) {
    this.#host = host;
  }

  /** A live view of the leaders by partition, including those that are not ready. */
  get all(): ReadonlyMap<number, PartitionLeader> {
    return this.#leaders;
  }

  /** Starts, reassigns or closes a partition's leader, as the state and the lease require. */
  update(partition: number, hasChanged: boolean): void {
    const epoch = this.#host.epochOf(partition);
    const local = this.#host.replicas.get(partition);
    const current = this.#leaders.get(partition);
    const mayLead = epoch !== undefined &&
      epoch === this.#host.assignments.state.partitions[partition]!.leader?.epoch &&
      local?.isInSync === true && local.replica.epoch <= epoch;
    if (mayLead && this.#host.assignments.state.persistence !== undefined) {
      this.#host.database!.writer.attach(partition, epoch, local.replica);
    }
    if (
      mayLead && current?.epoch === epoch && current.replica === local.replica &&
      !current.core.isClosed
    ) {
      return hasChanged ? current.reassign() : undefined;
    }
    this.#leaders.delete(partition);
    current?.step({ type: "close" });
    if (!mayLead) current?.replica.entries.prefixIndexes.clear();
    if (mayLead) {
      const leader = new PartitionLeader(this.#host, partition, local);
      this.#leaders.set(partition, leader);
      leader.reassign();
    }
    if (mayLead || current !== undefined) this.#host.onLeader(partition);
  }

  /** Waits until everything in the partition's log is committed. `undefined`: that leadership has ended. */
  async settled(partition: number, epoch: number): Promise<PartitionLeader | undefined> {
    const { context } = this.#host;
    const mustWait = () =>
      this.#host.epochOf(partition) === epoch && !this.#host.hasData(partition) &&
      refusesFirstWrite(context.state, partition);
    if (mustWait()) {
      await context.until(() => !mustWait(), "wait for a directory").catch(() => {});
      if (mustWait()) return undefined;
    }
    if (this.#host.epochOf(partition) !== epoch) return undefined;
    if (!this.#host.hasData(partition)) await this.#host.proposals.markStored(partition, epoch);
    if (this.#host.database !== undefined) await this.#host.database.loaded(partition);
    const leader = this.#leaders.get(partition);
    if (leader?.epoch !== epoch) return undefined;
    await leader.settled(); // also when it is ready: earlier work in this epoch may have left changes
    return leader.ready ? leader : undefined;
  }

  /** Sends heartbeats and trims all replicas' logs. @returns The sum of their commit indexes. */
  heartbeat(): number {
    let commitSum = 0;
    for (const [partition, local] of this.#host.replicas.all) {
      const leader = this.#leaders.get(partition);
      leader?.step({ type: "heartbeat" });
      if (leader === undefined) this.#host.replicas.trimLog(local);
      else leader.trimLog();
      commitSum += local.replica.log.commitIndex;
    }
    return commitSum;
  }

  /** Makes sure that the timer for deadlines runs. */
  scheduleTick(): void {
    if (this.#cancelTick === undefined) {
      this.#cancelTick = this.#host.context.clock.setTimer(TICK_MS, this.#tick);
    }
  }

  close(): void {
    for (const leader of this.#leaders.values()) leader.step({ type: "close" });
    this.#cancelTick?.();
  }

  readonly #tick = (): void => {
    const nowMs = this.#host.context.clock.now();
    this.#cancelTick = undefined;
    for (const leader of this.#leaders.values()) {
      if (leader.core.deadline < nowMs + TICK_MS / 2) leader.step({ type: "tick" });
      else if (leader.core.deadline < Infinity) this.scheduleTick();
    }
  };
}
