import type {
  Departed,
  Leadership,
  MemberId,
  MemberRecord,
  PartitionRecord,
  RebalanceRecord,
  Replica,
  State,
} from "./state.ts";
import { compareNames } from "../../kit/pure/names.ts";

/** Departed members that are remembered: for how long somebody was away. */
const MOST_DEPARTED = 256;

/** What changes of a partition; `undefined` takes a field away. */
type Changes =
  & Partial<Pick<PartitionRecord, "synced" | "behind">>
  & {
    readonly [
      K in "leader" | "next" | "data" | "lost" | "stored" | "floor" | "doubt" | "chosen"
    ]?: PartitionRecord[K] | undefined;
  };

/** A state that is being changed: copies only what it touches. */
export class Draft {
  readonly #before: State;
  readonly #number: number;
  readonly #members: Map<MemberId, MemberRecord>;
  #membersTouched = false;
  #partitions: PartitionRecord[] | undefined;
  #fields: Partial<State> = {};
  #calm = false;

  /** @param number That of the command. */
  constructor(before: State, number: number) {
    this.#before = before;
    this.#number = number;
    this.#members = new Map(before.members.map((member) => [member.id, member]));
  }

  /** That of the command. */
  get number(): number {
    return this.#number;
  }

  /** The partitions as they are by now. */
  get partitions(): readonly PartitionRecord[] {
    return this.#partitions ?? this.#before.partitions;
  }

  /** The last rebalancing as it is by now. */
  get rebalance(): RebalanceRecord | undefined {
    return this.#fields.rebalance ?? this.#before.rebalance;
  }

  /** Copies that are wanted at least. */
  get minReplicas(): number {
    return Math.max(1, ...[...this.#members.values()].map((member) => member.minReplicas));
  }

  /** How many members hold partitions. */
  get holders(): number {
    return [...this.#members.values()].filter(({ weight }) => weight > 0).length;
  }

  /** The state without the changes. */
  get before(): State {
    return this.#before;
  }

  /** What is remembered of a name that is no member's. */
  departed(name: string): Departed | undefined {
    return this.#before.departed.find((one) => one.name === name);
  }

  /** One life of a member. */
  member(id: MemberId): MemberRecord | undefined {
    return this.#members.get(id);
  }

  /** The life that has a name. */
  named(name: string): MemberRecord | undefined {
    for (const member of this.#members.values()) if (member.name === name) return member;
    return undefined;
  }

  /** Adds or replaces a member. */
  setMember(member: MemberRecord): void {
    this.#membersTouched = true;
    this.#members.set(member.id, Object.freeze(member));
  }

  /** Takes a member out, and its copies with it. */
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
      departed: Object.freeze([...others, Object.freeze(departed)].slice(-MOST_DEPARTED)),
    });
  }

  /** Changes a partition. Whoever is to lead next must hold it. */
  setPartition(
    partition: number,
    changes: Changes,
  ): void {
    this.#partitions ??= [...this.#before.partitions];
    const before = this.#partitions[partition]!;
    const merged = { ...before, ...changes, number: this.#number };
    const { synced, leader, next, data, lost, stored, floor, doubt, chosen } = merged;
    // When a partition begins, the others copy again: in new places, so that no report counts that is still on its way.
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
      ...(next !== undefined && next !== leader?.member && this.#isHolder(next, synced) &&
        { next }),
      ...(data === true && { data }),
      ...(lost !== undefined && { lost }),
      ...(stored !== undefined && { stored }),
      ...(floor !== undefined && { floor }),
      ...(doubt === true && { doubt }),
      ...(chosen !== undefined && { chosen }),
    });
  }

  /** Names a leader if nobody leads, and if that one may: it lives, has a whole copy, and stays. */
  lead(partition: number, id: MemberId | undefined): boolean {
    const record = this.partitions[partition];
    const member = id === undefined ? undefined : this.#members.get(id);
    if (record === undefined || record.leader !== undefined || record.doubt === true) return false;
    if (this.#before.anew === true) return false;
    if (member?.session === undefined) return false;
    if (!this.#isHolder(member.id, record.synced)) return false;
    const leader: Leadership = Object.freeze({
      member: member.id,
      session: member.session.number,
      token: this.#number,
    });
    this.setPartition(partition, { leader, next: undefined });
    return true;
  }

  /** A lease has passed since the cluster was founded anew: somebody may lead again. */
  calm(): boolean {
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

  #isHolder(id: MemberId, replicas: readonly Replica[]): boolean {
    return replicas.some(({ member }) => member === id);
  }
}
