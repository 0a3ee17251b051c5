import { assert } from "../../../../kit/pure/assert.ts";
import { hasFeature } from "../features.ts";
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
import { compareNames } from "../../../../kit/pure/names.ts";

/** Departures are kept to report how long a returning member was offline. */
const MAX_DEPARTED = 256;

/** Changes to a partition record; `undefined` removes a field. */
type Changes =
  & Partial<Pick<PartitionRecord, "inSync" | "lagging">>
  & { readonly [K in keyof OptionalFields]?: OptionalFields[K] | undefined };
type OptionalFields = Omit<PartitionRecord, "version" | "inSync" | "lagging">;

/** A copy-on-write draft of the next state. */
export class StateDraft {
  readonly #before: State;
  readonly #version: number;
  readonly #members: Map<MemberId, MemberRecord>;
  #membersTouched = false;
  #partitions: PartitionRecord[] | undefined;
  #fields: Partial<State> = {};
  #allowsLeaders = false;

  /** @param version The version that the command creates. */
  constructor(before: State, version: number) {
    this.#before = before;
    this.#version = version;
    this.#members = new Map(before.members.map((member) => [member.id, member]));
  }

  /** The version that the command creates. */
  get version(): number {
    return this.#version;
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

  /** Whether any member has application-managed data. */
  get hasAppData(): boolean {
    return this.#members.values().some(({ hasAppData }) => hasAppData);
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
    assert(
      this.#members.get(id)?.session === undefined,
      "a member is removed only after its session",
    );
    this.#membersTouched = true;
    this.#members.delete(id);
    this.partitions.forEach((record, partition) => {
      const inSync = record.inSync.filter(({ member }) => member !== id);
      const lagging = record.lagging.filter(({ member }) => member !== id);
      const same = inSync.length === record.inSync.length &&
        lagging.length === record.lagging.length;
      if (!same || record.nextLeader === id) this.setPartition(partition, { inSync, lagging });
    });
    if (departed !== undefined) this.addDeparture(departed);
  }

  /** Replaces the departure record of a name. */
  addDeparture(departed: Departed): void {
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
    const merged = { ...before, ...changes, version: this.#version };
    const {
      inSync,
      addingVersion,
      displaced = [],
      leader,
      nextLeader,
      hasData,
      lossVersion,
      storeGeneration,
      minInSync,
      recovering,
      recoveryVersion,
    } = merged;
    // When a partition is initialized, lagging replicas get new ids, which voids reports in flight.
    const begins = storeGeneration === undefined && inSync.length > 0 &&
      (before.inSync.length === 0 || before.storeGeneration !== undefined);
    const behind = begins
      ? merged.lagging.map(({ member }) => Object.freeze({ member, addedVersion: this.#version }))
      : merged.lagging;
    this.#partitions[partition] = Object.freeze({
      version: this.#version,
      inSync: Object.freeze(inSync),
      lagging: Object.freeze(behind),
      ...(behind.length > 0 && addingVersion !== undefined && { addingVersion }),
      // A leader commits without the displaced replicas.
      ...(leader === undefined && displaced.length > 0 && { displaced: Object.freeze(displaced) }),
      ...(leader !== undefined && { leader }),
      ...(nextLeader !== undefined && nextLeader !== leader?.member &&
        this.#hasReplica(nextLeader, inSync) &&
        { nextLeader }),
      ...(hasData === true && { hasData }),
      ...(lossVersion !== undefined && { lossVersion }),
      ...(storeGeneration !== undefined && { storeGeneration }),
      ...(minInSync !== undefined && { minInSync }),
      ...(recovering === true && { recovering }),
      ...(recoveryVersion !== undefined && { recoveryVersion }),
      ...(merged.persistedGeneration !== undefined &&
        { persistedGeneration: merged.persistedGeneration }),
      ...(merged.unwritten === true && { unwritten: true }),
      ...(merged.loading === true && { loading: true }),
    });
  }

  /** Assigns a leader to a leaderless partition, if the member is live and in sync. */
  lead(partition: number, id: MemberId | undefined): boolean {
    const record = this.partitions[partition];
    const member = id === undefined ? undefined : this.#members.get(id);
    if (record === undefined || record.leader !== undefined || record.recovering === true) {
      return false;
    }
    if (this.#before.rebootstrapped === true) return false;
    if (member?.session === undefined) return false;
    if (!this.#hasReplica(member.id, record.inSync)) return false;
    const leader: Leadership = Object.freeze({
      member: member.id,
      session: member.session.number,
      epoch: this.#version,
    });
    this.setPartition(partition, { leader, nextLeader: undefined });
    return true;
  }

  /** Permits leaders again, one lease after a re-bootstrap. */
  allowLeaders(): boolean {
    this.#allowsLeaders = true;
    return this.#before.rebootstrapped === true;
  }

  /** Changes other fields. */
  set(fields: Partial<State>): void {
    this.#fields = { ...this.#fields, ...fields };
  }

  /** The state with all changes. */
  finish(): State {
    const { rebootstrapped, ...before } = this.#before;
    const members = this.#membersTouched
      ? Object.freeze([...this.#members.values()].sort((a, b) => compareNames(a.name, b.name)))
      : this.#before.members;
    const hasShrunk = before.members.length >= 3 && members.length < 3;
    return Object.freeze({
      ...before,
      ...(hasShrunk && hasFeature(before, "hadThreeMembers") && { hadThreeMembers: true }),
      ...(rebootstrapped === true && !this.#allowsLeaders && { rebootstrapped }),
      ...this.#fields,
      members,
      partitions: this.#partitions === undefined
        ? this.#before.partitions
        : Object.freeze(this.#partitions),
      version: this.#version,
    });
  }

  #hasReplica(id: MemberId, replicas: readonly Replica[]): boolean {
    return replicas.some(({ member }) => member === id);
  }
}
