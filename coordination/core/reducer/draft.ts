import type {
  Departed,
  Leadership,
  MemberId,
  MemberRecord,
  PartitionRecord,
  RebalanceRecord,
  Replica,
  State,
} from "../state.ts";
import { compareNames } from "../../../kit/pure/names.ts";

/** Departures are kept to report how long a returning member was offline. */
const MAX_DEPARTED = 256;

/** Changes to a partition record; `undefined` removes a field. */
type Changes =
  & Partial<Pick<PartitionRecord, "synced" | "behind">>
  & {
    readonly [
      K in
        | "leader"
        | "next"
        | "data"
        | "lost"
        | "stored"
        | "floor"
        | "doubt"
        | "chosen"
        | "persisted"
        | "unwritten"
        | "loading"
    ]?: PartitionRecord[K] | undefined;
  };

/** A copy-on-write draft of the next state. */
export class StateDraft {
  readonly #before: State;
  readonly #number: number;
  readonly #members: Map<MemberId, MemberRecord>;
  #membersTouched = false;
  #partitions: PartitionRecord[] | undefined;
  #fields: Partial<State> = {};
  #calm = false;

  /** @param number The command's number. */
  constructor(before: State, number: number) {
    this.#before = before;
    this.#number = number;
    this.#members = new Map(before.members.map((member) => [member.id, member]));
  }

  /** The command's number. */
  get number(): number {
    return this.#number;
  }

  /** The partitions, including changes so far. */
  get partitions(): readonly PartitionRecord[] {
    return this.#partitions ?? this.#before.partitions;
  }

  /** The latest rebalance, including changes so far. */
  get rebalance(): RebalanceRecord | undefined {
    return this.#fields.rebalance ?? this.#before.rebalance;
  }

  /** The largest `minReplicas` of any member. */
  get minReplicas(): number {
    return Math.max(1, ...[...this.#members.values()].map((member) => member.minReplicas));
  }

  /** How many members hold partitions. */
  get dataMemberCount(): number {
    return [...this.#members.values()].filter(({ weight }) => weight > 0).length;
  }

  /** The state without the changes. */
  get before(): State {
    return this.#before;
  }

  /** The departure record of a former member. */
  departed(name: string): Departed | undefined {
    return this.#before.departed.find((one) => one.name === name);
  }

  /** Finds a member by id. */
  member(id: MemberId): MemberRecord | undefined {
    return this.#members.get(id);
  }

  /** Finds a member by name. */
  named(name: string): MemberRecord | undefined {
    for (const member of this.#members.values()) if (member.name === name) return member;
    return undefined;
  }

  /** Adds or replaces a member. */
  setMember(member: MemberRecord): void {
    this.#membersTouched = true;
    this.#members.set(member.id, Object.freeze(member));
  }

  /** Removes a member and its replicas. */
  removeMember(id: MemberId, departed?: Departed): void {
    this.#membersTouched = true;
    this.#members.delete(id);
    this.partitions.forEach((record, partition) => {
      const synced = record.synced.filter(({ member }) => member !== id);
      const behind = record.behind.filter(({ member }) => member !== id);
      const same = synced.length === record.synced.length &&
        behind.length === record.behind.length;
      if (!same || record.next === id) this.setPartition(partition, { synced, behind });
    });
    if (departed === undefined) return;
    const others = this.#before.departed.filter(({ name }) => name !== departed.name);
    this.set({
      departed: Object.freeze([...others, Object.freeze(departed)].slice(-MAX_DEPARTED)),
    });
  }

  /** Changes a partition. The next leader is dropped unless it is in sync. */
  setPartition(
    partition: number,
    changes: Changes,
  ): void {
    this.#partitions ??= [...this.#before.partitions];
    const before = this.#partitions[partition]!;
    const merged = { ...before, ...changes, number: this.#number };
    const { synced, leader, next, data, lost, stored, floor, doubt, chosen } = merged;
    // When a partition is initialized, lagging replicas get new ids, which voids reports in flight.
    const begins = stored === undefined && synced.length > 0 &&
      (before.synced.length === 0 || before.stored !== undefined);
    const behind = begins
      ? merged.behind.map(({ member }) => Object.freeze({ member, added: this.#number }))
      : merged.behind;
    this.#partitions[partition] = Object.freeze({
      number: this.#number,
      synced: Object.freeze(synced),
      behind: Object.freeze(behind),
      ...(leader !== undefined && { leader }),
      ...(next !== undefined && next !== leader?.member && this.#hasReplica(next, synced) &&
        { next }),
      ...(data === true && { data }),
      ...(lost !== undefined && { lost }),
      ...(stored !== undefined && { stored }),
      ...(floor !== undefined && { floor }),
      ...(doubt === true && { doubt }),
      ...(chosen !== undefined && { chosen }),
      ...(merged.persisted !== undefined && { persisted: merged.persisted }),
      ...(merged.unwritten === true && { unwritten: true }),
      ...(merged.loading === true && { loading: true }),
    });
  }

  /** Assigns a leader to a leaderless partition, if the member is live and in sync. */
  lead(partition: number, id: MemberId | undefined): boolean {
    const record = this.partitions[partition];
    const member = id === undefined ? undefined : this.#members.get(id);
    if (record === undefined || record.leader !== undefined || record.doubt === true) return false;
    if (this.#before.anew === true) return false;
    if (member?.session === undefined) return false;
    if (!this.#hasReplica(member.id, record.synced)) return false;
    const leader: Leadership = Object.freeze({
      member: member.id,
      session: member.session.number,
      token: this.#number,
    });
    this.setPartition(partition, { leader, next: undefined });
    return true;
  }

  /** Permits leaders again, one lease after a re-bootstrap. */
  allowLeaders(): boolean {
    this.#calm = true;
    return this.#before.anew === true;
  }

  /** Changes other fields. */
  set(fields: Partial<State>): void {
    this.#fields = { ...this.#fields, ...fields };
  }

  /** The state with all changes. */
  finish(): State {
    const { anew, ...before } = this.#before;
    const members = this.#membersTouched
      ? Object.freeze([...this.#members.values()].sort((a, b) => compareNames(a.name, b.name)))
      : this.#before.members;
    return Object.freeze({
      ...before,
      ...(anew === true && !this.#calm && { anew }),
      ...this.#fields,
      members,
      partitions: this.#partitions === undefined
        ? this.#before.partitions
        : Object.freeze(this.#partitions),
      version: this.#number,
    });
  }

  #hasReplica(id: MemberId, replicas: readonly Replica[]): boolean {
    return replicas.some(({ member }) => member === id);
  }
}
