/**
 * Keeps a member from migrating a state on which members of an earlier protocol still run. They
 * would halt, and could no longer open their directories.
 *
 * @module
 */
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { listed } from "../../../kit/pure/words.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { OldHandshakeError } from "../../../transport/rpc/secret.ts";
import { MIN_PROTOCOL } from "../core/levels.ts";
import { needsMigration, oldMembers } from "../core/migration.ts";
import type { State } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import type { StrategyOptions } from "../strategy.ts";

/** Options of {@link OldPeers}. */
export interface OldPeersOptions extends Pick<StrategyOptions, "clock" | "fail" | "profile"> {
  /** The newest state that the member knows. */
  readonly state: () => State;
  /** Further addresses to ask, beside those of the state's members. */
  readonly addrs: () => readonly string[];
  /** Resolves with the peer's name if it is old. It rejects if there is no response. */
  readonly ask: (addr: string) => Promise<string | undefined>;
  /**
   * How long old peers must be found before the start fails. One may be stopping, or be a stray
   * process beside a cluster that this member is about to join.
   */
  readonly graceMs: number;
  /** Fails the start. */
  readonly refuse: (error: ClusterError) => void;
}

const ASK_TIMEOUT_MS = 2_000;
const SURVEY_INTERVAL_MS = 500;
/** An old member dials a seed that has no cluster several times within this time. */
const DIALLER_TTL_MS = 2_000;
const MAX_SUSPECTS = 64;

/** The remedy for old peers. A rolling upgrade keeps the data of a cluster that is only in memory. */
export const UPGRADE_REMEDY =
  "first upgrade every member to 0.9.0, one at a time and without 'maxProtocol', or restore a backup into a new cluster";

/** Surveys the peers of a member that has no state of a current level. It sends nothing unless it is consulted. */
export class OldPeers {
  readonly #options: OldPeersOptions;
  readonly #suspects = new Set<string>();
  /** The addresses that the last survey has asked. */
  #asked: ReadonlySet<string> = new Set();
  #dialler: { readonly from: string; readonly atMs: number } | undefined;
  /** The old peers of the last survey. */
  #found: readonly string[] | undefined;
  /** Since when every survey has found some. */
  #foundSinceMs = Infinity;
  #nextSurveyMs = -Infinity;

  constructor(options: OldPeersOptions) {
    this.#options = options;
  }

  /** Cause and remedy, if the last survey has found old peers that still matter. */
  get problem(): string | undefined {
    if (!this.#found?.length || !needsMigration(this.#options.state())) return undefined;
    return `members still use a protocol version below ${MIN_PROTOCOL} (${
      listed(this.#found, ", ")
    }): ${UPGRADE_REMEDY}`;
  }

  /** Cause and remedy while another member is the controller, and has not raised the level. */
  get wait(): string {
    const names = oldMembers(this.#options.state()).map(({ name }) => name);
    const whom = names.length === 0 ? "any member of an earlier release" : listed(names, ", ");
    return this.problem ?? `waits for the cluster to reach protocol version ${MIN_PROTOCOL}: ` +
        `start ${whom} with 0.9.0 and without 'maxProtocol', or remove it if it is gone`;
  }

  /**
   * Whether the member may campaign, vote or take the controller's key. Callers must repeat the
   * question, since each call continues the surveys.
   */
  areRuledOut(): boolean {
    if (!needsMigration(this.#options.state())) return true;
    this.#continueSurveys();
    return this.#found?.length === 0;
  }

  /** Whether a member without a state may bootstrap. Old members that it does not know may have it as their seed. */
  permitBootstrap(): boolean {
    if (!needsMigration(this.#options.state())) return true;
    const unasked = this.#suspects.difference(this.#asked);
    const hasSigns = this.#suspects.size > 0 || this.#dialler !== undefined;
    return !hasSigns || (this.areRuledOut() && unasked.size === 0 && this.#diallers.length === 0);
  }

  /** Takes an old peer that cannot be asked, as its address is unknown. */
  dialledBy(from: string): void {
    this.#dialler = { from, atMs: this.#options.clock.now() };
    this.suspect();
  }

  get #diallers(): readonly string[] {
    const { from = "", atMs = -Infinity } = this.#dialler ?? {};
    return this.#options.clock.now() - atMs < DIALLER_TTL_MS ? [`one that dials from ${from}`] : [];
  }

  /** Takes a sign that there are old peers, perhaps at an address that the member would not ask. */
  suspect(addr?: string): void {
    if (!needsMigration(this.#options.state())) return;
    if (addr !== undefined) trimOldest(this.#suspects.add(addr), MAX_SUSPECTS);
    this.#continueSurveys();
  }

  /** Asks all peers now, if the state needs a migration. @throws {ClusterError} If any is old. */
  async assertNone(): Promise<void> {
    if (!needsMigration(this.#options.state())) return;
    await this.#survey();
    if (this.problem !== undefined) throw this.#refusal;
  }

  get #refusal(): ClusterError {
    return new ClusterError("otherSettings", `Cannot start as ${this.problem}`);
  }

  #continueSurveys(): void {
    const { clock, fail } = this.#options;
    if (clock.now() < this.#nextSurveyMs) return;
    this.#nextSurveyMs = Infinity;
    this.#survey().then(() => this.#nextSurveyMs = clock.now() + SURVEY_INTERVAL_MS, fail);
  }

  async #survey(): Promise<void> {
    const { clock, state, addrs, profile, ask, graceMs, refuse } = this.#options;
    const all = new Set([
      ...state().members.map(({ addr }) => addr),
      ...addrs(),
      ...this.#suspects,
    ]);
    const answers = await Promise.all(
      [...all].filter((addr) => addr !== profile().addr).map((addr) =>
        within(clock, ASK_TIMEOUT_MS, ask(addr)).then(
          (name) => name === undefined ? [] : [name === addr ? addr : `${name} at ${addr}`],
          (error) => error instanceof OldHandshakeError ? [addr] : [],
        )
      ),
    );
    const named = answers.flat().sort();
    this.#found = named.length > 0 ? named : this.#diallers;
    this.#asked = all;
    const nowMs = clock.now();
    this.#foundSinceMs = this.problem === undefined
      ? Infinity
      : Math.min(this.#foundSinceMs, nowMs);
    if (nowMs - this.#foundSinceMs >= graceMs) refuse(this.#refusal);
  }
}
