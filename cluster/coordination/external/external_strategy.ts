/**
 * The strategy behind `etcd()` and `postgres()`. An external service elects the controller and
 * distributes the state. Members renew sessions with the controller, as with Raft, because etcd's
 * own leases can expire early and PostgreSQL has none.
 *
 * @module
 */
import { abortable } from "@std/async";
import { runStep } from "../../../kit/faults.ts";
import { pause, pauseAtMost, within } from "../../../kit/scheduling/clock_waits.ts";
import type { Durations } from "../../../kit/pure/durations.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { findingOf } from "../address_monitor.ts";
import { MESSAGES } from "../codec.ts";
import { ADVERTISE_REMEDY, type Finding } from "../core/health/address_checks.ts";
import type { MemberId } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import type { MemberRequest, TermRequest } from "../controller/messages.ts";
import { OldPeers } from "../controller/old_peers.ts";
import { MemberSession } from "../controller/session.ts";
import type { ControllerInfo, Durability, Strategy } from "../strategy.ts";
import { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import { SecretError } from "../../../transport/rpc/secret.ts";
import { AccessAudit } from "./access_audit.ts";
import { holderOf } from "./controller_key.ts";
import { compareHistory } from "./core/history.ts";
import { withoutSettings } from "./document.ts";
import { Election } from "./election.ts";
import { LocalState } from "./local_state.ts";
import { ExternalControllerClient } from "./controller_client.ts";
import type { ExternalStrategyOptions } from "./strategy_options.ts";
import {
  oldPeerAt,
  type PositionRequest,
  type PositionResponse,
  type SurveyRequest,
} from "./survey.ts";
import { UnreachedReports } from "./unreached_reports.ts";
import { type Problem, ProblemWarnings } from "./warnings.ts";
import { TurnClock } from "../../../kit/scheduling/turn_clock.ts";
import { SessionStrategy } from "../controller/session_strategy.ts";
import { usableMs } from "../core/timing.ts";

type PeerRequest =
  | TermRequest
  | SurveyRequest
  | MemberRequest;

type Found = { readonly value: Uint8Array | undefined };

/** One member of a cluster whose state is in an external service. */
export class ExternalStrategy extends SessionStrategy implements Strategy {
  readonly hasVote = false;
  readonly outage: string;
  readonly operations: ReadonlyMap<string, Durations>;
  readonly protocols: Protocols;
  readonly storage: Strategy["storage"];
  readonly #options: ExternalStrategyOptions;
  readonly turns: TurnClock;
  readonly #rpc: JsonRpc;
  readonly #localState: LocalState;
  readonly #election: Election;
  readonly #oldPeers: OldPeers;
  readonly #controller: ExternalControllerClient;
  protected readonly sessions: MemberSession;
  readonly #warnings: ProblemWarnings;
  readonly #audit: AccessAudit;
  readonly #reports: UnreachedReports;
  #holder: string | undefined;
  #ledSinceMs = 0;
  #lastHealth = "";
  #closing: Promise<void> | undefined;
  #cancelTick: () => void = () => {};

  constructor(given: Omit<ExternalStrategyOptions, "timing">) {
    super(given.leaseMs);
    const { clock, leaseMs, storage } = given, { timing } = this;
    const profile = () => ({ ...given.profile(), ...(storage && { persists: true as const }) });
    const options = this.#options = { ...given, profile, timing };
    this.storage = storage;
    const turns = this.turns = new TurnClock(clock, timing.externalTurnMs);
    const { service, operations } = options.keyValue;
    this.outage = `cannot reach ${service.name} or the controller`;
    this.operations = operations;
    this.protocols = new Protocols(options.transport);
    const transport = this.protocols.transport(service.strategy);
    const response = (request: unknown) => this.#handle(request as PeerRequest);
    const rpc = this.#rpc = new JsonRpc({
      transport,
      clock: turns,
      codec: MESSAGES,
      handle: response,
      faults: options,
    });
    transport.serve({ packet: () => {}, connection: (conn) => void rpc.serve(conn) });
    const localState = this.#localState = new LocalState(
      options,
      () => this.sessions.renewal.forget(),
    );
    const oldPeers: OldPeers = this.#oldPeers = new OldPeers({
      ...options,
      state: () => election.newestState,
      addrs: () => [],
      // A member of 0.9.0 looks like its record, until its predecessor's session has expired.
      graceMs: timing.recoveryMs,
      ask: async (addr) => {
        const response = await rpc.request(
          addr,
          { type: "position" },
          { timeoutMs: timing.responseMs },
        );
        return oldPeerAt(election.newestState, addr, response as PositionResponse);
      },
      refuse: (error) => this.sessions.refuse(error),
    });
    const election: Election = this.#election = new Election({
      ...options,
      oldPeers,
      turns,
      localState,
      queryReplicas: (addr, request) =>
        addr === profile().addr ? options.handleRequest(request) : this.request(addr, request),
      // A short RPC timeout would end the stream to a slow peer, with its other requests.
      survey: (addr, request, ms) =>
        within(turns, ms, rpc.request(addr, request, { timeoutMs: leaseMs }).catch(() => {})),
      onUpdate: () => runStep(() => this.#tick(), options.fail),
    });
    const controller = new ExternalControllerClient({ rpc, election, clock: turns, leaseMs });
    this.#controller = controller;
    this.sessions = new MemberSession({
      ...options,
      turns,
      identity: localState,
      controller,
      oldPeers,
    });
    this.#warnings = new ProblemWarnings(options.logger, service.name);
    this.#audit = new AccessAudit(options.keyValue, options.logger);
    this.#reports = new UnreachedReports(options.keyValue, options.keys.unreached);
  }

  get member(): MemberId {
    return this.#localState.member;
  }

  get refusal(): string | undefined {
    return this.#election.refusal?.message ?? this.sessions.renewal.refusal;
  }

  get hasQuorum(): boolean {
    const { lastContactMs, policy } = this.sessions.renewal;
    return this.#options.clock.now() - lastContactMs < usableMs(policy.grantedMs);
  }

  get stalled(): boolean {
    return this.#election.problem !== undefined;
  }

  get controller(): ControllerInfo | undefined {
    const { holder, term } = this.#election;
    const { version } = this.#localState.state;
    const self = term?.begun === true;
    return holder && {
      name: holder.name,
      addr: holder.addr,
      self,
      term: holder.term,
      sinceMs: this.#ledSinceMs,
      state: self ? "leader" : "follower",
      voters: 0,
      lastIndex: version,
      commitIndex: version,
      appliedIndex: version,
    };
  }

  get contacts(): readonly string[] {
    const { holder } = this.#election;
    return holder === undefined ? [] : [holder.addr];
  }

  get waiting(): readonly string[] {
    return this.#problems().map(({ text }) => text).concat(
      this.#election.term?.cohort.waiting ?? [],
    );
  }

  get problems(): readonly string[] {
    return this.#audit.findings;
  }

  start(signal?: AbortSignal): Promise<void> {
    return this.sessions.open(async () => {
      await this.#localState.load();
      if (this.#closing !== undefined) return;
      this.#election.start();
      this.#scheduleTicks();
    }, signal);
  }

  async checkState(timeoutMs: number, signal: AbortSignal): Promise<Durability> {
    const { state } = this.#localState;
    const { obstacle, refusal, problem } = this.#election;
    if (obstacle?.recoverable === false || refusal !== undefined) return "unknown";
    const found = await this.#readUnlessDown(this.#options.keys.state, timeoutMs, signal);
    if (found === undefined) return "unknown";
    const stored = withoutSettings(found.value);
    if (compareHistory(state, stored) !== "follows" || obstacle !== undefined) return "lost";
    // Without a session it could not hand off, and the others would wait for its eviction.
    return problem === undefined && (stored?.state.rebootstrapped || state.rebootstrapped)
      ? "lost"
      : "stored";
  }

  relayFinding(): Finding | undefined {
    const { keys, profile, fail } = this.#options;
    const { holder, term } = this.#election, { error, respondedId } = this.#controller;
    if (holder === undefined || this.#closing !== undefined) return undefined;
    const value = this.#election.cached(keys.unreached);
    if (holder.id === term?.key.holder.id) return this.#reports.receive(value, holder);
    // A controller that has responded once has a working address.
    if (holder.id === respondedId) return undefined;
    const isShared = holder.addr === profile().addr;
    if (isShared || error !== undefined) {
      this.#reports.send(value, holder, isShared ? "otherProcess" : findingOf(error)).catch(fail);
    }
    return undefined;
  }

  peerExited(_member: MemberId, session: number): void {
    this.sessions.reportExit(session).catch(this.#options.fail);
  }

  request(addr: string, request: unknown): Promise<unknown> {
    const timeoutMs = this.timing.requestMs;
    return this.#rpc.request(addr, { type: "member", request }, { timeoutMs });
  }

  /** There is no majority of members that could be lost. */
  recover(): Promise<void> {
    return Promise.resolve();
  }

  abandon(): void {
    this.sessions.halt();
    this.#cancelTick();
    this.#reports.close();
    this.#rpc.close();
    this.#election.close().catch(this.#options.fail);
  }

  close(returns: boolean): Promise<void> {
    return this.#closing ??= this.#close(returns);
  }

  async #close(returns: boolean): Promise<void> {
    const { clock, timing } = this.#options;
    this.sessions.renewal.abandon();
    // A session left in the service delays the next start, so even the last member ends its own. It
    // retries until its last renewal is too old, since the controller may be closing too.
    while (this.hasQuorum) {
      if (await this.sessions.depart(returns)) break;
      await pause(clock, timing.pollMs);
    }
    this.sessions.close();
    this.#cancelTick();
    this.#reports.close();
    await this.#election.close();
    this.#options.keyValue.close?.();
    this.#rpc.close();
    await this.protocols.close();
    await this.#localState.close();
  }

  #scheduleTicks(): void {
    const { clock, timing } = this.#options;
    this.#cancelTick = clock.setTimer(timing.retryMs, () => this.#scheduleTicks());
    this.#tick();
  }

  #tick(): void {
    const { clock, wallMs, sessionChanged, keyValue } = this.#options;
    const session = this.sessions;
    this.#election.tick(this.#controller.reachedMs);
    if (this.#closing !== undefined) return;
    const { holder, problem, obstacle, refusal } = this.#election;
    const { error } = this.#controller;
    if (refusal !== undefined) session.refuse(refusal);
    if (problem?.reason === "refused") {
      const reason = `${keyValue.service.strategy}Refused`;
      session.refuse(new ClusterError(reason, `Cannot join as ${problem.message}`));
    }
    if (obstacle?.incompatible) {
      session.refuse(new ClusterError("otherSettings", `Cannot join as ${obstacle.text}`));
    }
    if (error instanceof SecretError) {
      session.refuse(new ClusterError("otherSecret", error.message));
    }
    if (holder?.id !== this.#holder) {
      this.#holder = holder?.id;
      this.#ledSinceMs = wallMs();
      session.renewal.renew();
    }
    if (holder !== undefined && this.#localState.group === undefined && session.renewal.mayAsk()) {
      void session.transition(() => session.join([holder.addr]));
    }
    this.#warnings.tick(this.#problems(), clock.now());
    // The tables exist once this member has a session.
    if (this.session > 0) this.#audit.tick(clock.now())?.catch(this.#options.fail);
    const health = `${this.hasQuorum} ${this.stalled}`;
    if (health === this.#lastHealth) return;
    this.#lastHealth = health;
    sessionChanged();
  }

  #problems(): readonly Problem[] {
    const { problem, obstacle, holder, refusal } = this.#election;
    if (refusal !== undefined) {
      return [{ kind: refusal.reason, text: refusal.message, isTransient: true }];
    }
    if (problem !== undefined) {
      return [{
        kind: problem.reason,
        text: problem.message,
        isTransient: problem.reason === "away",
      }];
    }
    if (obstacle !== undefined) {
      return [{ kind: obstacle.text, text: obstacle.text, isTransient: false }];
    }
    const isLow = holder !== undefined && this.sessions.renewal.awaitsMigration;
    const migration = isLow ? this.#oldPeers.wait : this.#oldPeers.problem;
    if (migration !== undefined) return [{ kind: "protocol", text: migration, isTransient: true }];
    const { error } = this.#controller;
    if (error === undefined) return [];
    const { name } = this.#options.keyValue.service;
    const remedy = holder!.addr === this.#options.profile().addr
      ? `this member advertises that address too, so on each of them ${ADVERTISE_REMEDY}`
      : `open that port, or correct its 'listen' or 'advertiseAddr' (CK_ADVERTISE): ${
        (error as Error).message
      }`;
    const text = `reaches ${name}, but not the controller ${holder!.name} at ${
      holder!.addr
    }: ${remedy}`;
    return [{ kind: "controller", text, isTransient: true }];
  }

  /** Returns `undefined` if the service does not respond in time. */
  async #read(
    key: string,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<Found | undefined> {
    const { keyValue, clock } = this.#options;
    const done = new AbortController();
    const reading = abortable(keyValue.get(key, done.signal), signal ?? done.signal);
    const found = await within(
      clock,
      timeoutMs,
      reading.then((value) => ({ value }), () => undefined),
    );
    done.abort();
    return found;
  }

  /** A slow or failed read shows no outage while the other calls to the service succeed. */
  async #readUnlessDown(
    key: string,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Found | undefined> {
    const { clock, timing } = this.#options;
    const deadlineMs = clock.now() + timeoutMs;
    for (let limitMs = timing.attemptMs;; limitMs *= 2) {
      const found = await this.#read(key, Math.min(limitMs, deadlineMs - clock.now()), signal);
      if (found !== undefined || this.stalled) return found;
      await pauseAtMost(clock, timing.pollMs, signal);
      if (this.stalled || signal.aborted || clock.now() >= deadlineMs) return undefined;
    }
  }

  async #position({ peer, prove }: PositionRequest): Promise<PositionResponse> {
    const { state: { cluster, version }, hasJoined, member } = this.#localState;
    const position = { cluster, version, protocols: this.#options.profile().protocols };
    if (!prove || (hasJoined && peer === member)) return position;
    const found = await this.#read(this.#options.keys.controller, this.timing.beatMs);
    return { ...position, hasJoined, proof: found ? holderOf(found.value)?.id ?? "" : null };
  }

  async #handle(request: PeerRequest): Promise<unknown> {
    const { state } = this.#localState;
    switch (request.type) {
      case "member":
        return await this.#options.handleRequest(request.request);
      case "controller":
        return await this.#controller.handle(request);
      case "position":
        return await this.#position(request);
      case "beat": {
        const { term } = this.#election;
        if (term?.key.holder.id !== request.holder) return undefined;
        term.beat();
        return true;
      }
      case "state":
        return state;
      case "misses":
        return this.#election.holder?.id === request.holder &&
          this.turns.now() - this.#controller.reachedMs > this.timing.overdueMs;
    }
  }
}
