/**
 * The strategy behind `etcd()` and `postgres()`. An external service elects the controller and
 * distributes the state. Members renew sessions with the controller, as with Raft, because etcd's
 * own leases can expire early and PostgreSQL has none.
 *
 * @module
 */
import { abortable } from "@std/async";
import { runStep } from "../../kit/faults.ts";
import { pause, pauseAtMost, within } from "../../kit/scheduling/clock_waits.ts";
import type { Durations } from "../../kit/pure/durations.ts";
import { Protocols } from "../../transport/protocols/protocols.ts";
import { MESSAGES } from "../codec.ts";
import type { Command, Outcome } from "../core/commands.ts";
import type { Instant } from "../core/sessions/lease.ts";
import type { MemberId } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import type { MemberRequest, TermRequest } from "../controller/messages.ts";
import { MemberSession } from "../controller/session.ts";
import type { ControllerInfo, Durability, Strategy } from "../strategy.ts";
import { JsonRpc } from "../../transport/rpc/json/json_rpc.ts";
import { SecretError } from "../../transport/rpc/secret.ts";
import { holderOf } from "./controller_key.ts";
import { compareHistory } from "./core/history.ts";
import { withoutSettings } from "./document.ts";
import { Election } from "./election.ts";
import { LocalState } from "./local_state.ts";
import { ExternalControllerClient } from "./controller_client.ts";
import type { ExternalStrategyOptions } from "./strategy_options.ts";
import type { PositionRequest, PositionResponse, SurveyRequest } from "./survey.ts";
import { type Problem, ProblemWarnings } from "./warnings.ts";
import { TurnClock } from "../../kit/scheduling/turn_clock.ts";

type PeerRequest =
  | TermRequest
  | SurveyRequest
  | MemberRequest;

type Found = { readonly value: Uint8Array | undefined };

/** One member of a cluster whose state is in an external service. */
export class ExternalStrategy implements Strategy {
  readonly hasVote = false;
  readonly outage: string;
  readonly leaseMs: number;
  readonly operations: ReadonlyMap<string, Durations>;
  readonly protocols: Protocols;
  readonly storage: Strategy["storage"];
  readonly #options: ExternalStrategyOptions;
  readonly turns: TurnClock;
  readonly #rpc: JsonRpc;
  readonly #localState: LocalState;
  readonly #election: Election;
  readonly #controller: ExternalControllerClient;
  readonly #session: MemberSession;
  readonly #warnings: ProblemWarnings;
  #holder: string | undefined;
  #ledSinceMs = 0;
  #lastHealth = "";
  #closing: Promise<void> | undefined;
  #cancelTick: () => void = () => {};

  constructor(given: ExternalStrategyOptions) {
    const options: ExternalStrategyOptions = given.storage === undefined
      ? given
      : { ...given, profile: () => ({ ...given.profile(), persists: true }) };
    this.#options = options;
    this.storage = options.storage;
    const { clock, leaseMs, profile } = options;
    this.leaseMs = leaseMs;
    const turns = this.turns = new TurnClock(clock, leaseMs / 15);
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
    const localState = this.#localState = new LocalState(options, () => this.#session.forget());
    const election = this.#election = new Election({
      ...options,
      turns,
      localState,
      queryReplicas: (addr, request) =>
        addr === profile().addr ? options.handleRequest(request) : this.request(addr, request),
      // A short RPC timeout would end the stream to a slow peer, with its other requests.
      survey: (addr, request, ms) =>
        within(turns, ms, rpc.request(addr, request, { timeoutMs: leaseMs }).catch(() => {})),
      onUpdate: () => runStep(() => this.#tick(), options.fail),
    });
    this.#controller = new ExternalControllerClient({ rpc, election, clock: turns, leaseMs });
    this.#session = new MemberSession({ ...options, turns }, localState, this.#controller);
    this.#warnings = new ProblemWarnings(options.logger, service.name);
  }

  get member(): MemberId {
    return this.#localState.member;
  }

  get session(): number {
    return this.#session.number;
  }

  get holdsLease(): boolean {
    return this.#session.holdsLease;
  }

  holdsReadLease(version: number, now: Instant): boolean {
    return this.#session.holdsReadLease(version, now);
  }

  readLeaseExpiresMs(version: number): number {
    return this.#session.readLeaseExpiresMs(version);
  }

  get leaseExpiresMs(): number {
    return this.#session.untilMs;
  }

  get refusal(): string | undefined {
    return this.#election.refusal?.message ?? this.#session.refusal;
  }

  get hasQuorum(): boolean {
    return this.#options.clock.now() - this.#session.lastContactMs < 0.9 * this.#session.grantedMs;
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

  get waiting(): readonly string[] {
    return this.#problems().map(({ text }) => text);
  }

  start(signal?: AbortSignal): Promise<void> {
    return this.#session.open(async () => {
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

  forfeit(): void {
    this.#session.forfeit();
  }

  peerExited(_member: MemberId, session: number): void {
    this.#session.reportExit(session).catch(this.#options.fail);
  }

  propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    return this.#session.send(command, signal);
  }

  request(addr: string, request: unknown): Promise<unknown> {
    return this.#rpc.request(addr, { type: "member", request }, {
      timeoutMs: 2 * this.leaseMs,
    });
  }

  /** There is no majority of members that could be lost. */
  recover(): Promise<void> {
    return Promise.resolve();
  }

  abandon(): void {
    this.#session.halt();
    this.#cancelTick();
    this.#rpc.close();
    this.#election.close().catch(this.#options.fail);
  }

  close(returns: boolean): Promise<void> {
    return this.#closing ??= this.#close(returns);
  }

  async #close(returns: boolean): Promise<void> {
    const { clock, leaseMs } = this.#options;
    this.#session.abandon();
    // A session left in the service delays the next start, so even the last member ends its own. It
    // retries until its last renewal is too old, since the controller may be closing too.
    while (this.hasQuorum) {
      if (await this.#session.depart(returns)) break;
      await pause(clock, leaseMs / 100);
    }
    this.#session.close();
    this.#cancelTick();
    await this.#election.close();
    this.#options.keyValue.close?.();
    this.#rpc.close();
    await this.protocols.close();
    await this.#localState.close();
  }

  #scheduleTicks(): void {
    this.#cancelTick = this.#options.clock.setTimer(this.leaseMs / 20, () => this.#scheduleTicks());
    this.#tick();
  }

  #tick(): void {
    const { clock, wallMs, sessionChanged, keyValue } = this.#options;
    const session = this.#session;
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
      session.renew();
    }
    if (holder !== undefined && this.#localState.group === undefined) {
      void session.transition(() => session.join([holder.addr]));
    }
    this.#warnings.tick(this.#problems(), clock.now());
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
    const { error } = this.#controller;
    if (error === undefined) return [];
    const { name } = this.#options.keyValue.service;
    const text = `reaches ${name}, but not the controller ${holder!.name} at ${holder!.addr}: ` +
      `open that port, or correct its 'listen' or 'advertiseAddr' (${(error as Error).message})`;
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
    const { clock, leaseMs } = this.#options;
    const deadlineMs = clock.now() + timeoutMs;
    for (let limitMs = leaseMs / 2;; limitMs *= 2) {
      const found = await this.#read(key, Math.min(limitMs, deadlineMs - clock.now()), signal);
      if (found !== undefined || this.stalled) return found;
      await pauseAtMost(clock, leaseMs / 50, signal);
      if (this.stalled || signal.aborted || clock.now() >= deadlineMs) return undefined;
    }
  }

  async #position({ peer, prove }: PositionRequest): Promise<PositionResponse> {
    const { state: { cluster, version }, hasJoined, member } = this.#localState;
    if (!prove || (hasJoined && peer === member)) return { cluster, version };
    const found = await this.#read(this.#options.keys.controller, this.leaseMs / 8);
    return { cluster, version, hasJoined, proof: found ? holderOf(found.value)?.id ?? "" : null };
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
          this.turns.now() - this.#controller.reachedMs > 0.4 * this.leaseMs;
    }
  }
}
