import {
  memberOf,
  type PartitionRecord,
  type State,
} from "../../cluster/coordination/core/state.ts";
import { replicaId } from "../../cluster/store/server/assignments.ts";
import { loadsErasedCopy } from "./losses.ts";
import { type Process, replicaOf } from "./process.ts";

/** Ten times the number of states in a busy run. */
const MAX_STATES = 3_000;

/** Checks every state that is committed, on every member. */
export class StateChecker {
  readonly #first = new Map<string, State>();
  /** For each process, the reference state that its previous state matched. */
  readonly #twins = new Map<Process, State>();
  /** The latest state of each cluster. */
  readonly #latest = new Map<string, State>();
  /** The complete replicas that members had while their partitions were in recovery. */
  readonly #copies = new Set<string>();
  readonly #living: () => readonly Process[];
  /** The latest version when disks were restored, if any were. */
  #restoredVersion: number | undefined;

  /** Whether a restored disk made a majority forget a commit: its version was issued again, or it was undone. */
  hasForgottenCommit: boolean = false;
  /** The cluster that `recover()` has replaced. Its members may return, with other replicas than the state lists. */
  givenUp: string | undefined;

  constructor(living: () => readonly Process[]) {
    this.#living = living;
  }

  /** From now on disks may lack replicas that the state lists, or hold earlier ones in their place. */
  restored(): void {
    this.#restoredVersion = Math.max(-1, ...this.#latest.values().map(({ version }) => version));
  }

  /** A member observed a state. @returns The violation, if any. */
  committed(process: Process, state: State): string | undefined {
    this.#recordReplicas(process, state);
    const key = `${state.cluster} ${state.version}`;
    const known = this.#first.get(key);
    const twin = this.#twins.get(process);
    this.#twins.set(process, known ?? state);
    if (known !== undefined) {
      if (isEqual(state, known, process.state, twin)) return undefined;
      this.hasForgottenCommit ||= state.version <= (this.#restoredVersion ?? -1);
      return `${process.name} has a different state ${key}: ${JSON.stringify(state)}, not ${
        JSON.stringify(known)
      }`;
    }
    this.#first.set(key, state);
    if (this.#first.size > MAX_STATES) return "too many states were committed";
    const before = this.#latest.get(state.cluster);
    if (before !== undefined && before.version > state.version) return undefined;
    this.#latest.set(state.cluster, state);
    if (before === undefined) return undefined;
    const running = state.members.find(({ id, isGone }) =>
      isGone && this.#living().some(({ strategy, closing }) => !closing && strategy?.member === id)
    );
    if (running !== undefined && this.givenUp === undefined) {
      return `${running.id} counts as gone, although it runs`;
    }
    // The first member to reach a version has skipped no command.
    for (const partition of state.partitions.keys()) {
      const violation = this.#change(partition, before, state);
      if (violation !== undefined) {
        // A resumed controller skips versions, so only an older record shows what it has forgotten.
        this.hasForgottenCommit ||= before.version <= (this.#restoredVersion ?? -1) &&
          state.partitions[partition]!.version < before.partitions[partition]!.version;
        return `partition ${partition}, version ${state.version}: ${violation}`;
      }
    }
    return undefined;
  }

  /** Checks that a lease holder's session is still open. @returns The violation, if any. */
  check({ name, strategy, state, closing }: Process): string | undefined {
    if (closing || strategy === undefined || state === undefined || !strategy.holdsLease) {
      return undefined;
    }
    // A member that joins the successor replays those states under its new session.
    if (state.cluster === this.givenUp) return undefined;
    const latest = this.#latest.get(state.cluster);
    const { member, session } = strategy;
    if (latest === undefined || latest.version < session) return undefined;
    return latest.members.some((one) => one.id === member && one.session?.number === session)
      ? undefined
      : `${name} holds a lease for session ${session}, which has ended`;
  }

  #recordReplicas(process: Process, { cluster, partitions }: State): void {
    partitions.forEach(({ recovering, storeGeneration }, partition) => {
      if (
        recovering === undefined || replicaOf(process, partition)?.storedSince !== storeGeneration
      ) return;
      this.#copies.add(`${cluster} ${partition} ${storeGeneration} ${process.strategy?.member}`);
    });
  }

  /** The replica chosen after a re-bootstrap has all that the other replicas know to be committed, unless their members were given up. */
  #checkChoice(partition: number, before: PartitionRecord, next: State): string | undefined {
    const chosen = next.partitions[partition]!.inSync[0]!.member;
    const markOf = (member: string, end: "lastIndex" | "commitIndex") => {
      const process = this.#living().find(({ strategy }) => strategy?.member === member);
      const held = process && replicaOf(process, partition);
      return held?.storedSince === before.storeGeneration
        ? held?.replica.log.markAt(held.replica.log[end])
        : undefined;
    };
    const last = markOf(chosen, "lastIndex");
    const newer = last && [...before.inSync, ...before.lagging].find(({ member }) => {
      if (memberOf(next, member)?.isGone) return false;
      const done = markOf(member, "commitIndex");
      return done !== undefined && (done.epoch - last.epoch || done.position - last.position) > 0;
    });
    return newer && `${chosen} is chosen though ${newer.member} has newer committed writes`;
  }

  #change(partition: number, { cluster, members, partitions }: State, next: State) {
    const after = next.partitions[partition]!;
    const before = partitions[partition];
    if (before === undefined || before === after) return undefined;
    const { leader } = before;
    if (leader !== undefined && after.leader?.epoch !== leader.epoch) {
      if (after.leader !== undefined && after.leader.epoch < leader.epoch) {
        return `the token decreased from ${leader.epoch} to ${after.leader.epoch}`;
      }
      const leaseHolder = this.#living().find(({ sim, cluster }) =>
        sim.awake && cluster.leadership(partition as never)?.token === leader.epoch
      );
      if (leaseHolder !== undefined) {
        return `it is released while ${leaseHolder.name} still acts as leader`;
      }
    }
    // After a re-bootstrap the table may be older than the replicas, which take precedence.
    if (before.recovering && after.recoveryVersion === after.version && after.inSync.length > 0) {
      return this.#checkChoice(partition, before, next);
    }
    // The table may also list a member that never learned of the store in the lost cluster, and so has no replica.
    const holders = before.inSync.map(({ member }) => member).filter((member) =>
      !before.recovering ||
      this.#copies.has(`${cluster} ${partition} ${before.storeGeneration} ${member}`)
    );
    // The replica of a load is empty, so the database decides whether the partition is lost.
    const isLostInDatabase = loadsErasedCopy(this.#living(), partition, before);
    if (after.lossVersion !== before.lossVersion && holders.length > 0 && !isLostInDatabase) {
      return `it is declared lost${
        before.recovering ? " after a re-bootstrap" : ""
      } despite in-sync replicas on ${holders}`;
    }
    // With etcd one step may hold several commands, such as the end of a session and the eviction.
    const live = new Set(
      members.flatMap(({ id, session }) =>
        session !== undefined && session.number === memberOf(next, id)?.session?.number ? id : []
      ),
    );
    const mayDisksDiffer = this.#restoredVersion !== undefined ||
      (this.givenUp !== undefined && before.recovering);
    const whole = before.inSync.filter((place) =>
      live.has(place.member) && holders.includes(place.member) &&
      !(mayDisksDiffer &&
        this.#living().some((process) =>
          process.strategy?.member === place.member &&
          replicaOf(process, partition)?.id !== replicaId(place)
        ))
    );
    if (before.hasData !== true || whole.length === 0) return undefined;
    return after.inSync.some(({ addedVersion, member }) =>
        whole.some((one) => one.addedVersion === addedVersion && one.member === member)
      )
      ? undefined
      : `all live in-sync replicas were dropped: ${whole.map(({ member }) => member)}`;
  }
}

type Fields = Readonly<Record<string, unknown>> | undefined;

/**
 * Deep equality that skips subtrees unchanged from `oldA` and `oldB`, which are known to be equal.
 */
function isEqual(a: unknown, b: unknown, oldA: unknown, oldB: unknown): boolean {
  if (a === b || (a === oldA && b === oldB)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const at = (key: string | number) =>
    isEqual(
      (a as Fields)![key],
      (b as Fields)![key],
      (oldA as Fields)?.[key],
      (oldB as Fields)?.[key],
    );
  if (Array.isArray(a)) return a.length === (b as unknown[]).length && a.every((_, i) => at(i));
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every(at);
}
