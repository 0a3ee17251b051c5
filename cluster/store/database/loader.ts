import type {
  Head,
  PartitionWrite,
} from "../../coordination/core/persistence/partition_storage.ts";
import { replicaCounts } from "../../coordination/core/persistence/loads.ts";
import { decodeHeader } from "../core/database/header.ts";
import { Load } from "../core/database/load.ts";
import { replicaId } from "../server/assignments.ts";
import { UNFINISHED } from "../server/replicas.ts";
import type { DatabaseAccess } from "./host.ts";
import { RetryLoop } from "./retry_loop.ts";

/** Small partitions share their first and last transactions, up to these limits. */
const GROUP_PARTITIONS = 64;
const GROUP_ROWS = 16_384;

/** Loads the partitions that were assigned to this member for lack of a live replica, one page at a time. */
export class DatabaseLoader {
  readonly loop: RetryLoop;
  loadedRows: number = 0;
  /** The partitions that did not fit into the memory budget, each with a lower bound of its size. */
  readonly oversizeBytes: Map<number, number> = new Map();
  /** The partitions whose head is unreadable, and when to try each again. */
  readonly damagedUntilMs: Map<number, number> = new Map();
  readonly #access: DatabaseAccess;

  constructor(access: DatabaseAccess) {
    this.#access = access;
    this.loop = new RetryLoop(access.host.context, access.signal, () => this.#round());
  }

  /** The epoch in which this member must load a partition, if it must. */
  epochOf(partition: number): number | undefined {
    const { assignments, replicas, epochOf } = this.#access.host;
    const isDue = assignments.state.partitions[partition]?.loading &&
      !replicas.get(partition)?.replica.isComplete;
    return isDue && !this.#access.signal.aborted ? epochOf(partition) : undefined;
  }

  async #round(): Promise<void> {
    const { host, storage, lineage } = this.#access;
    const revision = this.#access.nextRevision();
    const fences = this.#nextGroup().map((partition) => ({
      partition,
      epoch: this.epochOf(partition)!,
      revision,
    }));
    if (fences.length === 0) return this.#shed();
    if (!host.expiryClock.isChecked) {
      await new Promise<void>((resolve) => host.expiryClock.afterCheck(resolve));
    }
    const loads: Load[] = [];
    const maxRows = this.loadedRows + GROUP_ROWS;
    const heads = await storage.fence(lineage, fences);
    await this.#reportLosses(heads);
    for (const head of heads) {
      if (this.#isUnreportedLoss(head)) continue;
      const load = await this.#read(head);
      if (load !== undefined) loads.push(load);
      if (this.loadedRows >= maxRows) break;
    }
    const seals = loads.map((load) => load.seal(this.#access.policy, host.context.wallMs()));
    for (const load of await this.#write(loads, seals)) {
      load.complete();
      host.loaded(load.source.partition);
    }
    this.#access.announce();
    this.loop.wake();
  }

  /** Commits the loss before the load writes an empty copy, which would hide it from a successor. */
  async #reportLosses(heads: readonly Head[]): Promise<void> {
    const { assignments, context } = this.#access.host;
    const changes = heads.filter((head) => this.#isUnreportedLoss(head)).map(({ partition }) => (
      {
        partition,
        expectedVersion: assignments.state.partitions[partition]!.version,
        lost: true as const,
      }
    ));
    if (changes.length === 0) return;
    if (!(await context.propose({ type: "assign", changes, atMs: 0 })).done) return;
    context.logger.error(
      "PostgreSQL has lost the data of persisted partitions, so they start empty: stop all members and restore both tables, and exclude them from tools that drop unknown tables",
      { partitions: changes.map(({ partition }) => partition) },
    );
  }

  #isUnreportedLoss({ partition, epoch, header }: Head): boolean {
    if (epoch !== this.epochOf(partition)) return false;
    const { persistedGeneration, unwritten, storeGeneration, lossVersion = 0 } = this.#access.host
      .assignments.state
      .partitions[partition]!;
    const origin = decodeHeader(header)?.origin;
    return origin !== undefined && origin !== persistedGeneration && !unwritten &&
      lossVersion < storeGeneration!;
  }

  #nextGroup(): number[] {
    const { assignments, budget, context } = this.#access.host;
    return [...assignments.state.partitions.keys()].filter((partition) => {
      if (this.epochOf(partition) === undefined) {
        this.oversizeBytes.delete(partition);
        this.damagedUntilMs.delete(partition);
        return false;
      }
      return context.clock.now() >= (this.damagedUntilMs.get(partition) ?? -Infinity) &&
        (!this.oversizeBytes.has(partition) ||
          budget.admitsLoad(this.oversizeBytes.get(partition)!));
    }).slice(0, GROUP_PARTITIONS);
  }

  /** `undefined`: the load has to start again, here or elsewhere. */
  async #read(head: Head): Promise<Load | undefined> {
    const { host: { assignments, replicas, budget, expiryClock, context }, storage, lineage } =
      this.#access;
    const { partition, epoch } = head;
    if (epoch > (this.epochOf(partition) ?? Infinity)) this.#access.resign(partition, epoch);
    if (epoch !== this.epochOf(partition)) return undefined;
    const header = decodeHeader(head.header);
    if (header === undefined) {
      return void this.damagedUntilMs.set(partition, context.clock.now() + context.local.leaseMs);
    }
    const { inSync, storeGeneration, persistedGeneration } = assignments.state
      .partitions[partition]!;
    replicas.drop(partition, UNFINISHED);
    replicas.apply(["make", partition, replicaId(inSync[0]!), storeGeneration!, false]);
    const { replica } = replicas.get(partition)!;
    const load = new Load(replica, head, header, persistedGeneration!);
    for (let cursor: string | undefined = ""; cursor !== undefined;) {
      const page = await storage.read(lineage, load.source, cursor);
      if (page === undefined || epoch !== this.epochOf(partition)) return undefined;
      const skipped = load.add(page.rows, this.#access.policy, expiryClock.now(true).expiryMs);
      this.loadedRows += page.rows.length;
      this.loop.sinceMs = context.clock.now();
      if (!budget.admitsLoad(0)) {
        this.oversizeBytes.set(partition, replica.pinnedBytes);
        return void replicas.drop(partition, UNFINISHED);
      }
      if (skipped && (await this.#write([load], [skipped])).length === 0) return undefined;
      cursor = page.cursor;
    }
    return load;
  }

  /** Returns the loads that may continue. */
  async #write(
    loads: readonly Load[],
    writes: readonly PartitionWrite[],
  ): Promise<readonly Load[]> {
    const { storage, lineage } = this.#access;
    const revision = this.#access.nextRevision();
    const applied = writes.length === 0 ? [] : await storage.write(lineage, writes, revision);
    for (const load of loads) load.written(revision);
    return loads.filter(({ source: { partition, epoch } }) =>
      applied.includes(partition) && epoch === this.epochOf(partition)
    );
  }

  /** Returns partitions that do not fit to the controller, while another member has fewer. */
  #shed(): void {
    if (this.oversizeBytes.size === 0) return;
    const { assignments, context } = this.#access.host;
    const counts = replicaCounts(assignments.state);
    const surplus = (counts.get(context.local.member) ?? Infinity) - Math.min(...counts.values());
    if (!(surplus >= 2)) return;
    for (const partition of [...this.oversizeBytes.keys()].slice(0, surplus / 2)) {
      this.#access.reload(partition);
    }
  }
}
