/**
 * Coordination by embedded Raft: members discover each other and bootstrap one group.
 *
 * @module
 */
import { abortable } from "@std/async";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { type Conn, type Transport, UnreachableError } from "../../../transport/transport.ts";
import { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import { MESSAGES } from "../codec.ts";
import type { ClusterSummary } from "../core/bootstrap/hello.ts";
import { type VoteOutlook, voteOutlook } from "../core/bootstrap/kept_votes.ts";
import { isOldPeer, needsMigration } from "../core/migration.ts";
import type { MemberId } from "../core/state.ts";
import type { Candidate } from "../seeds/candidates.ts";
import { OtherStrategies } from "../seeds/other_strategies.ts";
import { assertOwnAddress } from "../seeds/own_address.ts";
import type { SeedListOptions } from "../seeds/seed_list.ts";
import type { ControllerInfo, Strategy, StrategyOptions } from "../strategy.ts";
import { awaitOriginalDown, dialingAfter } from "./original.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { Departure } from "./departure.ts";
import { RaftIdentity } from "./identity.ts";
import { RaftControllerClient } from "./controller_client.ts";
import type { PeerRequest } from "../controller/messages.ts";
import { BootstrapDriver } from "./bootstrap_driver.ts";
import { portClosedText } from "./bootstrap_status.ts";
import { CohortWatch } from "../controller/cohort_watch.ts";
import type { QueryReplicas } from "../controller/replica_recovery.ts";
import { OldPeers, UPGRADE_REMEDY } from "../controller/old_peers.ts";
import { MemberSession } from "../controller/session.ts";
import type { MemberStorage } from "../storage/member_storage.ts";
import { GenerationGuard } from "./generation_guard.ts";
import { helloSurvey } from "./hello_survey.ts";
import { HistoryGuard } from "./history_guard.ts";
import { ownHello } from "./own_hello.ts";
import { RivalGuard } from "./rival_guard.ts";
import { PeerRequests } from "./peer_requests.ts";
import { rememberedBy } from "./remembered.ts";
import { TurnClock } from "../../../kit/scheduling/turn_clock.ts";
import { SessionStrategy } from "../controller/session_strategy.ts";

/** Options of {@link RaftStrategy} beside those of every strategy. */
export interface RaftStrategyOptions extends StrategyOptions, Pick<SeedListOptions, "resolve"> {
  /** Commands between two snapshots; a multiple of 4. @default {1024} */
  readonly snapshotEntries?: number;
  readonly leaseMs: number;
  readonly stores: MemberStorage;
  /** The data directory, for messages. */
  readonly dir?: string | undefined;
  /** Makes a transport that shares no connection with any other. Absent in a simulated network. */
  readonly newTransport?: () => Transport;
}

/** A round trip between mounted members takes up to four turns. */
const MIN_ELECTION_TURNS = 5;
const OLD_PEER_GRACE_MS = 3_000;

/** One member of a `raft()` cluster. */
export class RaftStrategy extends SessionStrategy implements Strategy {
  readonly #options: RaftStrategyOptions;
  readonly protocols: Protocols;
  readonly turns: TurnClock;
  readonly #rpc: JsonRpc;
  readonly #bootstrapDriver: BootstrapDriver;
  readonly #identity: RaftIdentity;
  readonly #guard: GenerationGuard;
  readonly #historyGuard: HistoryGuard;
  readonly #controller: RaftControllerClient;
  readonly #oldPeers: OldPeers;
  readonly #cohort: CohortWatch;
  readonly #departure: Departure;
  readonly #peerRequests: PeerRequests;
  protected readonly sessions: MemberSession;
  /** Resolves once the persisted identity is loaded, and no other process runs with it. */
  readonly #loaded = Promise.withResolvers<void>();
  #isLoaded = false;
  #ledSinceMs = 0;
  #closed = false;

  constructor(options: RaftStrategyOptions) {
    super(options.leaseMs);
    this.#options = options;
    this.#loaded.promise.catch(() => {});
    const { clock, transport } = options, { timing } = this;
    const turnMs = timing.electionMs / MIN_ELECTION_TURNS;
    const turns = this.turns = new TurnClock(clock, turnMs);
    // Its heartbeats would slow down with that clock, while the followers' timeouts may not.
    turns.turnListeners.add((blockedMs) =>
      blockedMs >= turnMs && this.#identity.group?.sendHeartbeats()
    );
    this.protocols = new Protocols(transport);
    const rpcTransport = this.protocols.transport("cluster");
    this.#rpc = new JsonRpc({
      transport: rpcTransport,
      clock: turns,
      codec: MESSAGES,
      handle: (request) => this.#peerRequests.handle(request as PeerRequest),
      onReset: (addr) => this.#checkController(addr).catch(options.fail),
      faults: options,
    });
    rpcTransport.serve({
      packet: () => {},
      connection: (conn: Conn) => void this.#rpc.serve(conn),
    });
    const halt = (error: Error): void => {
      this.sessions.refuse(error);
      options.fail(error);
    };
    const oldPeers = this.#oldPeers = new OldPeers({
      ...options,
      state: () => this.#identity.state,
      graceMs: OLD_PEER_GRACE_MS,
      ...helloSurvey(this, () => this.#bootstrapDriver, this.#loaded.promise, options.clusterName),
      refuse: (error) => this.sessions.refuse(error),
    });
    const queryReplicas: QueryReplicas = (addr, request) =>
      addr === options.profile().addr
        ? options.handleRequest(request)
        : this.#loaded.promise.then(() => this.request(addr, request));
    const state = () => this.#identity.state;
    const cohort = this.#cohort = new CohortWatch({ ...options, state, queryReplicas });
    this.#identity = new RaftIdentity({
      ...options,
      cohort,
      oldPeers,
      turns,
      holdsLease: () => this.holdsLease,
      raftTransport: () => dialingAfter(this.#loaded.promise, this.protocols.transport("raft")),
      changed: (state) => {
        options.changed(state);
        this.#bootstrapDriver.changed();
      },
      groupChanged: () => {
        this.sessions.renewal.forget();
        this.#bootstrapDriver.changed();
      },
      queryReplicas,
      // A lease proves that the quorum works without this member, whose log may be needed otherwise.
      lostEntries: ({ cluster }) => {
        if (!this.holdsLease) return;
        const why = "this member's directory may have been restored: its Raft log lacks entries";
        void this.sessions.transition(() => this.#identity.forget(cluster, why));
      },
      contradicted: () => {
        this.sessions.renewal.forget();
        this.#bootstrapDriver.wake();
      },
      // A halted member sees no more commits, so it must not count as live.
      halted: halt,
      led: () => {
        this.#ledSinceMs = options.wallMs();
        this.sessions.renewal.renew();
      },
    });
    const identity = this.#identity;
    const own = () => identity.group?.controller;
    const controller = this.#controller = new RaftControllerClient(
      this.#rpc,
      own,
      timing.attemptMs,
    );
    const fault = () => identity.group?.checkDisk(clock.now()) ?? options.fault?.();
    const mayRenew = () => this.#guard.isActive && this.#historyGuard.waiting === undefined;
    const shared = { ...options, timing, identity, oldPeers };
    const waits = () => this.#departure.endFormerSession();
    const diskProblem = () => identity.group?.disk.problem;
    const callbacks = { fault, mayRenew, waits, diskProblem };
    this.sessions = new MemberSession({ ...shared, turns, controller, ...callbacks });
    this.#departure = new Departure({ ...shared, controller, sessions: this.sessions }, this);
    const { renewal } = this.sessions;
    this.#guard = new GenerationGuard({
      ...shared,
      rpc: this.#rpc,
      contact: () => ({ hasQuorum: this.hasQuorum, lastContactMs: renewal.lastContactMs }),
      dropLease: () => this.forfeit(),
      halt,
    });
    const transition = (change: () => Promise<void> | void) =>
      void this.sessions.transition(change);
    const guarding = { ...shared, transition, dropSession: () => renewal.forget() };
    this.#historyGuard = new HistoryGuard(guarding);
    const hello = () => ownHello(options, identity, renewal.processId, this.hasQuorum);
    const party = () => ({ ...hello(), seeds: this.contacts });
    const rivals = new RivalGuard({ ...guarding, own: party, halt });
    this.#bootstrapDriver = new BootstrapDriver({
      ...shared,
      rpc: this.#rpc,
      otherStrategies: new OtherStrategies({
        ...options,
        own: "raft",
        protocols: this.protocols,
        isAlone: () => identity.state.members.length === 1,
      }),
      own: hello,
      members: () => this.#identity.state.members,
      join: (cluster, addrs) => {
        if (this.#guard.mayJoin(cluster)) transition(() => this.sessions.join(addrs));
      },
      observeHello: (hello) => {
        if (isOldPeer(hello) && needsMigration(identity.state)) {
          oldPeers.suspect(hello.addr);
          return `it runs a release before 0.9.0: ${UPGRADE_REMEDY}`;
        }
        identity.group?.observeHello(hello);
        cohort.observe(hello);
        rivals.observe(hello);
        this.#guard.observe(hello);
        return this.#historyGuard.observe(hello);
      },
      bootstrap: (gone) => {
        if (oldPeers.permitBootstrap()) transition(() => this.#bootstrap(gone, false));
      },
      advanceIncarnation: (above) => transition(() => identity.advanceIncarnation(above)),
      evicted: (cluster) => transition(() => identity.forget(cluster)),
      addr: options.profile().addr,
      watching: this.protocols.transport("seed-watch"),
      hasQuorum: () => this.hasQuorum,
      quorumExpiresMs: () => this.#quorumExpiresMs,
      retired: () =>
        this.#migrationWait ?? this.#guard.waiting ?? this.#historyGuard.waiting ??
          this.#historyGuard.abstaining ?? diskProblem(),
      hint: (addr) => this.#controller.hint(addr),
      denied: (error) => this.sessions.refuse(error),
    });
    this.#peerRequests = new PeerRequests({
      ...shared,
      renewal,
      guard: this.#guard,
      bootstrapDriver: this.#bootstrapDriver,
      hasQuorum: () => this.hasQuorum,
      isLoaded: () => this.#isLoaded,
    });
  }

  get member(): MemberId {
    return this.#identity.member;
  }

  get refusal(): string | undefined {
    return this.sessions.renewal.refusal;
  }

  get outage(): string | undefined {
    return this.sessions.renewal.state === "slow"
      ? "reaches no majority of the members in time, as its event loop is overloaded or keeps blocking"
      : undefined;
  }

  get hasQuorum(): boolean {
    return this.#options.clock.now() < this.#quorumExpiresMs &&
      this.#identity.group?.node.failure === undefined;
  }

  get #quorumExpiresMs(): number {
    const { lastContactMs, policy } = this.sessions.renewal;
    return lastContactMs + policy.grantedTiming.quorumMs;
  }

  get hasVote(): boolean {
    const { config, id } = this.#identity.group?.node.status ?? {};
    return config?.voters.includes(id!) === true;
  }

  get votes(): VoteOutlook | undefined {
    const { group, member } = this.#identity;
    return group && voteOutlook(group.state, member, group.voterView);
  }

  get controller(): ControllerInfo | undefined {
    return this.#identity.group?.controllerInfo(this.#ledSinceMs);
  }

  get remembered(): Strategy["remembered"] {
    const { answering } = this.#bootstrapDriver;
    return rememberedBy(this.#identity, answering, this.#historyGuard.isSuspended);
  }

  /** What this member tells its peers about its cluster. */
  get summary(): ClusterSummary | undefined {
    return this.#identity.summary(this.hasQuorum);
  }

  get waiting(): readonly string[] {
    // The driver names the disk only while this member has no session.
    const disk = this.#identity.group?.disk.problem ?? [];
    const reasons = new Set([this.#bootstrapDriver.waiting, this.#cohort.waiting, disk].flat());
    return [...reasons].filter((reason) => reason !== this.refusal);
  }

  get #migrationWait(): string | undefined {
    const { isJoinEarly, renewal: { awaitsMigration } } = this.sessions;
    return isJoinEarly || (awaitsMigration && this.controller?.self === false)
      ? this.#oldPeers.wait
      : this.#oldPeers.problem;
  }

  get candidates(): readonly Candidate[] {
    return this.#bootstrapDriver.candidates;
  }

  get contacts(): readonly string[] {
    return this.#bootstrapDriver.seeds;
  }

  refreshCandidates(): Promise<void> {
    return this.#bootstrapDriver.refreshCandidates();
  }

  start(signal?: AbortSignal): Promise<void> {
    return this.sessions.open(async () => {
      const { clock, newTransport, profile } = this.#options;
      const { processId } = this.sessions.renewal;
      if (newTransport) {
        const checked = assertOwnAddress(profile().addr, { processId, clock, newTransport });
        await (signal ? abortable(checked, signal) : checked);
      }
      if (!this.#closed) await this.#identity.load();
      this.#identity.group?.elections.listen(Infinity);
      const addrs = this.#identity.group?.storedAddrs ?? [];
      if (addrs.length > 0 && addrs[0] !== profile().addr) {
        const { member } = this;
        const isStopped = () => this.#closed;
        const down = awaitOriginalDown({
          ...this.#options,
          member,
          ownAddr: profile().addr,
          addrs,
          rpc: this.#rpc,
          isStopped,
        });
        await (signal ? abortable(down, signal) : down);
      }
      this.#isLoaded = true;
      this.#loaded.resolve();
      if (this.#closed) return;
      this.#bootstrapDriver.start();
      this.#identity.group?.elections.start(
        () => this.#bootstrapDriver.probes,
        () => this.#options.logger.warn(portClosedText(profile().addr)),
      );
    }, signal);
  }

  /** A member with a state asks its stored addresses instead, since the dialler may be a client. */
  dialledByOldPeer(from: string): void {
    if (this.#identity.group === undefined) this.#oldPeers.dialledBy(from);
  }

  peerExited(member: MemberId, session: number): void {
    this.#identity.group?.replaceLeader(member, this.#options.clock);
    this.sessions.reportExit(session).catch(this.#options.fail);
  }

  request(addr: string, request: unknown): Promise<unknown> {
    const timeoutMs = this.timing.requestMs;
    return this.#rpc.request(addr, { type: "member", request }, { timeoutMs });
  }

  async recover(): Promise<void> {
    await this.#loaded.promise.catch(() => {});
    await this.#oldPeers.assertNone();
    if (!this.hasQuorum && !this.#closed) {
      await this.#bootstrap(this.#bootstrapDriver.givenUp, true);
    }
  }

  abandon(): void {
    this.sessions.halt();
    this.#departure.halt();
    this.#bootstrapDriver.stop();
    this.#rpc.close();
    this.#identity.group?.close().catch(this.#options.fail);
  }

  async close(returns: boolean): Promise<void> {
    if (this.#closed) return;
    this.#bootstrapDriver.stop();
    this.sessions.renewal.abandon();
    // A lone member ends its session too, or its next start would wait for that to expire.
    const isRemembered = returns || this.#identity.state.members.length > 1;
    if (isRemembered) await this.#departure.depart(returns);
    this.#closed = true;
    this.sessions.close();
    this.#loaded.reject(new StoppedError("start"));
    await this.#identity.close();
    this.#rpc.close();
    await this.protocols.close();
  }

  /** A refused connection shows that the controller's process has ended, which spares the election timeout. */
  async #checkController(addr: string): Promise<void> {
    const { group } = this.#identity;
    const { addr: controllerAddr, term } = this.controller ?? {};
    if (addr !== controllerAddr || this.#closed) return;
    const timeoutMs = this.timing.electionMs;
    const error = await this.#rpc.request(addr, { type: "who" }, { timeoutMs: 2 * timeoutMs })
      .then(() => undefined, (error) => error);
    const isRefused = error instanceof UnreachableError && error.refused;
    if (isRefused && group === this.#identity.group && group!.node.status.term === term) {
      group!.skipElectionTimeout(this.turns, timeoutMs / MIN_ELECTION_TURNS);
    }
  }

  async #bootstrap(gone: readonly MemberId[], isForced: boolean): Promise<void> {
    await this.#identity.bootstrap(this.#bootstrapDriver.answering, gone, isForced);
    await this.sessions.renewal.renewOnce(this.#identity.group!);
    this.sessions.renewal.renew();
    this.#bootstrapDriver.wake(); // peers are waiting for this bootstrap
  }
}
