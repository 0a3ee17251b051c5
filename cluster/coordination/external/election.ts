/**
 * Watches a cluster's keys, and acquires the controller key when it is due.
 *
 * @module
 */
import { runStep } from "../../../kit/faults.ts";
import type { KeyValueError, Mirror } from "./key_value.ts";
import { isUnplaced } from "../core/bootstrap/cohort.ts";
import { memberNamed, memberOf, type State } from "../core/state.ts";
import type { ClusterError } from "../errors.ts";
import { type Holder, holderOf } from "./controller_key.ts";
import { compareHistory, type Document, givesWay } from "./core/history.ts";
import { Succession } from "./core/succession.ts";
import { DocumentReader, textOf } from "./document.ts";
import { EntryChecks } from "./entry_checks.ts";
import type { LocalState } from "./local_state.ts";
import { announceStart } from "./starting_members.ts";
import type { ExternalStrategyOptions } from "./strategy_options.ts";
import { isUnreachableForMajority, newestLost, type SurveyRequest } from "./survey.ts";
import { Term, type TermOptions } from "./term.ts";
import { incompatibility, levelOf } from "../core/levels.ts";
import type { OldPeers } from "../controller/old_peers.ts";

/** Options of {@link Election}. */
export interface ElectionOptions
  extends ExternalStrategyOptions, Pick<TermOptions, "queryReplicas"> {
  readonly localState: LocalState;
  readonly oldPeers: OldPeers;
  /** The clock by which it gives up on a controller. */
  readonly turns: ElectionOptions["clock"];
  /** Resolves with `undefined` when there is no answer. */
  readonly survey: (addr: string, request: SurveyRequest, timeoutMs: number) => Promise<unknown>;
  /** Called after each response or error from the service. */
  readonly onUpdate: () => void;
}

/** Why a member cannot adopt the state in the service. */
export interface Obstacle {
  readonly text: string;
  /**
   * Whether a controller can fix it by writing back the members' state. If not, an operator must.
   */
  readonly recoverable: boolean;
  /** Whether this member does not speak the cluster's protocol level. */
  readonly incompatible?: true;
}

/** One member's part in the controller election. */
export class Election {
  readonly #options: ElectionOptions;
  readonly #mirror: Mirror;
  readonly #reader: DocumentReader;
  readonly #succession: Succession;
  readonly #checks: EntryChecks;
  /** The controller key, even if its holder has resigned. */
  #key: Holder | undefined;
  /** The holder that was last asked for a heartbeat. */
  #askedHolder: string | undefined;
  /** The address of the last holder that promised a heartbeat. */
  #respondingAddr: string | undefined;
  #stored: Document | undefined;
  #holder: Holder | undefined;
  #obstacle: Obstacle | undefined;
  #term: Term | undefined;
  /** Whether the service was read since startup, or since this member's last term. */
  #isRead = false;
  #hasAnnounced = false;
  readonly #closed = new AbortController();

  constructor(options: ElectionOptions) {
    this.#options = options;
    const { keys, leaseMs, logger, onUpdate } = options;
    this.#reader = new DocumentReader(keys);
    this.#succession = new Succession(leaseMs);
    this.#checks = new EntryChecks(options, onUpdate);
    this.#mirror = options.keyValue.mirror({
      clock: options.clock,
      prefix: keys.prefix,
      heartbeatKey: keys.controller,
      quietMs: options.timing.renewalMs,
      isWriter: () => this.#term?.begun === true,
      onUpdate: () => {
        runStep(() => this.#read(), options.fail);
        onUpdate();
      },
      failed: () => {
        this.#checks.admission.interrupt();
        onUpdate();
      },
      notice: (message) => logger.info(message),
    });
  }

  /** This member's term or candidacy. */
  get term(): Term | undefined {
    return this.#term;
  }

  /**
   * The controller. `undefined` while this member misses state updates: its session must expire, or
   * it would get assignments that it never sees. A new process also waits for its proof.
   */
  get holder(): Holder | undefined {
    const { clock, leaseMs } = this.#options;
    if (this.#term?.begun) return this.#term.key.holder;
    if (!this.#trustsHolder || this.refusal !== undefined) return undefined;
    const follows = this.#isRead && this.#stored !== undefined && this.#obstacle === undefined;
    return follows && clock.now() - this.#mirror.lastContactMs < leaseMs ? this.#holder : undefined;
  }

  /** The last known value of a key. */
  cached(key: string): Uint8Array | undefined {
    return this.#mirror.entries.get(key);
  }

  /** The stored state, unless the service has lost it or gone back to a lower level. */
  get newestState(): State {
    const [own, stored] = [this.#options.localState.state, this.#stored?.state];
    return stored !== undefined && levelOf(stored) >= levelOf(own) ? stored : own;
  }

  get obstacle(): Obstacle | undefined {
    return this.#obstacle;
  }

  /** Why this process may never enter the cluster. */
  get refusal(): ClusterError | undefined {
    return this.#checks.refusal;
  }

  get #trustsHolder(): boolean {
    return this.#checks.admission.isProven || this.#isMemberIn(this.#stored?.state);
  }

  /** Why calls to the service fail. */
  get problem(): KeyValueError | undefined {
    return this.#mirror.problem ?? this.#term?.key.problem;
  }

  start(): void {
    this.#mirror.run().catch(this.#options.fail);
  }

  /** Called when the controller has committed a change for this member. */
  expectChange(): void {
    if (this.#term === undefined) this.#mirror.expectChange?.();
  }

  /** @param reachedMs When a controller last answered this member, on the clock `turns`. */
  tick(reachedMs: number): void {
    const { clock, timing, oldPeers, localState: { state, member } } = this.#options;
    const { problem, lastContactMs } = this.#mirror;
    const isClosed = this.#closed.signal.aborted;
    if (isClosed || this.#term !== undefined || this.#obstacle?.recoverable === false) return;
    if (!this.#isRead && problem === undefined) return;
    const mayTake = this.#checks.checkSecret(
      this.#key,
      this.#stored?.state,
      this.#isMemberIn(state),
    );
    this.#announce();
    this.#askForHeartbeat();
    const own = memberOf(state, member);
    const controller = this.#holder && memberNamed(state, this.#holder.name);
    // A new process that has continued a stale state will not write back, and loads stale data within a lease.
    const isStale = this.#obstacle !== undefined && controller === undefined &&
      this.#checks.admission.isProven;
    const step = this.#succession.tick({
      available: problem === undefined,
      slow: clock.now() - lastContactMs > timing.renewalMs + timing.takeoverMs,
      holder: isStale ? undefined : this.#holder?.id,
      beat: this.#holder?.beat ?? 0,
      lost: this.#obstacle !== undefined,
      role: own === undefined ? "new" : own.leaving === undefined ? "member" : "leaving",
      others: state.members.some((one) => one !== own && one.session !== undefined),
      reachedMs,
    }, this.#options.turns.now());
    if (!mayTake || (this.newestState.cluster !== "" && !oldPeers.areRuledOut())) return;
    if (step === "take") this.#take();
    else if (step === "poll") this.#poll(this.#holder!).catch(this.#options.fail);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#mirror.close();
    await this.#term?.resign();
  }

  #isMemberIn(state: State | undefined): boolean {
    const { hasJoined, member } = this.#options.localState;
    return hasJoined && state !== undefined && memberOf(state, member) !== undefined;
  }

  /** The other calls to the service report an outage, and the next tick tries again. */
  #announce(): void {
    const { addr, weight } = this.#options.profile();
    if (this.#hasAnnounced || this.problem !== undefined || weight === 0) return;
    if (!isUnplaced(this.#options.localState.state) || !isUnplaced(this.newestState)) return;
    this.#hasAnnounced = true;
    announceStart(this.#options, addr, this.#closed.signal).catch((error: KeyValueError) => {
      this.#hasAnnounced = error.reason !== "away";
    });
  }

  /** Without it, a join would wait for up to an eighth of the controller's lease. */
  #askForHeartbeat(): void {
    const { survey, leaseMs } = this.#options;
    const holder = this.#holder;
    if (holder === undefined || holder.id === this.#askedHolder || this.#trustsHolder) return;
    if (this.#stored === undefined) return;
    this.#askedHolder = holder.id;
    survey(holder.addr, { type: "beat", holder: holder.id }, leaseMs).then((response) => {
      if (response === true) this.#respondingAddr = holder.addr;
      this.expectChange();
    }).catch(this.#options.fail);
  }

  #read(): void {
    const { clock, keys, keyValue, localState } = this.#options;
    const { entries } = this.#mirror;
    const value = entries.get(keys.controller);
    const term = this.#term;
    if (term?.won) {
      // The watch lags behind local writes. It only shows whether another client changed the
      // document.
      const isUpToDate = term.begun && term.key.has(value);
      if (isUpToDate && typeof this.#reader.read(entries) === "string") {
        term.resign().catch(this.#options.fail);
      }
      return;
    }
    const stored = this.#reader.read(entries);
    const holder = this.#key = holderOf(value);
    this.#checks.admission.observe(holder, clock.now());
    this.#isRead = true;
    this.#holder = holder?.resigned ? undefined : holder;
    this.#stored = typeof stored === "string" ? undefined : stored;
    this.#obstacle = stored === "later" || (stored === "damaged" && localState.state.cluster === "")
      ? { text: textOf(stored, keys, keyValue.service), recoverable: false }
      : this.#obstacleIn(this.#stored);
    if (this.#stored === undefined || this.#obstacle !== undefined) return;
    // A running member routes calls by its state, which may be a dump of another environment.
    if (!localState.hasJoined || this.#trustsHolder) localState.adopt(this.#stored.state);
  }

  #obstacleIn(stored: Document | undefined): Obstacle | undefined {
    const { keys: { prefix }, wallMs, localState: { state, seen } } = this.#options;
    const { name, locatedBy } = this.#options.keyValue.service;
    const standing = compareHistory(state, stored);
    const { cluster, partitions, hash } = stored?.state ?? state;
    const fits = partitions.length === state.partitions.length && hash === state.hash;
    const own = this.#options.profile();
    // A level that is too low is no obstacle, since a controller migrates it.
    const problem = stored &&
      incompatibility(stored.state, { ...own, protocols: [1, own.protocols![1]] });
    if (standing === "follows" && problem !== undefined) {
      return { text: problem, recoverable: false, incompatible: true };
    }
    if (standing === "follows" && (fits || state.cluster === "")) return undefined;
    const recoverable = standing === "lost" || (seen && givesWay(cluster, state.cluster, wallMs()));
    const text = recoverable
      ? `${name} has lost changes below ${prefix}: it was restored from a backup, or keys were deleted. The members write back what they know`
      : `${name} holds the cluster ${cluster} below ${prefix}, and this member belongs to ${state.cluster}: check ${locatedBy}, or start it again, with an empty 'dir' if it has one`;
    return { text, recoverable };
  }

  #othersOf(...states: readonly (State | undefined)[]): readonly string[] {
    const addrs = new Set(states.flatMap((state) => state?.members.map(({ addr }) => addr) ?? []));
    addrs.delete(this.#options.profile().addr);
    return [...addrs];
  }

  async #poll({ id }: Holder): Promise<void> {
    const { localState, survey, timing, random, logger } = this.#options;
    const most = await isUnreachableForMajority(
      { holder: id, addrs: this.#othersOf(localState.state), random },
      (addr, request) => survey(addr, request, timing.beatMs),
    );
    const isClosed = this.#closed.signal.aborted;
    if (!most || isClosed || this.#term !== undefined || this.holder?.id !== id) return;
    logger.info(`most members do not reach the controller ${this.holder.name}`);
    this.#take();
  }

  #take(): void {
    const { localState, survey, clock, leaseMs, timing, onUpdate } = this.#options;
    const stored = this.#stored;
    // Leases are expiring, so an up-to-date member uses a short timeout and skips the old
    // controller.
    const isUsual = localState.group !== undefined && this.#obstacle === undefined &&
      this.#trustsHolder;
    const addrs = this.#othersOf(localState.state, stored?.state)
      .filter((addr) => !isUsual || addr !== this.#holder?.addr);
    const { takeoverMs, responseMs } = timing;
    const ask = (addr: string, request: SurveyRequest) =>
      survey(addr, request, isUsual && request.type === "position" ? takeoverMs : responseMs);
    const term = this.#term = new Term({
      ...this.#options,
      name: localState.name.value,
      entries: new Map(this.#mirror.entries),
      stored,
      verifier: this.#checks.verifier!,
      findLost: (key) =>
        newestLost({
          known: localState.state,
          stored,
          addrs,
          holder: key.holder.id,
          isMember: this.#isMemberIn(localState.state),
          unprovenAddr: this.#trustsHolder ? undefined : this.#respondingAddr,
          suspectIn: (survey) => this.#checks.suspects.observe(survey, clock.now()),
          onOtherDatabase: async (addr) => {
            // The peer may instead have read the id of a later candidate.
            if (await key.verify()) throw this.#checks.otherDatabase(addr, !localState.hasJoined);
          },
        }, ask),
      written: (state) => {
        this.#obstacle = undefined;
        localState.adopt(state);
        onUpdate();
      },
    });
    term.ended.then(() => {
      this.#term = undefined;
      const waitMs = term.won && !term.begun ? leaseMs : takeoverMs;
      this.#succession.holdBack(this.#options.turns.now() + waitMs);
      if (!term.won) return;
      this.#isRead = false;
      this.#mirror.reload();
    }).catch(this.#options.fail);
  }
}
