/**
 * Keeps a surplus replica until those that remain have confirmed its data. The partition table is
 * no proof: a member that crashed keeps its session for a lease, and one with a restored disk
 * counts as in sync until its log is compared.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type { MemberId, MemberRecord, PartitionRecord, State } from "../state.ts";

/** An append in flight may be all that a replica lacks, so this many queries follow without a pause. */
const IMMEDIATE_QUERIES = 3;
const RETRY_MS = 50;

/** The last entry of a log. */
type LogEnd = readonly [epoch: number, position: number];

/** What a member reports of a complete replica. */
export interface LogReport {
  readonly partition: number;
  /** `member#addedVersion`. */
  readonly replicaId: string;
  readonly last: LogEnd;
  /** It was loaded from a disk, and not compared with another since. */
  readonly isUncompared?: true;
}

/** A request for a member's reports. Each must be passed to {@link ReplicaRetention.settled}. */
export interface ConfirmationQuery {
  readonly member: MemberId;
  readonly addr: string;
  readonly partitions: readonly number[];
}

/** An in-sync replica whose response a removal needs. */
interface Witness {
  readonly member: MemberRecord;
  readonly replicaId: string;
  /** `undefined` before the first response; `null` if the member lacks the replica. */
  last: LogEnd | null | undefined;
  isUncompared?: boolean;
  queries: number;
  dueMs: number;
}

interface Removal {
  readonly partition: number;
  readonly record: PartitionRecord;
  readonly surplus: MemberId;
  readonly witnesses: readonly Witness[];
  /** The furthest of each witness's first report in an epoch. Later ones would chase the writes. */
  target: LogEnd;
}

/** The pending removals of one controller term. */
export class ReplicaRetention {
  #removals: ReadonlyMap<number, Removal> = new Map();
  readonly #inFlight = new Map<MemberId, readonly (readonly [Removal, Witness])[]>();

  /** Whether a response may allow a removal without a state change. */
  get isWaiting(): boolean {
    return this.#removals.size > 0;
  }

  /**
   * Replaces the pending removals. Only responses to later queries confirm a new one.
   *
   * @param wanted By partition, the member whose replica is surplus.
   * @returns The partitions whose surplus replica may be removed now.
   */
  admit(state: State, wanted: ReadonlyMap<number, MemberId>): readonly number[] {
    const members = new Map(state.members.filter(canConfirm).map((one) => [one.id, one]));
    const removals = new Map<number, Removal>();
    const admitted: number[] = [];
    for (const [partition, surplus] of wanted) {
      const record = state.partitions[partition]!;
      if (record.recovering) continue; // until a recovery has compared the replicas
      if (!needsConfirmation(record, surplus)) {
        admitted.push(partition);
        continue;
      }
      const [known, fresh] = [
        this.#removals.get(partition),
        removalOf(partition, record, surplus, members),
      ];
      const removal = known !== undefined && isSame(known, fresh) ? known : fresh;
      removals.set(partition, removal);
      if (isConfirmed(removal)) admitted.push(partition);
    }
    this.#removals = removals;
    return admitted;
  }

  /** The queries to send now. Each member has one in flight, so that a crashed one delays no other. */
  queries(nowMs: number): readonly ConfirmationQuery[] {
    const due = [...this.#removals.values()].flatMap((removal) =>
      removal.witnesses.filter((witness) =>
        witness.dueMs <= nowMs && !this.#inFlight.has(witness.member.id) &&
        !hasConfirmed(removal, witness)
      ).map((witness) => [removal, witness] as const)
    );
    return [...Map.groupBy(due, ([, { member }]) => member.id)].map(([member, asked]) => {
      assert(!this.#inFlight.has(member), "a member has one query in flight");
      this.#inFlight.set(member, asked);
      const partitions = asked.map(([{ partition }]) => partition);
      return { member, addr: asked[0]![1].member.addr, partitions };
    });
  }

  /** Records the outcome of a query. @param reports `undefined`: it failed. */
  settled(
    { member }: ConfirmationQuery,
    reports: readonly LogReport[] | undefined,
    nowMs: number,
  ): void {
    const byPartition = new Map(reports?.map((report) => [report.partition, report]));
    const asked = this.#inFlight.get(member);
    assert(asked !== undefined, "each query is settled once");
    for (const [removal, witness] of asked) {
      if (++witness.queries >= IMMEDIATE_QUERIES) witness.dueMs = nowMs + RETRY_MS;
      if (reports === undefined) continue;
      const report = byPartition.get(removal.partition);
      const last = report?.replicaId === witness.replicaId ? report.last : null;
      if (last !== null && last[0] !== witness.last?.[0] && isAfter(last, removal.target)) {
        removal.target = last;
      }
      witness.last = last;
      witness.isUncompared = report?.isUncompared === true;
    }
    this.#inFlight.delete(member);
  }
}

/** A failed disk or a broken link may keep a live member from ever responding or catching up. */
function canConfirm({ session, disk, quarantine }: MemberRecord): boolean {
  return session !== undefined && disk !== "fails" && quarantine?.cause !== "link";
}

/** No acknowledged write depends on a lagging replica. */
function needsConfirmation({ hasData, inSync }: PartitionRecord, surplus: MemberId): boolean {
  return hasData === true && inSync.some(({ member }) => member === surplus);
}

function removalOf(
  partition: number,
  record: PartitionRecord,
  surplus: MemberId,
  members: ReadonlyMap<MemberId, MemberRecord>,
): Removal {
  const witnesses = record.inSync.filter(({ member }) => members.has(member))
    .map(({ member, addedVersion }): Witness => ({
      member: members.get(member)!,
      replicaId: `${member}#${addedVersion}`,
      last: undefined,
      queries: 0,
      dueMs: -Infinity,
    }));
  return { partition, record, surplus, witnesses, target: [0, 0] };
}

function isSame(a: Removal, b: Removal): boolean {
  const sessionsOf = ({ witnesses }: Removal) =>
    witnesses.map(({ member }) => member.session!.number).join();
  return a.record.version === b.record.version && a.surplus === b.surplus &&
    sessionsOf(a) === sessionsOf(b);
}

function isConfirmed(removal: Removal): boolean {
  return removal.witnesses.some(({ member }) => member.id !== removal.surplus) &&
    removal.witnesses.every((witness) => hasConfirmed(removal, witness));
}

/**
 * Of two logs that end in the same epoch, the longer contains the shorter. A later epoch proves
 * nothing, since a leader with a restored disk starts one too.
 */
function hasConfirmed(
  { record, surplus, target, witnesses }: Removal,
  { member, last, isUncompared }: Witness,
): boolean {
  const isSurplus = member.id === surplus;
  // A log that has lost its end shows that only beside another.
  if (isUncompared && witnesses.length === 1) return false;
  // The application's own data has no log: a response shows that its process still runs.
  if (record.storeGeneration === undefined) return isSurplus || last !== undefined;
  if (last === null) return isSurplus;
  return last?.[0] === target[0] && (isSurplus || last[1] >= target[1]);
}

function isAfter(a: LogEnd, b: LogEnd): boolean {
  return (a[0] - b[0] || a[1] - b[1]) > 0;
}
