/**
 * The database as one more in-sync replica of a partition, seen from its leader in one epoch. It
 * takes appends and full copies, is never demoted, and never leads.
 *
 * Whenever the state of the head is unknown, the leader fences it again. That voids all transactions
 * still in flight and returns the header, from which it continues, repairs or copies.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type {
  Fence,
  FencedCopy,
  Head,
  PartitionWrite,
  StoredRow,
} from "../../../coordination/core/persistence/partition_storage.ts";
import { compareMarks, type Mark } from "../change.ts";
import type { CommitGate, Replica } from "../replica/replica.ts";
import { Batch } from "./batch.ts";
import { decodeHeader, encodeHeader, type Header, MAX_POSITION_LAG, NO_HEADER } from "./header.ts";
import type { PersistencePolicy } from "./policy.ts";
import { StagedCopy } from "./staged_copy.ts";

/** Expired requests are deleted this often, in logical time. */
const PURGE_INTERVAL_MS = 60_000;

export type DatabaseStatus =
  | "unfenced"
  | "appending"
  /** Only a full copy can make the rows right. */
  | "stale"
  /** A leader of a later epoch has fenced the head. */
  | "deposed"
  /** The database has changes that this replica lacks, so the partition must be loaded. */
  | "ahead";

/** Options of {@link DatabaseReplica}. */
export interface DatabaseReplicaOptions extends Pick<Fence, "partition" | "epoch"> {
  readonly replica: Replica;
  readonly origin: number;
  readonly policy: PersistencePolicy;
  /** Whether the partition may be loaded from the database. */
  readonly isPersisted: boolean;
  /** Called when a commit waits for {@link DatabaseReplica.nextWrite}. */
  readonly onDue: () => void;
}

/** Tracks how much of a partition's log the database has stored. */
export class DatabaseReplica implements CommitGate {
  readonly partition: number;
  readonly epoch: number;
  readonly replica: Replica;
  status: DatabaseStatus = "unfenced";
  /** The cluster's current policy. */
  policy: PersistencePolicy;
  /** Whether commits wait for the database. While persistence is switched on, they do from the first complete copy. */
  isRequired: boolean;
  /** Whether the database lacks committed changes. */
  needsRepair: boolean = false;
  offeredIndex: number;
  revision: number = 0;
  readonly #options: DatabaseReplicaOptions;
  /** The end of the log before this epoch, until the head has been read. */
  #inherited: Mark | undefined;
  #header = NO_HEADER;
  /** The policy that selected the rows. */
  #rowPolicy: PersistencePolicy;
  /** The database has every persisted change up to here. */
  #storedIndex = 0;
  #staged: StagedCopy | undefined;
  #inFlight: { readonly header: Header; readonly policy: PersistencePolicy } | undefined;
  #purgedMs = -Infinity;

  constructor(options: DatabaseReplicaOptions) {
    const { log } = this.replica = options.replica;
    this.partition = options.partition;
    this.epoch = options.epoch;
    this.policy = this.#rowPolicy = options.policy;
    this.isRequired = options.isPersisted;
    this.offeredIndex = log.lastIndex;
    this.#inherited = log.markAt(log.lastIndex);
    this.#options = options;
  }

  /** Whether the next write is a page of a full copy. */
  get needsCopy(): boolean {
    if (this.status !== "appending") return this.status === "stale";
    const { policy, replica: { log, entries } } = this;
    if (!log.reaches(this.#storedIndex)) return true;
    if (policy === this.#rowPolicy) return false;
    return this.#storedIndex !== log.commitIndex ||
      [...policy.addedTo(this.#rowPolicy), ...this.#rowPolicy.addedTo(policy)]
        .some((namespace) => entries.tables.has(namespace));
  }

  /** Whether the head, as last seen, marks a complete copy of this partition. */
  get hasCopy(): boolean {
    return this.#header.origin === this.#options.origin;
  }

  get isCopying(): boolean {
    return this.#staged !== undefined;
  }

  /** Whether the write in flight completes a full copy. */
  get endsCopy(): boolean {
    return this.#staged?.isComplete === true;
  }

  /** Whether only new changes need a write. */
  get isCurrent(): boolean {
    return this.status === "appending" && !this.needsRepair && this.policy === this.#rowPolicy;
  }

  /** The copy to keep, if other rows should be deleted now. */
  get duePurge(): FencedCopy | undefined {
    const { hasGarbage, requestsUntilMs, copy } = this.#header;
    const dueMs = Math.min(requestsUntilMs, this.#purgedMs + PURGE_INTERVAL_MS);
    const isDue = hasGarbage || (requestsUntilMs > 0 && this.replica.timeMs >= dueMs);
    if (!isDue || this.status !== "appending") return undefined;
    return { partition: this.partition, epoch: this.epoch, revision: this.revision, copy };
  }

  limit(replicatedIndex: number): number {
    if (this.#staged !== undefined) return 0;
    if (!this.isRequired) return replicatedIndex;
    if (this.#inFlight === undefined) {
      if (this.status === "appending") this.#skip(replicatedIndex);
      if (this.#storedIndex < replicatedIndex) this.#options.onDue();
    }
    return Math.min(replicatedIndex, this.#storedIndex);
  }

  /** Takes the head after this leader has fenced it. */
  fenced(head: Head): void {
    assert(this.status === "unfenced", "a head is fenced once for each doubt");
    if (head.epoch > this.epoch) return void (this.status = "deposed");
    const { log, persistedIndex } = this.replica;
    const header = this.#header = decodeHeader(head.header) ?? { ...NO_HEADER, hasGarbage: true };
    const inherited = this.#inherited;
    const isOwn = this.isRequired && header.origin === this.#options.origin;
    this.#inherited = undefined;
    this.revision = head.revision;
    if (isOwn && inherited !== undefined && compareMarks(header, inherited) > 0) {
      return void (this.status = "ahead");
    }
    const isPrefix = isOwn && this.#isInLog(header);
    this.needsRepair = this.isRequired && (isPrefix ? header.position : 0) < persistedIndex;
    // `persistedIndex` follows the current policy, so it says nothing about rows of another.
    if (!isPrefix || header.policy !== this.policy.version) return void (this.status = "stale");
    this.status = "appending";
    this.#rowPolicy = this.policy;
    this.#storedIndex = this.needsRepair
      ? header.position
      : Math.max(header.position, log.commitIndex);
  }

  /** The head is not known any more: a write failed or was refused, or the database went back in time. */
  invalidate(): void {
    if (this.status === "appending" || this.status === "stale") this.status = "unfenced";
    this.#staged = this.#inFlight = undefined;
    this.#storedIndex = 0;
  }

  /**
   * The next write, of about `maxBytes`, to be followed by {@link written} or {@link invalidate}. Rows
   * are overwritten in place, so they get only what every possible leader has.
   *
   * @param mayCopy Whether it is this partition's turn for a full copy.
   */
  nextWrite(replicatedIndex: number, maxBytes: number, mayCopy: boolean): SizedWrite | undefined {
    assert(this.#inFlight === undefined, "a partition has one write in flight");
    const endIndex = Math.max(replicatedIndex, this.replica.log.commitIndex);
    const { needsCopy } = this;
    if (needsCopy && mayCopy) return this.#copy(endIndex, maxBytes);
    if (this.status !== "appending" || !this.replica.log.reaches(this.#storedIndex)) {
      return undefined;
    }
    return this.#append(endIndex, maxBytes, needsCopy ? this.#rowPolicy : this.policy);
  }

  written(revision: number): void {
    const { header, policy } = this.#inFlight!;
    this.#inFlight = undefined;
    this.#header = header;
    this.revision = revision;
    if (this.#staged?.isComplete === false) return;
    this.#staged = undefined;
    this.#rowPolicy = policy;
    this.#storedIndex = header.position;
    this.status = "appending";
    this.isRequired = true;
    this.needsRepair &&= header.position < this.replica.persistedIndex;
  }

  /** All rows that {@link duePurge} named at this logical time are deleted. */
  purged(timeMs: number): void {
    const { requestsUntilMs: untilMs } = this.#header;
    this.#purgedMs = timeMs;
    this.#header = {
      ...this.#header,
      hasGarbage: false,
      requestsUntilMs: untilMs > timeMs ? untilMs : 0,
    };
  }

  /** Epochs never fall along a log, so that of the commit index bounds those that were trimmed. */
  #isInLog({ position, epoch }: Mark): boolean {
    const { log } = this.replica;
    return log.reaches(position)
      ? log.epochAt(position) === epoch
      : epoch <= log.epochAt(log.commitIndex)!;
  }

  /** Passes the changes that need no statement. */
  #skip(endIndex: number): void {
    const { policy, replica: { log } } = this;
    if (this.needsRepair) return;
    const lastIndex = Math.min(endIndex, this.#header.position + MAX_POSITION_LAG / 2);
    for (; this.#storedIndex < lastIndex; this.#storedIndex++) {
      const change = log.at(this.#storedIndex + 1)!;
      if (policy.covers(change) || (policy !== this.#rowPolicy && this.#rowPolicy.covers(change))) {
        return;
      }
    }
  }

  #append(endIndex: number, maxBytes: number, policy: PersistencePolicy): SizedWrite | undefined {
    let index = this.#storedIndex;
    if (index >= endIndex && policy === this.#rowPolicy) return undefined;
    const batch = new Batch(this.replica, policy);
    while (index < endIndex) {
      const change = this.replica.log.at(index + 1)!;
      // A store that has just become persisted waits for the full copy.
      if (
        policy !== this.policy &&
        change.writes.some(([key]) => this.policy.keeps(key) && !policy.keeps(key))
      ) break;
      batch.addChange(change);
      index++;
      if (batch.bytes >= maxBytes) break;
    }
    if (index === this.#storedIndex && policy === this.#rowPolicy) return undefined;
    const { header, rows } = batch.finish(this.#header, index);
    this.offeredIndex = Math.max(this.offeredIndex, index);
    return this.#send(header, policy, header.copy, rows, batch.bytes);
  }

  #copy(endIndex: number, maxBytes: number): SizedWrite | undefined {
    if (this.#staged === undefined) {
      // The copy that it replaces may hold writes that an earlier leader acknowledged.
      if (endIndex < this.offeredIndex) return undefined;
      this.offeredIndex = endIndex;
      this.status = "stale";
      this.#staged = new StagedCopy(this.replica, this.policy, {
        ...NO_HEADER,
        origin: this.#options.origin,
        copy: copyId(this),
        hasGarbage: this.#header !== NO_HEADER,
      }, endIndex);
    }
    const staged = this.#staged;
    const { rows, bytes } = staged.nextPage(maxBytes);
    const header = staged.isComplete ? staged.header : { ...this.#header, hasGarbage: true };
    return this.#send(header, staged.policy, staged.header.copy, rows, bytes);
  }

  #send(
    header: Header,
    policy: PersistencePolicy,
    copy: string,
    rows: readonly StoredRow[],
    bytes: number,
  ): SizedWrite {
    const { partition, epoch, revision } = this;
    this.#inFlight = { header, policy };
    return { partition, epoch, revision, copy, header: encodeHeader(header), rows, bytes };
  }
}

/** A write, with an estimate of its size. */
export interface SizedWrite extends PartitionWrite {
  readonly bytes: number;
}

/** A name that no earlier copy of the partition had. */
export function copyId({ epoch, revision }: Fence): string {
  return `${epoch.toString(36)}.${revision.toString(36)}`;
}
