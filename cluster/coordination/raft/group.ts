/**
 * This member's part in the Raft group of one cluster.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import { InvariantError } from "../../../kit/pure/assert.ts";
import { InconsistentLogError } from "../../../raft/inconsistent_log_error.ts";
import { RaftNode, recoverCluster } from "../../../raft/mod.ts";
import { CONTROL_PLANE, type ControlPlane } from "../../../raft/driver/control_plane.ts";
import type { Transport } from "../../../transport/transport.ts";
import { encodeCommand } from "../codec.ts";
import { type Outcome } from "../core/commands.ts";
import { BOOTSTRAP_TIMES } from "../core/bootstrap/contract.ts";
import { type Hello, NO_POSITION, type Position } from "../core/bootstrap/hello.ts";
import type { VoterView } from "../core/bootstrap/kept_votes.ts";
import { migrationOf } from "../core/migration.ts";
import { type MemberId, memberId, memberOf, nameOf, type State } from "../core/state.ts";
import type { ControllerInfo, StrategyOptions } from "../strategy.ts";
import type { Controller, ControllerOptions } from "../controller/controller.ts";
import type { OldPeers } from "../controller/old_peers.ts";
import type { QueryReplicas } from "../controller/replica_recovery.ts";
import { ElectionGuard } from "./election_guard.ts";
import { ClusterStateMachine } from "./state_machine.ts";
import { type Moved, raftController } from "./raft_controller.ts";
import { memberOfRaftId, raftId } from "./raft_id.ts";
import type { RaftStores } from "../storage/member_storage.ts";
import { secondsOf, versionAt, VERSIONS_PER_SECOND } from "../core/versions.ts";
import { ClusterError } from "../errors.ts";
import { type DiskCheck, diskCheck, UnwritableDisk } from "./log_checks.ts";
import { timingOf } from "../core/timing.ts";

/** Options of {@link RaftGroup}. */
export interface RaftGroupOptions {
  readonly cluster: string;
  readonly member: MemberId;
  /** Its Raft id, if it has one from an earlier cluster. */
  readonly id?: string;
  readonly addr: string;
  readonly transport: Transport;
  readonly stores: RaftStores;
  /** Whether it bootstraps the group as the only voter. */
  readonly bootstraps: boolean;
  /** Whether an earlier process wrote the stores, which may since have been restored from a snapshot. */
  readonly isResumed: boolean;
  /** Whether the stores outlive the process. */
  readonly isDurable: boolean;
  /** At a bootstrap: the protocol level that the waiting peers support. */
  readonly peerLevel: number | undefined;
  /** At a re-bootstrap: the members that it does not wait for. */
  readonly gone: readonly MemberId[];
  readonly leaseMs: number;
  readonly snapshotEntries: number | undefined;
  readonly strategyOptions:
    & StrategyOptions
    & Pick<ControllerOptions, "cohort">
    & { readonly turns: Clock; holdsLease(): boolean };
  readonly queryReplicas: QueryReplicas;
  readonly oldPeers: OldPeers;
}

/** How long after a bootstrap peers of the previous level have to join, before the level rises without them. */
const JOIN_GRACE_MS = 5_000;

/** Voters campaign this far apart after the leader has exited, so that they do not split the vote. */
const CAMPAIGN_STAGGER_MS = 50;
const CAMPAIGN_RETRIES = 3;

/** A clock beyond this version, in the year 2156, is wrong, and would use up the safe integers. */
const MAX_SKIP_TARGET = 2 ** 52;

const ROUTINE: ReadonlySet<string> = new Set(["refused", "a member cannot be reached"]);

/** A member of one cluster. */
export class RaftGroup {
  readonly cluster: string;
  readonly node: RaftNode<Outcome>;
  readonly controller: Controller;
  readonly checkDisk: DiskCheck;
  readonly disk: UnwritableDisk;
  readonly elections: ElectionGuard;
  readonly #machine: ClusterStateMachine;
  readonly #moved: Moved = new Map();
  readonly #complete: () => Promise<void>;
  readonly #closing = new AbortController();
  readonly #storedCommitIndex: number;
  #cancelCampaign: (() => void) | undefined;

  private constructor(
    node: RaftNode<Outcome>,
    machine: ClusterStateMachine,
    options: RaftGroupOptions,
  ) {
    const { cluster, leaseMs, queryReplicas, strategyOptions, peerLevel = Infinity } = options;
    this.cluster = cluster;
    this.node = node;
    this.#storedCommitIndex = node.status.commitIndex;
    this.checkDisk = diskCheck(node, leaseMs);
    this.disk = new UnwritableDisk(strategyOptions.clock);
    this.elections = new ElectionGuard(
      node,
      strategyOptions.clock,
      timingOf(leaseMs),
      () => options.oldPeers.areRuledOut(),
    );
    if (options.isResumed) this.elections.listen(BOOTSTRAP_TIMES.initialDelayMs);
    this.#machine = machine;
    const offsetMs = strategyOptions.wallMs() - strategyOptions.clock.now();
    const steadyMs = (): number => strategyOptions.clock.now() + offsetMs;
    let pending: Promise<void> | undefined;
    this.#complete = () =>
      pending ??= completeBootstrap(node, machine, options, steadyMs).finally(() =>
        pending = undefined
      );
    const graceEndMs = strategyOptions.clock.now() + JOIN_GRACE_MS;
    this.controller = raftController(node, {
      ...strategyOptions,
      state: () => machine.state,
      maxLevel: () => strategyOptions.clock.now() < graceEndMs ? peerLevel : Infinity,
      leaseMs,
      queryReplicas,
      prepare: this.#complete,
      moved: this.#moved,
      signal: this.#closing.signal,
    });
  }

  /** Starts the Raft node. */
  static async open(options: RaftGroupOptions): Promise<RaftGroup> {
    const { cluster, member, addr, transport, stores, bootstraps, strategyOptions } = options;
    const { wallMs, random, defer, logger, suspect } = strategyOptions;
    const { snapshotEntries = 1_024, id = raftId(member, cluster) } = options;
    let group: RaftGroup | undefined = undefined;
    const machine = new ClusterStateMachine((state) => {
      strategyOptions.changed(state);
      group?.controller.changed();
    });
    const electionTimeoutMs = timingOf(options.leaseMs).electionMs;
    const controlPlane: ControlPlane = {
      unreachable: (peer) => suspect?.(memberOfRaftId(peer)),
      unwritable: (error) => group?.disk.refused(error),
      accepts: (message) => group?.elections.accepts(message) ?? !message.type.startsWith("vote"),
    };
    const node = await RaftNode.open<Outcome>({
      id,
      clusterName: cluster,
      formerClusterName: stores.log.owner?.cluster,
      address: addr,
      transport,
      ...stores,
      stateMachine: machine,
      ...(bootstraps && { bootstrap: [{ id, address: addr }] }),
      maxCommandBytes: 4 * 1024 * 1024, // a setting of 1 MiB, escaped
      // A joining member replays the log from the last snapshot.
      snapshotEntries,
      trailingEntries: snapshotEntries / 4,
      learnerHeartbeatIntervalMs: 2 * electionTimeoutMs,
      ...(options.isResumed && { minTerm: secondsOf(wallMs()) }),
      electionTimeoutMs,
      heartbeatIntervalMs: electionTimeoutMs / 3,
      clock: strategyOptions.turns, // safe, as the node serves no reads under a lease
      random,
      defer,
      ...{ [CONTROL_PLANE]: controlPlane },
      // Raft warns about streams for old incarnations and departed members. Both are normal here.
      logger: {
        ...logger,
        warn: (message, fields) => logger[ROUTINE.has(message) ? "info" : "warn"](message, fields),
      },
    }).catch(async (error) => {
      await transport.close(); // the next try needs the port
      throw error;
    });
    return group = new RaftGroup(node, machine, options);
  }

  get term(): number {
    return this.node.status.term;
  }

  /** The locally applied state. */
  get state(): State {
    return this.#machine.state;
  }

  /** Why the node has halted, if it has. Raft's own error omits the state machine's message. */
  get failure(): Error | undefined {
    const { failure } = this.node;
    return failure?.cause instanceof ClusterError || failure?.cause instanceof InvariantError
      ? failure.cause
      : failure;
  }

  /** Whether the node has halted because a leader contradicts entries that it has committed. */
  get isContradicted(): boolean {
    const { failure } = this.node;
    return [failure, failure?.cause].some((one) => one instanceof InconsistentLogError);
  }

  /** Whether the state is still older than what the log showed to be committed when it was opened. */
  get isReplaying(): boolean {
    const { role, appliedIndex } = this.node.status;
    return appliedIndex < this.#storedCommitIndex && role !== "halted" && role !== "closed";
  }

  /** The position of the local log. */
  get position(): Position {
    const { lastIndex, lastTerm } = this.node.status;
    return lastIndex === 0 ? NO_POSITION : [this.state.baseVersion, lastTerm, lastIndex];
  }

  /** The leader and the progress of the log, if this member knows a leader. */
  controllerInfo(sinceMs: number): ControllerInfo | undefined {
    const { leader, id, term, role, config, lastIndex, lastTerm, commitIndex, appliedIndex } =
      this.node.status;
    if (leader === undefined) return undefined;
    const member = memberOf(this.state, memberOfRaftId(leader.id));
    return {
      name: member?.name ?? nameOf(memberOfRaftId(leader.id)),
      addr: member?.addr ?? leader.address ?? "",
      self: leader.id === id,
      term,
      sinceMs,
      state: role,
      voters: config.voters.length,
      lastIndex,
      lastTerm,
      commitIndex,
      appliedIndex,
    };
  }

  /** The voters and their addresses. */
  get voters(): readonly (readonly [MemberId, string])[] {
    return this.#placed(this.node.status.config.voters);
  }

  get voterView(): VoterView {
    const { role, config: { voters, votersOutgoing }, configIndex, commitIndex } = this.node.status;
    return {
      voters: voters.map(memberOfRaftId),
      isJoint: votersOutgoing.length > 0,
      isChanging: votersOutgoing.length > 0 || configIndex > commitIndex,
      isLeader: role === "leader",
    };
  }

  /** The previous voters during joint consensus. */
  get outgoing(): RaftGroup["voters"] {
    return this.#placed(this.node.status.config.votersOutgoing);
  }

  #placed(ids: readonly string[]): RaftGroup["voters"] {
    const { config } = this.node.status;
    const addrs = new Map(config.addresses);
    const latest = new Map(this.state.members.map(({ id, addr }) => [id, addr]));
    return ids.map((id) => {
      const member = memberOfRaftId(id);
      return [member, latest.get(member) ?? addrs.get(id) ?? ""];
    });
  }

  /** The addresses in the log's configuration, this member's first. */
  get storedAddrs(): readonly string[] {
    const { id, config } = this.node.status;
    return config.addresses.toSorted(([a], [b]) => +(b === id) - +(a === id)).map(([, addr]) =>
      addr
    );
  }

  /** Persistent members may all restart at new addresses, which only their hellos reveal. */
  observeHello({ name, incarnation, addr }: Hello): void {
    for (const [id, known] of this.node.status.config.addresses) {
      if (memberOfRaftId(id) === memberId(name, incarnation)) {
        this.node.suggestAddress(id, addr);
        this.#moved.set(id, { from: known, to: addr });
      }
    }
  }

  /** Starts an election without its timeout, if a member that has exited was the leader. */
  replaceLeader(exited: MemberId, clock: Clock): void {
    const { node } = this;
    const { id, leader, term, config } = node.status;
    if (leader === undefined || memberOfRaftId(leader.id) !== exited) return;
    node.forgetLeader();
    const rank = config.voters.filter((voter) => voter !== leader.id).indexOf(id);
    if (rank < 0) return;
    this.#cancelCampaign?.();
    // Even the first waits briefly, since the others vote only once they have the announcement.
    this.#cancelCampaign = clock.setTimer((rank + 0.2) * CAMPAIGN_STAGGER_MS, () => {
      if (node.status.term === term) node.campaign();
    });
  }

  /** Sends a round of heartbeats now, if this member is the leader. */
  sendHeartbeats(): void {
    if (this.node.status.role === "leader") this.node.verifyLeader().catch(() => {});
  }

  /**
   * Gives up on the leader. Only one voter campaigns, as slow event loops would defeat a stagger. It
   * tries again in each of the next turns, since the others vote only once they have given up too.
   */
  skipElectionTimeout(clock: Clock, turnMs: number): void {
    const { node } = this;
    const { id, leader, term, config } = node.status;
    node.forgetLeader();
    if (config.voters.find((voter) => voter !== leader?.id) !== id) return;
    const campaign = (retries: number): void => {
      if (node.status.term !== term || node.status.leader !== undefined) return;
      node.campaign();
      if (retries > 0) this.#cancelCampaign = clock.setTimer(turnMs, () => campaign(retries - 1));
    };
    this.#cancelCampaign?.();
    campaign(CAMPAIGN_RETRIES);
  }

  /** Becomes the leader of a one-member group, and commits the bootstrap commands. */
  async bootstrap(): Promise<void> {
    this.node.campaign();
    for await (const { role } of this.node.watch()) {
      if (role === "leader") return await this.#complete();
    }
    throw this.node.failure ?? new Error("Cannot bootstrap a cluster as this member was closed");
  }

  /** Stops the node and keeps its stored data. */
  async close(): Promise<void> {
    this.#cancelCampaign?.();
    this.elections.close();
    this.#closing.abort();
    await this.node.close();
  }
}

/**
 * Commits any missing bootstrap commands, and the migration of an old state. An earlier leader may
 * have crashed between them.
 *
 * @param steadyMs The wall time, without the clock's jumps since the group was opened.
 */
async function completeBootstrap(
  node: RaftNode<Outcome>,
  machine: ClusterStateMachine,
  { cluster, member, isResumed, isDurable, gone, oldPeers, strategyOptions }: RaftGroupOptions,
  steadyMs: () => number,
): Promise<void> {
  const { partitions = 64, hash = "xxh64", wallMs, profile } = strategyOptions;
  const isNew = machine.state.cluster !== cluster;
  if (isNew) {
    await node.barrier();
    const baseVersion = Math.max(versionAt(wallMs()), machine.state.version + VERSIONS_PER_SECOND);
    await node.propose(
      encodeCommand({ type: "bootstrap", cluster, baseVersion, partitions, hash }),
    );
    for (const { name } of machine.state.members.filter(({ id }) => gone.includes(id))) {
      await node.propose(encodeCommand({ type: "update", name, profile: { isGone: true } }));
    }
  }
  // An old peer may have started since the last survey, and have voted for this member.
  if (machine.state.members.length > 0) await oldPeers.assertNone();
  for (const command of migrationOf(machine.state)) await node.propose(encodeCommand(command));
  if (node.status.config.voters.length === 1 && memberOf(machine.state, member) === undefined) {
    await node.propose(encodeCommand({ type: "join", member, profile: profile() }));
  }
  // Restored disks have forgotten the numbers that were issued after their snapshots. A leader that
  // has lost its lease may lack them too, if a restored voter has elected it.
  const mayHaveLagged = isDurable && !isNew && !strategyOptions.holdsLease();
  // A skip cannot be undone, so one that is only a precaution ignores jumps of the clock.
  const past = versionAt(isResumed ? wallMs() : Math.min(wallMs(), steadyMs()));
  const isDue = (isResumed || mayHaveLagged) && past > machine.state.version &&
    past < MAX_SKIP_TARGET;
  if (isDue) await node.propose(encodeCommand({ type: "advance", past }));
}

/** Makes a survivor the only voter. */
export async function forceSoleVoter(
  before: { readonly cluster: string; readonly id: string; readonly addr: string },
  stores: RaftStores,
  logger: StrategyOptions["logger"],
): Promise<void> {
  await recoverCluster({
    id: before.id,
    address: before.addr,
    ...stores,
    iAcceptThat: "acknowledged writes may be lost and the other members never come back",
    logger: { ...logger, warn: logger.debug }, // its warnings are for manual recovery
  });
  logger.warn(
    "re-bootstrapping without the missing majority: each partition continues from its newest remaining replica",
    { cluster: before.cluster },
  );
}
