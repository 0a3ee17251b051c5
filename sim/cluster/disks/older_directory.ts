import {
  departureOf,
  incarnationOf,
  memberOf,
  nameOf,
  NO_STATE,
  type State,
} from "../../../cluster/coordination/core/state.ts";
import { RaftStrategy } from "../../../cluster/coordination/raft/raft_strategy.ts";
import { replicaId } from "../../../cluster/store/server/assignments.ts";
import { type Process, summaryOf, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import type { Harm } from "./harms.ts";

/** A member that has run for this long has met the others. */
const MEETING_MS = 2 * TIMES.leaseMs;

/** A harmed member's replica, which may lack writes that other members have. */
interface Doubt {
  /** That replica, and any whose demotion a majority with the harmed member has forgotten. */
  readonly replicas: Set<string>;
  /** The version of the partition's record at the harm. */
  readonly version: number;
  /** The intact members that were in sync at the harm. */
  readonly holders: readonly string[];
}

/**
 * Detects the only losses that one harmed disk may cause: those of a directory that is undetectably
 * older, before it meets an up-to-date member.
 */
export class OlderDirectory implements Workload {
  readonly #world: ClusterWorld;
  readonly #startedMs = new WeakMap<Process, number>();
  readonly #doubts = new Map<number, Doubt>();
  /** The member whose Raft log may be older. */
  #rewound: string | undefined;
  /** The latest state of the cluster. */
  state: State = NO_STATE;
  /** Whether all members form another cluster, on borrowed directories. */
  isOtherCluster: boolean = false;
  /** Whether several restored directories may form a cluster beside that of the intact ones. */
  mayBeSplit: boolean = false;
  /** Called when a partition continues from an older replica, since all newer ones were evicted. */
  onFork: (partition: number) => void = () => {};

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  /** Whether a majority that includes the harmed member may have forgotten a commit. */
  get mayForgetCommits(): boolean {
    return this.#rewound !== undefined;
  }

  attach(process: Process): void {
    this.#startedMs.set(process, this.#world.time.nowMs);
  }

  harmed(name: string, { mayRewindRaft, mayRewindData }: Harm): void {
    if (mayRewindRaft) this.#rewound = name;
    if (!mayRewindData) return;
    for (const [partition, { inSync, version }] of this.state.partitions.entries()) {
      const own = inSync.find(({ member }) => nameOf(member) === name);
      if (own === undefined) continue;
      const holders = inSync.filter((one) => one !== own).map(({ member }) => member);
      this.#doubts.set(partition, { replicas: new Set([replicaId(own)]), version, holders });
    }
  }

  /** All members have met. */
  healed(): void {
    this.#rewound = undefined;
    this.#doubts.clear();
  }

  /** A log that ends where its member was the only voter elects that member. */
  isApart(process: Process): boolean {
    if (this.isOtherCluster || this.mayBeSplit) return true;
    if (process.name !== this.#rewound) return false;
    const { voters } = summaryOf(process) ?? {};
    // The state of a Raft snapshot is applied before its voters are known.
    if (voters === undefined) {
      return process.strategy instanceof RaftStrategy && !process.strategy.holdsLease;
    }
    return voters.length === 1 && nameOf(voters[0]![0]) === process.name;
  }

  committed(state: State): void {
    if (state.version <= this.state.version) return;
    this.state = state;
    for (const [partition, { replicas, version, holders }] of this.#doubts) {
      const remaining = holders.filter((id) => isMember(state, id));
      const record = state.partitions[partition]!;
      for (const one of record.version < version ? record.inSync : []) {
        if (!holders.includes(one.member)) replicas.add(replicaId(one));
      }
      const older = record.inSync.map(replicaId).filter((one) => replicas.has(one));
      if (
        older.length === 0 || remaining.some((id) => older.some((one) => this.#hasMet(id, one)))
      ) {
        this.#doubts.delete(partition);
      } else if (remaining.length === 0) {
        this.#doubts.delete(partition);
        this.onFork(partition);
      }
    }
  }

  #hasMet(holder: string, replica: string): boolean {
    const { living, time } = this.#world;
    return [holder, replica].every((id) =>
      living.values().some((one) =>
        id.startsWith(one.strategy?.member ?? "-") && one.strategy!.holdsLease && !one.closing &&
        time.nowMs - this.#startedMs.get(one)! > MEETING_MS
      )
    );
  }
}

/** A join that crosses a member's eviction lists it again for a moment, without its replicas. */
function isMember(state: State, id: string): boolean {
  const last = departureOf(state, nameOf(id));
  const isEvicted = last?.reason === "evicted" && last.incarnation === incarnationOf(id) &&
    !state.partitions.some(({ inSync }) => inSync.some(({ member }) => member === id));
  return memberOf(state, id) !== undefined && !isEvicted;
}
