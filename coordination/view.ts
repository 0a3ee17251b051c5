/**
 * What the application sees of the state: frozen, and the same objects as long as nothing changes.
 *
 * @module
 */
import type { PartitionId } from "./placement/mod.ts";
import type { MemberRecord, PartitionRecord, State } from "./core/state.ts";

/** A member, as this one sees it. Frozen. */
export interface Member {
  /** The unique name. */
  readonly name: string;
  /** Where the other members reach it: `host:port`. */
  readonly addr: string;
  /** Whether it is this member. */
  readonly self: boolean;
  /** Whether it is heard from. One that is not leads nothing. */
  readonly live: boolean;
  /** Where it stands, such as a data centre. */
  readonly zone: string | undefined;
  /** Its share of partitions beside the others'. 0: it holds none. */
  readonly weight: number;
  /** Addresses of its other servers by name, `host:port`. */
  readonly services: Readonly<Record<string, string | undefined>>;
  /** Anything else that it says of itself. */
  readonly metadata: Readonly<Record<string, string | undefined>>;
}

/** Who has a partition. To act as its leader ask `isLeader()`, which also looks at the clock. Frozen. */
export interface Partition {
  /** Its number. */
  readonly id: PartitionId;
  /** Who leads; `undefined` for the moment in which nobody does. */
  readonly leader: Member | undefined;
  /** Who holds a whole copy, the leader first. */
  readonly replicas: readonly Member[];
  /** Who is being given a copy. Those who replicate by majorities write there, too. */
  readonly adding: Member | undefined;
}

/** All of it at one moment. Frozen. */
export interface ClusterView {
  /** Grows with each change; equal numbers mean equal views. */
  readonly version: number;
  /** All members, sorted by name. */
  readonly members: readonly Member[];
  /** All partitions; the index is the number. */
  readonly partitions: readonly Partition[];
}

/** Views of one member, each made from the one before. */
export class Views {
  readonly #self: string;
  #members = new Map<MemberRecord, Member>();
  #records: readonly PartitionRecord[] = [];
  #view: ClusterView = Object.freeze({
    version: 0,
    members: Object.freeze([]),
    partitions: Object.freeze([]),
  });

  /** @param self The own name. */
  constructor(self: string) {
    this.#self = self;
  }

  /** The state as the application sees it. */
  of(state: State): ClusterView {
    if (state.version === this.#view.version) return this.#view;
    const before = this.#members;
    const members = new Map(
      state.members.filter(({ isNew }) => isNew === undefined)
        .map((record) => [record, before.get(record) ?? memberOf(record, this.#self)]),
    );
    const byId = new Map([...members].map(([{ id }, member]) => [id, member]));
    const sameMembers = members.size === before.size &&
      [...members.keys()].every((record) => before.has(record));
    // Copied first, as frozen arrays are slow to walk.
    const records = [...state.partitions];
    const partitions = records.map((record, id) =>
      sameMembers && this.#records[id] === record
        ? this.#view.partitions[id]!
        : kept(this.#view.partitions[id], partitionOf(record, id, byId))
    );
    this.#members = members;
    this.#records = records;
    return this.#view = Object.freeze({
      version: state.version,
      members: sameMembers ? this.#view.members : Object.freeze([...members.values()]),
      partitions: Object.freeze(partitions),
    });
  }
}

function memberOf(record: MemberRecord, self: string): Member {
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
  { synced, behind, leader }: PartitionRecord,
  id: number,
  members: ReadonlyMap<string, Member>,
): Partition {
  const first = leader && members.get(leader.member);
  const replicas = synced.flatMap(({ member }) => members.get(member) ?? []);
  return Object.freeze({
    id: id as PartitionId,
    leader: first,
    replicas: Object.freeze(
      first === undefined ? replicas : [first, ...replicas.filter((one) => one !== first)],
    ),
    adding: members.get(behind.at(-1)?.member ?? ""),
  });
}

/** The partition before, if nothing of it changed: only its number is another one, or a member that it does not name. */
function kept(before: Partition | undefined, after: Partition): Partition {
  return before !== undefined && before.leader === after.leader && before.adding === after.adding &&
      before.replicas.length === after.replicas.length &&
      before.replicas.every((member, i) => member === after.replicas[i])
    ? before
    : after;
}
