import { Durations } from "../../../kit/pure/durations.ts";
import { DatabaseReplica, type SizedWrite } from "../core/database/database_replica.ts";
import type { Replica } from "../core/replica/replica.ts";
import type { PartitionLeader } from "../server/partition_leader.ts";
import type { DatabaseAccess } from "./host.ts";
import { RetryLoop } from "./retry_loop.ts";
import { usableMs } from "../../coordination/core/timing.ts";

const MAX_PARTITIONS = 256;

/** Group commit: one transaction at a time carries the changes of all partitions that a member leads. */
export class DatabaseWriter {
  readonly replicas: Map<number, DatabaseReplica> = new Map();
  readonly loop: RetryLoop;
  readonly commits: Durations = new Durations();
  /** A moving average of the recent commits' durations. */
  commitMs: number | undefined;
  writtenRows: number = 0;
  /** The number of the latest complete verification of the heads. */
  verified: number = 0;
  #requested = 0;
  readonly #access: DatabaseAccess;
  /** In order of arrival, so that no partition starves. */
  readonly #due = new Set<DatabaseReplica>();
  readonly #purging = new Set<DatabaseReplica>();
  /** Commits pause during a full copy, so one partition finishes before the next begins. */
  #copying: DatabaseReplica | undefined;
  #verifiedMs = -Infinity;
  #connections = 0;

  constructor(access: DatabaseAccess) {
    this.#access = access;
    this.loop = new RetryLoop(access.host.context, access.signal, () => this.#round());
  }

  /** The number of partitions for which the database has lost writes. */
  get repairing(): number {
    return [...this.replicas.values()].filter(({ needsRepair }) => needsRepair).length;
  }

  /** Makes a leader's commits wait for the database. The state outlasts a lapse of the lease. */
  attach(partition: number, epoch: number, replica: Replica): void {
    const known = this.replicas.get(partition);
    if (known?.epoch === epoch && known.replica === replica) return this.#schedule(known);
    const { host, policy } = this.#access;
    const { persistedGeneration, storeGeneration } = host.assignments.state.partitions[partition]!;
    const one: DatabaseReplica = new DatabaseReplica({
      partition,
      epoch,
      replica,
      policy,
      origin: persistedGeneration ?? storeGeneration!,
      isPersisted: persistedGeneration !== undefined,
      onDue: () => this.#schedule(one),
    });
    this.replicas.set(partition, replica.database = one);
    this.#schedule(one);
  }

  /** Has the heads read again. That is done when {@link verified} reaches the result. */
  requestVerification(): number {
    this.loop.wake();
    return ++this.#requested;
  }

  /** Forgets ended epochs, and schedules the work that no commit asks for. */
  review(): void {
    const { host, policy } = this.#access;
    for (const [partition, one] of this.replicas) {
      if (host.assignments.state.partitions[partition]?.leader?.epoch !== one.epoch) {
        this.replicas.delete(partition);
        continue;
      }
      one.policy = policy;
      // The lease may have lapsed just when the head was read.
      if (one.status === "ahead" || one.status === "deposed") this.#stepDown(one);
      if (one.duePurge !== undefined) this.#purging.add(one);
      this.#schedule(one);
    }
  }

  #schedule(one: DatabaseReplica): void {
    this.#due.add(one);
    this.loop.wake();
  }

  /** Once a later leader has reached the replica, the log is that leader's. */
  #leaderOf({ partition, epoch, replica }: DatabaseReplica): PartitionLeader | undefined {
    const leader = this.#access.host.leaderOf(partition);
    const isCurrent = leader?.epoch === epoch && leader.replica === replica &&
      !leader.core.isClosed && replica.epoch === epoch && replica.isComplete;
    return isCurrent ? leader : undefined;
  }

  async #round(): Promise<void> {
    const { host: { context: { clock, local }, epochOf }, storage } = this.#access;
    const unfenced: DatabaseReplica[] = [];
    for (const one of this.#due) {
      // Without the lease, a deposed leader could take back a head that has gone back in time.
      if (one.status === "unfenced" && epochOf(one.partition) === one.epoch) unfenced.push(one);
    }
    while (unfenced.length > 0) await this.#fence(unfenced.splice(0, MAX_PARTITIONS));
    await this.#write();
    if (
      this.verified < this.#requested ||
      storage.connections !== this.#connections ||
      clock.now() - this.#verifiedMs > usableMs(local.leaseMs)
    ) {
      await this.#verify();
    }
    if (this.#purging.size > 0) await this.#purge();
  }

  async #fence(all: readonly DatabaseReplica[]): Promise<void> {
    const { storage, lineage } = this.#access;
    const revision = this.#access.nextRevision();
    const fences = all.map(({ partition, epoch }) => ({ partition, epoch, revision }));
    for (const head of await storage.fence(lineage, fences)) {
      const one = all.find(({ partition }) => partition === head.partition)!;
      if (this.#leaderOf(one) === undefined) continue;
      one.fenced(head);
      if (one.status === "ahead" || one.status === "deposed") this.#stepDown(one, head.epoch);
      else this.#commit(one);
    }
    const partitions = all.flatMap((one) => one.needsRepair ? one.partition : []);
    if (partitions.length === 0 || this.loop.failure !== undefined) return;
    this.#access.host.context.logger.warn(
      "PostgreSQL lacks committed writes, as after a failover or restore: writing them again",
      { partitions },
    );
  }

  #stepDown({ status, partition, epoch }: DatabaseReplica, storedEpoch: number = epoch): void {
    if (status === "ahead") this.#access.reload(partition);
    else this.#access.resign(partition, storedEpoch);
  }

  #collect(): Map<DatabaseReplica, SizedWrite> {
    const { transactionBytes } = this.#access.storage;
    const writes = new Map<DatabaseReplica, SizedWrite>();
    let bytes = 0;
    if (this.#copying?.isCopying && this.#leaderOf(this.#copying) === undefined) {
      this.#copying.invalidate();
    }
    for (const one of this.#due) {
      if (bytes >= transactionBytes || writes.size === MAX_PARTITIONS) break;
      const leader = this.#leaderOf(one);
      const mayCopy = one === this.#copying || !this.#copying?.isCopying || this.#copying.endsCopy;
      const write = leader &&
        one.nextWrite(leader.core.replicator.replicatedIndex, transactionBytes / 2, mayCopy);
      if (write !== undefined || leader === undefined || mayCopy || !one.needsCopy) {
        this.#due.delete(one);
      }
      if (write === undefined) continue;
      if (one.isCopying) this.#copying = one;
      bytes += write.bytes;
      writes.set(one, write);
    }
    return writes;
  }

  async #write(): Promise<void> {
    const writes = this.#collect();
    if (writes.size === 0) return;
    const { storage, lineage, host: { context: { clock } } } = this.#access;
    const [revision, beganMs] = [this.#access.nextRevision(), clock.now()];
    let applied: readonly number[] = [];
    try {
      applied = await storage.write(lineage, [...writes.values()], revision);
      const tookMs = clock.now() - beganMs;
      this.commits.add(tookMs);
      this.commitMs = 0.9 * (this.commitMs ?? tookMs) + 0.1 * tookMs;
    } finally {
      for (const [one, { rows }] of writes) {
        if (applied.includes(one.partition)) {
          if (one.endsCopy) this.#access.announce();
          one.written(revision);
          this.writtenRows += rows.length;
        } else one.invalidate();
        if (!one.isCurrent) this.#due.add(one);
        this.#commit(one);
      }
      if (this.#due.size > 0) this.loop.wake();
    }
  }

  #commit(one: DatabaseReplica): void {
    this.#leaderOf(one)?.replicationStep({ type: "synced", index: 0 });
  }

  /** Finds heads that have gone back in time, also of partitions that nobody writes to. */
  async #verify(): Promise<void> {
    const { storage, lineage, host: { context: { clock } } } = this.#access;
    const all = [...this.replicas.values()].filter(({ status }) => status === "appending");
    const requested = this.#requested;
    const heads = all.length === 0
      ? []
      : await storage.verify(lineage, all.map((one) => one.partition));
    const byPartition = new Map(heads.map((head) => [head.partition, head]));
    this.#verifiedMs = clock.now();
    this.verified = requested;
    this.#connections = storage.connections;
    for (const one of all) {
      const head = byPartition.get(one.partition);
      if (head?.epoch === one.epoch && head.revision === one.revision) continue;
      one.invalidate();
      this.#schedule(one);
    }
  }

  async #purge(): Promise<void> {
    const { storage, lineage } = this.#access;
    const one = this.#purging.values().next().value!;
    const { duePurge, replica: { timeMs } } = one;
    this.loop.wake();
    if (duePurge !== undefined && this.#leaderOf(one) !== undefined) {
      if (await storage.purge(lineage, duePurge, timeMs)) return;
      one.purged(timeMs);
    }
    this.#purging.delete(one);
  }
}
