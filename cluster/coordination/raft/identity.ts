/**
 * A member's persistent identity, and its transitions between Raft groups.
 *
 * @module
 */
import { runStep } from "../../../kit/faults.ts";
import type { Transport } from "../../../transport/transport.ts";
import {
  type ClusterSummary,
  type Hello,
  isAfter,
  nextId,
  NO_POSITION,
  type Position,
} from "../core/bootstrap/hello.ts";
import { type MemberId, memberId, NO_STATE, type State } from "../core/state.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { ControllerOptions } from "../controller/controller.ts";
import { MemberName } from "../controller/member_name.ts";
import type { OldPeers } from "../controller/old_peers.ts";
import type { QueryReplicas } from "../controller/replica_recovery.ts";
import { forceSoleVoter, RaftGroup, type RaftGroupOptions } from "./group.ts";
import { historyOf } from "../core/bootstrap/forks.ts";
import { holdsData } from "../core/bootstrap/rivals.ts";
import { type Doubt, isProof, type Proof } from "../core/deletion.ts";
import { type Damage, warnIfRepaired } from "../storage/damage.ts";
import { faultOfEnd, faultOfError, type LogFault } from "./log_damage.ts";
import { raftId } from "./raft_id.ts";
import { StateDumps } from "./state_dumps.ts";
import type { MemberIdentity, MemberStorage } from "../storage/member_storage.ts";
import { commonLevel, levelOf } from "../core/levels.ts";
import { forkOf, forkSuffix, type LogEnd } from "../core/generation.ts";
import { awaitedMembers } from "../core/replicas/recovery.ts";

/** Options of {@link RaftIdentity}. */
export interface RaftIdentityOptions extends StrategyOptions, Pick<ControllerOptions, "cohort"> {
  readonly leaseMs: number;
  /** The clock of the Raft node. */
  readonly turns: StrategyOptions["clock"];
  readonly holdsLease: () => boolean;
  readonly stores: MemberStorage;
  readonly snapshotEntries?: number;
  /** Creates the transport of each Raft group. */
  readonly raftTransport: () => Transport;
  /** Called when the group changes, which invalidates the session. */
  readonly groupChanged: () => void;
  /** Called when the group has a possibly new leader. */
  readonly led: () => void;
  /** Called when the Raft node has halted, as after a failed log write. */
  readonly halted: (error: Error) => void;
  /** Called when the leader knows of entries that the local log has lost. */
  readonly lostEntries: (group: RaftGroup) => void;
  /** Called when the Raft node has halted because a leader contradicts its commits. */
  readonly contradicted: () => void;
  readonly queryReplicas: QueryReplicas;
  readonly oldPeers: OldPeers;
}

const EMPTY: Proof = { reason: "empty", entries: 0 };

/** One member's identity and current Raft group. */
export class RaftIdentity {
  readonly name: MemberName;
  /** Set while the Raft log is damaged. The member has no group then. */
  damage: Damage | undefined;
  readonly #options: RaftIdentityOptions;
  #incarnation: number;
  /** The first incarnation that was saved in the directory. */
  #origin: number | undefined;
  #formerCluster: string | undefined;
  #group: RaftGroup | undefined;
  /** The Raft id under which the local log was written. */
  #raftId = "";
  /**
   * A lost cluster's log, kept until its successor's state arrives, since the bootstrapping member
   * may crash first.
   */
  #former: { readonly id: string; readonly position: Position; restore(): void } | undefined;
  readonly #dumps: StateDumps;
  #closed = false;

  constructor(options: RaftIdentityOptions) {
    this.#options = options;
    this.name = new MemberName(options);
    this.#dumps = new StateDumps({ ...options, group: () => this.#group });
    this.#incarnation = Math.floor(options.wallMs());
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  get member(): MemberId {
    return memberId(this.name.value, this.#incarnation);
  }

  get origin(): number | undefined {
    return this.#origin === this.#incarnation ? undefined : this.#origin;
  }

  get homeCluster(): string | undefined {
    return this.#group?.cluster ?? this.#formerCluster;
  }

  /** The cluster that evicted this member, and the only one that it may join. */
  get formerCluster(): string | undefined {
    return this.#formerCluster;
  }

  get group(): RaftGroup | undefined {
    return this.#group;
  }

  get state(): State {
    return this.#group?.state ?? NO_STATE;
  }

  /** Describes the cluster for hellos. */
  summary(hasLeader: boolean): ClusterSummary | undefined {
    const group = this.#group, { durable } = this.#options.stores;
    return group &&
      {
        id: group.cluster,
        voters: group.voters,
        outgoing: group.outgoing,
        position: this.#former?.position ?? group.position,
        hasLeader,
        ...(forkOf(group.cluster) !== undefined && { awaited: awaitedIn(group) }),
        ...(!durable && group.state.members.length === 1 &&
          { lone: holdsData(group.state) ? "written" : "empty" }),
        ...(durable && group.state.cluster === group.cluster &&
          { history: historyOf(group.state), commitIndex: group.node.status.commitIndex }),
      };
  }

  /** Loads what the previous process saved. */
  async load(): Promise<void> {
    const { stores, logger } = this.#options;
    const identity = await stores.open();
    if (identity === undefined) return;
    warnIfRepaired(stores, logger);
    this.name.keep(identity.name);
    const { cluster, raftId: id = "" } = identity;
    this.#incarnation = identity.incarnation;
    this.#origin = identity.origin ?? identity.incarnation;
    this.#formerCluster = identity.formerCluster;
    if (cluster === undefined) return;
    const dump = await stores.lastDump?.();
    const resume = () => this.#open(cluster, { id, isResumed: true });
    const fault = await resume().then(
      () => dump?.cluster === cluster ? faultOfEnd(this.#group!.node.status, dump) : undefined,
      (error) => faultOfError(error) ?? Promise.reject(error),
    );
    if (fault !== undefined) {
      await this.#leaveGroup();
      return this.#awaitRepair(cluster, { ...fault, isAlone: dump?.memberCount === 1 }, resume);
    }
    if (this.#group!.position !== NO_POSITION) {
      return logger.info("resumed its membership", { cluster });
    }
    // The previous process ended before it wrote a log entry.
    this.advanceIncarnation(this.#incarnation);
    await this.#leaveGroup();
    await stores.retire?.(this.#identity, EMPTY);
  }

  #awaitRepair(
    cluster: string,
    { message, isUsable, isAlone }: LogFault & { readonly isAlone: boolean },
    resume: () => Promise<void>,
  ): void {
    const setAside = async (proof: Proof) => {
      this.#incarnation = this.#incarnationAbove(this.#incarnation);
      const folder = await this.#options.stores.retireDamaged!(this.#identity, message, proof);
      this.damage = undefined;
      return folder;
    };
    const accept = async () => {
      await resume();
      this.#formerCluster = this.damage = undefined;
    };
    this.#formerCluster = cluster;
    this.damage = { message, losesReplicas: false, isAlone, setAside, ...(isUsable && { accept }) };
  }

  /**
   * Bootstraps a one-member cluster, or re-bootstraps from the local state.
   *
   * @param peers The hellos of the waiting peers.
   * @param gone The members that a re-bootstrap does not wait for.
   * @param isForced Whether an operator asked for it, so that those members may still return.
   */
  async bootstrap(
    peers: readonly Hello[],
    gone: readonly MemberId[],
    isForced: boolean,
  ): Promise<void> {
    if (this.damage !== undefined) {
      throw new Error(`${this.damage.message}: run recover() on a member whose log is intact`);
    }
    this.name.keep();
    const peerLevel = commonLevel(peers);
    const { random, stores, logger, profile } = this.#options;
    const before = this.#group;
    const former = this.#former;
    const mark = Math.floor(random() * 2 ** 32).toString(16).padStart(8, "0");
    if (before === undefined || (former ?? before).position === NO_POSITION) { // its log is empty
      await before?.close();
      await this.#open(`${mark}.1`, {
        bootstraps: true,
        peerLevel,
        ...(before && { proof: EMPTY }),
      });
    } else {
      const { cluster } = before;
      await before.close();
      former?.restore();
      const id = former?.id ?? this.#raftId;
      const next = nextId(cluster, mark) +
        (isForced ? forkSuffix(cluster, newestEnd(before, peers)) : "");
      // Save the new id first: after a crash, this member must not be sole voter under the old one.
      await stores.save({ ...this.#identity, cluster: next, raftId: id });
      await forceSoleVoter({ cluster, id, addr: profile().addr }, stores.reopen(), logger);
      await this.#open(next, { id, peerLevel, gone });
    }
    const group = this.#group!;
    await group.bootstrap();
    logger.info("bootstrapped a cluster", { cluster: group.cluster });
  }

  /** Opens the group of a cluster that admitted this member. */
  async enter(cluster: string): Promise<void> {
    if (this.#group?.cluster === cluster) return; // Raft refuses a second log under one name
    const before = this.#group;
    const restore = this.#options.stores.setAside?.();
    this.#former = before && restore && isAfter(cluster, before.cluster)
      ? this.#former ?? { id: this.#raftId, position: before.position, restore }
      : undefined;
    await before?.close();
    this.#formerCluster = undefined;
    // With persistence, only an operator replaces the cluster of a member.
    await this.#open(cluster, before ? { proof: { reason: "operator", command: "recover" } } : {});
    this.#options.logger.info("joined a cluster", { cluster });
  }

  /** Chooses an incarnation above the given one, unless the member may still resume a damaged log. */
  advanceIncarnation(incarnation: number): void {
    if (this.damage === undefined) this.#incarnation = this.#incarnationAbove(incarnation);
  }

  #incarnationAbove(incarnation: number): number {
    return Math.max(Math.floor(this.#options.wallMs()), incarnation + 1);
  }

  /** After an eviction, starts a new incarnation that rejoins the same cluster. */
  async forget(cluster: string, why = "this member was evicted"): Promise<void> {
    const group = this.#group;
    if (group?.cluster !== cluster) return;
    this.#options.logger.warn(`${why} and is rejoining`, { cluster });
    await this.replaceLog(group, { reason: "committed", cluster }, false);
  }

  /**
   * Gives up a Raft log, and starts a new incarnation that rejoins the same cluster.
   *
   * @param hasForked Whether the replicas may have writes of a history that the cluster does not
   * share. Their epochs would outrank its writes, so the new incarnation does not take them over.
   */
  async replaceLog(group: RaftGroup, verdict: Proof | Doubt, hasForked: boolean): Promise<void> {
    const { stores, logger, setAsideData } = this.#options;
    if (group !== this.#group) return;
    const { cluster } = group;
    // Without persistence that cluster may disappear permanently, so any other will do.
    if (stores.durable) this.#formerCluster = cluster;
    this.advanceIncarnation(this.#incarnation);
    if (hasForked) this.#origin = undefined;
    await this.#leaveGroup();
    if (hasForked && !isProof(verdict)) await setAsideData?.(verdict.doubt);
    const folder = await (stores.retire?.(this.#identity, verdict) ?? stores.save(this.#identity));
    if (!isProof(verdict)) logger.warn(`${verdict.doubt}, so it is rejoining`, { cluster, folder });
  }

  /** Restarts a Raft node that has halted, with the same log. */
  async reopen(group: RaftGroup): Promise<void> {
    if (group !== this.#group) return;
    await group.close();
    await this.#open(group.cluster, { id: this.#raftId, isResumed: true });
  }

  async #leaveGroup(): Promise<void> {
    const group = this.#group;
    this.#group = undefined;
    this.#options.groupChanged();
    await Promise.all([group?.close(), this.#dumps.idle]);
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#dumps.close();
    await this.#group?.close();
    await this.#options.stores.close();
  }

  /** The identity to persist. */
  get #identity(): MemberIdentity {
    return {
      name: this.name.value,
      clusterName: this.#options.clusterName,
      incarnation: this.#incarnation,
      ...(this.origin !== undefined && { origin: this.origin }),
      ...(this.#group !== undefined && { cluster: this.#group.cluster, raftId: this.#raftId }),
      ...(this.#formerCluster !== undefined && { formerCluster: this.#formerCluster }),
    };
  }

  async #open(
    cluster: string,
    { bootstraps = false, isResumed = false, id, peerLevel, gone = [], proof }: Partial<
      & Pick<RaftGroupOptions, "bootstraps" | "isResumed" | "id" | "peerLevel" | "gone">
      & { readonly proof: Proof }
    >,
  ): Promise<void> {
    const { stores, profile, leaseMs, groupChanged, led, logger } = this.#options;
    groupChanged();
    if (stores.durable) this.#origin ??= this.#incarnation;
    this.#raftId = id ?? raftId(this.member, cluster);
    const group = await RaftGroup.open({
      cluster,
      member: this.member,
      id: this.#raftId,
      addr: profile().addr,
      transport: this.#options.raftTransport(),
      stores: id === undefined
        ? await stores.fresh({ ...this.#identity, cluster, raftId: this.#raftId }, proof)
        : stores.reopen(),
      bootstraps,
      isResumed,
      isDurable: stores.durable,
      peerLevel,
      gone,
      snapshotEntries: this.#options.snapshotEntries,
      leaseMs,
      queryReplicas: this.#options.queryReplicas,
      oldPeers: this.#options.oldPeers,
      strategyOptions: {
        ...this.#options,
        changed: (state) => {
          if (state.cluster === cluster) this.#former = undefined;
          this.#options.changed(state);
          this.#dumps.schedule();
          stores.requireLevel?.(levelOf(state)).catch((error) =>
            logger.warn("member.json was not written", { error })
          );
        },
      },
    });
    this.#group = group;
    if (this.#closed) return await group.close();
    const { events } = group.node;
    events.addEventListener("role", ({ detail }) => {
      if (detail.leader !== undefined) runStep(led, this.#options.fail);
    });
    events.addEventListener("refused", ({ detail }) => {
      const isFollower = group.node.status.role !== "leader";
      if (detail.reason === "beyondLog" && isFollower) this.#options.lostEntries(group);
    });
    events.addEventListener("halted", ({ detail }) => {
      // The restored directory may be another member's, so it need not be this one that restarted.
      if (group.isContradicted && stores.durable) return this.#options.contradicted();
      this.#options.halted(group.failure ?? detail);
    });
  }
}

/** A bound for the logs of this member and of the other survivors. */
function newestEnd(group: RaftGroup, peers: readonly Hello[]): LogEnd {
  const positions = [
    group.position,
    ...peers.flatMap(({ cluster }) =>
      cluster?.id === group.cluster && !cluster.hasLeader ? [cluster.position] : []
    ),
  ];
  return {
    term: Math.max(...positions.map(([, term]) => term)),
    index: Math.max(...positions.map(([, , index]) => index)),
  };
}

/** See {@link ClusterSummary.awaited}. The first session follows the commands that give members up. */
function awaitedIn({ cluster, state }: RaftGroup): readonly MemberId[] | null {
  const isStarting = state.rebootstrapped && !state.members.some(({ session }) => session);
  if (state.cluster !== cluster || isStarting) return null;
  const stored = state.partitions.filter(({ storeGeneration }) => storeGeneration !== undefined);
  const isWaiting = stored.length > 0 && stored.every(({ recovering }) => recovering);
  return isWaiting ? awaitedMembers(state).map(({ id }) => id) : [];
}
