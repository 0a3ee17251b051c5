import type { Instant } from "../../coordination/core/sessions/lease.ts";
import { nameOf, type State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import {
  type ClockSamples,
  type ClockVote,
  isSufficient,
  MAX_VOTERS,
  MIN_VOTERS,
  voteOnClocks,
} from "../core/clock_vote.ts";
import type { LeaderTime } from "../core/leader/leader.ts";
import { WALL_TIME } from "../wire/methods.ts";

const CHECK_INTERVAL_MS = 10_000;
/** A slower response says too little about the peer's clock. */
const MAX_ROUND_TRIP_MS = 2_000;
/** A wall clock that has moved further against the monotonic one was set, or its machine has slept. */
const JUMP_MS = 1_000;

/**
 * The wall clock that stamps and expires entries. It samples the peers' clocks for `voteOnClocks`,
 * from its first use on. Only they can tell a jump of the local wall clock from a suspend.
 */
export class ExpiryClock {
  readonly #context: MemberContext;
  /** The responses since the start of the last round, by address. */
  readonly #offsetsMs = new Map<string, number>();
  readonly #waiting: (() => void)[] = [];
  #readers: PromiseWithResolvers<void> | undefined;
  #members: State["members"] = [];
  #peers: readonly string[] = [];
  #hadThreeMembers = false;
  #vote: ClockVote | undefined;
  #isCurrent = false;
  /** No majority has voted since the start or the last jump. A new peer or lease may bring one. */
  #isProvisional = true;
  #wasLeased = false;
  /** The local clock at the last vote or jump. */
  #ownMs = Infinity;
  #dueMs = -Infinity;
  /** Until then, calls wait for a sufficient round. */
  #waitsUntilMs: number | undefined;
  #cancelRound: (() => void) | undefined;
  #isClosed = false;

  constructor(context: MemberContext) {
    this.#context = context;
    context.rpc.respond(WALL_TIME, () => context.wallMs());
  }

  /** How far the local clock was ahead of the chosen one at the last vote, or 0 within the tolerance. */
  get skewMs(): number {
    return this.#vote?.skewMs ?? 0;
  }

  /** Whether the time is known: the peers have been asked since the last jump. */
  get isChecked(): boolean {
    return this.now(false).expiryMs > -Infinity;
  }

  /** Whether the time is in use, and a vote on it is outstanding. */
  get isAwaited(): boolean {
    return !this.#isCurrent && this.#waitsUntilMs !== undefined;
  }

  /** Until {@link isChecked}, this continues the time from before a jump. */
  get wallMs(): number {
    return this.now(false).wallMs;
  }

  /** The warning for health. */
  get problem(): string | undefined {
    const { skewMs = 0, disputedMs = 0 } = this.#vote ?? {};
    if (skewMs === 0 && disputedMs === 0) return undefined;
    const name = nameOf(this.#context.local.member);
    const by = `${Math.round(Math.abs(disputedMs || skewMs) / 1_000)} s`;
    const side = skewMs > 0 ? "ahead of" : "behind";
    return disputedMs === 0
      ? `the clock of ${name} is ${by} ${side} most members': synchronize it`
      : `the clock of ${name} is ${by} ${side} another member's, and without a majority entries expire by the earlier one: synchronize them, or start another member`;
  }

  /** Whether a reading of this member's clocks is known to be within the tolerance of most members'. */
  agrees({ monotonicMs, wallMs }: Instant): boolean {
    if (!this.#hadThreeMembers) return true;
    return this.#isCurrent && this.#vote!.skewMs === 0 && this.#vote!.disputedMs === 0 &&
      !hasJumped(this.#ownMs, wallMs - monotonicMs);
  }

  now(holdsLease: boolean): LeaderTime {
    const monotonicMs = this.#context.clock.now();
    const ownMs = this.#context.wallMs();
    const vote = this.#vote;
    if (vote !== undefined) this.#observe(ownMs - monotonicMs);
    const isOwn = vote === undefined || (this.#isCurrent && vote.skewMs === 0);
    const wallMs = Math.floor(isOwn ? ownMs : monotonicMs + vote.offsetMs);
    const isChecked = this.#isCurrent || !this.#hadThreeMembers;
    return { monotonicMs, wallMs, expiryMs: isChecked ? wallMs : -Infinity, holdsLease };
  }

  update({ members, hadThreeMembers }: State): void {
    this.#hadThreeMembers ||= hadThreeMembers ?? members.length >= MIN_VOTERS;
    if (members === this.#members) return;
    const before = this.#peers;
    this.#members = members;
    this.#peers = members.filter(({ id, session }) => session && id !== this.#context.local.member)
      .slice(0, MAX_VOTERS - 1).map(({ addr }) => addr);
    if (this.#peers.every((addr) => before.includes(addr))) return;
    this.#dueMs = -Infinity;
    if (this.#isProvisional && (this.#isCurrent || this.isAwaited)) this.#checkAgain();
  }

  /** Calls back after the next vote, in order. Use it only while the clock is not checked. */
  afterCheck(proceed: () => void): void {
    this.#waiting.push(proceed);
    this.check();
  }

  /** Resolves with {@link wallMs} after the next vote, or once the member closes. */
  async checkedWallMs(): Promise<number> {
    if (!this.isChecked && !this.#isClosed) {
      this.#readers ??= Promise.withResolvers();
      this.check();
      await this.#readers.promise;
    }
    return this.wallMs;
  }

  /** Starts a round of samples, if one is due. */
  check(): void {
    if (!this.#hadThreeMembers || this.#cancelRound !== undefined || this.#isClosed) return;
    const { clock, local, fail } = this.#context;
    if (this.#isCurrent && clock.now() < this.#dueMs) return;
    this.#waitsUntilMs ??= clock.now() + local.leaseMs;
    if (!this.#isCurrent) [this.#ownMs, this.#wasLeased] = [this.#readOwnMs(), local.holdsLease];
    this.#offsetsMs.clear();
    // The state of a member that was evicted may list one peer, and not the member itself.
    const isAlone = this.#members.length <= 1 && this.#peers.length === 0;
    const timeoutMs = isAlone ? 0 : local.timing.responseMs;
    this.#cancelRound = clock.setTimer(timeoutMs, () => {
      this.#cancelRound = undefined;
      this.#count();
    });
    for (const addr of this.#peers) this.#sample(addr).catch(fail);
  }

  close(): void {
    this.#isClosed = true;
    this.#endRound();
    this.#readers?.resolve();
  }

  #readOwnMs(): number {
    return this.#context.wallMs() - this.#context.clock.now();
  }

  #observe(ownMs: number): void {
    const hasNewLease = this.#isProvisional && !this.#wasLeased && this.#context.local.holdsLease;
    if (hasJumped(this.#ownMs, ownMs) || hasNewLease) this.#checkAgain();
  }

  #checkAgain(): void {
    if (this.#isCurrent || !this.#wasLeased) this.#waitsUntilMs = undefined;
    this.#isCurrent = false;
    this.#isProvisional = true;
    this.#endRound();
    this.check();
  }

  #endRound(): void {
    this.#cancelRound?.();
    this.#cancelRound = undefined;
  }

  async #sample(addr: string): Promise<void> {
    const { clock, rpc } = this.#context;
    const [sentMs, ownMs] = [clock.now(), this.#readOwnMs()];
    const wallMs = await rpc.request(addr, WALL_TIME, null).catch(() => NaN);
    const isLate = clock.now() - sentMs > MAX_ROUND_TRIP_MS || hasJumped(ownMs, this.#readOwnMs());
    if (isLate || !Number.isFinite(wallMs) || this.#isClosed) return;
    this.#offsetsMs.set(addr, wallMs - (sentMs + clock.now()) / 2);
    this.#count();
  }

  /** Votes at the end of a round. Calls that wait need only a majority. */
  #count(): void {
    const nowMs = this.#context.clock.now();
    const ownMs = this.#readOwnMs();
    if (hasJumped(this.#ownMs, ownMs)) return this.#checkAgain();
    const peersMs = this.#peers.flatMap((addr) => this.#offsetsMs.get(addr) ?? []);
    const asked = this.#peers.length;
    const samples: ClockSamples = { ownMs, peersMs, asked, members: this.#members.length };
    const vote = voteOnClocks(samples, this.#vote);
    const hasMajority = vote.basis === "majority";
    if (peersMs.length === asked) this.#endRound();
    if (this.#cancelRound !== undefined && (this.#isCurrent || !hasMajority)) return;
    const mayWait = !this.#isCurrent && this.#wasLeased && nowMs < this.#waitsUntilMs!;
    if (mayWait && !isSufficient(samples)) return this.check();
    this.#vote = vote;
    this.#ownMs = ownMs;
    this.#isCurrent = true;
    this.#isProvisional &&= !hasMajority;
    const isCalm = peersMs.length === asked && this.problem === undefined;
    this.#dueMs = isCalm ? nowMs + CHECK_INTERVAL_MS : -Infinity;
    this.#readers?.resolve();
    this.#readers = undefined;
    for (const proceed of this.#waiting.splice(0)) proceed();
  }
}

function hasJumped(fromMs: number, toMs: number): boolean {
  return Math.abs(toMs - fromMs) > JUMP_MS;
}
