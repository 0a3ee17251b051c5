/**
 * The application's view of the state. Objects are frozen and keep their identity while unchanged.
 *
 * @module
 */
import type { PartitionId } from "./placement/mod.ts";
import type { MemberRecord, PartitionRecord, State } from "./core/state.ts";
import { changedPartitions } from "./core/replicas/changed_partitions.ts";

/** A member, as this one sees it. Frozen. */
export interface Member {
  /** The unique name. */
  readonly name: string;
  /** Where the other members reach it: `host:port`. */
  readonly addr: string;
  /** Whether it is this member. */
  readonly self: boolean;
  /** Whether it is reachable. A member that is not leads no partitions. */
  readonly live: boolean;
  /** Its failure domain, such as a data centre. */
  readonly zone: string | undefined;
  /** Its relative share of partitions; 0 for none. */
  readonly weight: number;
  /** Addresses of its other servers by name, `host:port`. */
  readonly services: Readonly<Record<string, string | undefined>>;
  /** Application-defined metadata. */
  readonly metadata: Readonly<Record<string, string | undefined>>;
}

/**
 * A partition's assignment. Before acting as its leader call `isLeader()`, which also checks the
 * lease. Frozen.
 */
export interface Partition {
  /** Its number. */
  readonly id: PartitionId;
  /** The leader, or `undefined` during a failover. */
  readonly leader: Member | undefined;
  /** The in-sync replicas, leader first. */
  readonly replicas: readonly Member[];
  /**
   * One member that is receiving a replica, or whose replica lags; it may be down. Only this member
   * copies an application's own data, so such an application also writes to it while it is live.
   */
  readonly adding: Member | undefined;
}

/** A snapshot of members and partitions. Frozen. */
export interface ClusterView {
  /** Grows with each change; equal numbers mean equal views. */
  readonly version: number;
  /** All members, sorted by name. */
  readonly members: readonly Member[];
  /** All partitions; the index is the number. */
  readonly partitions: readonly Partition[];
}

/** Builds a member's views, reusing unchanged objects. */
export class Views {
  #members = new Map<MemberRecord, Member>();
  #records: readonly PartitionRecord[] = [];
  #view: ClusterView = Object.freeze({
    version: 0,
    members: Object.freeze([]),
    partitions: Object.freeze([]),
  });

  /** The state as the application sees it. @param self The local member's name, if there is one. */
  of(state: State, self?: string): ClusterView {
    if (state.version === this.#view.version) return this.#view;
    const before = this.#members;
    const members = new Map(
      state.members.filter(({ isNew }) => !isNew)
        .map((record) => [record, before.get(record) ?? memberOf(record, self)]),
    );
    const byId = new Map([...members].map(([{ id }, member]) => [id, member]));
    const sameMembers = members.size === before.size &&
      [...members.keys()].every((record) => before.has(record));
    const records = state.partitions;
    const partitions = [...this.#view.partitions];
    partitions.splice(records.length);
    for (const id of changedPartitions(sameMembers ? this.#records : undefined, records)) {
      partitions[id] = kept(partitions[id], partitionOf(records[id]!, id, byId));
    }
    this.#members = members;
    this.#records = records;
    return this.#view = Object.freeze({
      version: state.version,
      members: sameMembers ? this.#view.members : Object.freeze([...members.values()]),
      partitions: Object.freeze(partitions),
    });
  }
}

function memberOf(record: MemberRecord, self: string | undefined): Member {
  const { name, addr, session, zone, weight, services, metadata } = record;
  return Object.freeze({
    name,
    addr,
    self: name === self,
    live: session !== undefined,
    zone,
    weight,
    services: Object.freeze({ ...services }),
    metadata: Object.freeze({ ...metadata }),
  });
}

function partitionOf(
  { inSync, lagging, leader }: PartitionRecord,
  id: number,
  members: ReadonlyMap<string, Member>,
): Partition {
  const first = leader && members.get(leader.member);
  const replicas = inSync.flatMap(({ member }) => members.get(member) ?? []);
  return Object.freeze({
    id: id as PartitionId,
    leader: first,
    replicas: Object.freeze(
      first ? [first, ...replicas.filter((one) => one !== first)] : replicas,
    ),
    adding: members.get(lagging.at(-1)?.member ?? ""),
  });
}

/** Reuses the previous object if nothing visible changed. */
function kept(before: Partition | undefined, after: Partition): Partition {
  return before && before.leader === after.leader && before.adding === after.adding &&
      before.replicas.length === after.replicas.length &&
      before.replicas.every((member, i) => member === after.replicas[i])
    ? before
    : after;
}
