/**
 * Detects what sessions cannot show: a broken link between two live members, a blocked event loop,
 * and members whose code differs. Members probe each other, and respond with a report on themselves.
 *
 * @module
 */
import { runStep } from "../../kit/faults.ts";
import { LogThrottle } from "../../kit/logger.ts";
import { jsonMethod } from "../../transport/rpc/method.ts";
import { EventLoopLag } from "./core/health/event_loop_lag.ts";
import { PeerProbes, type Probe } from "./core/health/peer_probes.ts";
import { type MemberId, memberOf } from "./core/state.ts";
import type { MemberFaults } from "./faults.ts";
import { KnownExits } from "./known_exits.ts";
import type { MemberContext } from "./member_context.ts";

/** What a member says about itself. */
export interface MemberReport {
  /** Its object kinds. */
  readonly kinds: readonly string[];
  /** Whether it has just joined, and may still declare more. */
  readonly isStarting: boolean;
  /** Health reasons, which name the member. */
  readonly problems: readonly string[];
  /** The one of them that was raised as {@link DATABASE_PROBLEM}. */
  readonly databaseProblem?: string | undefined;
}

/** The key of the problem that keeps a member from writing to its database, or from loading. */
export const DATABASE_PROBLEM = "database";

interface Versioned extends MemberReport {
  readonly version: number;
}

/**
 * The request is the version that the caller has. The response is `null` if that is current. A large
 * probe sends padding instead, which the peer takes for an outdated version.
 */
const PROBE = jsonMethod<number | string, (Versioned & { readonly padding?: string }) | null>(
  "probe",
  "control",
);
/** More than a jumbo frame. */
const PADDING = " ".repeat(9_100);

/** Ticks vary in length, or periodic blocking could always end just as one is due. */
const TICK_FACTORS = [1, 0.7, 0.9, 0.6, 0.8];
/** How long a member may take to declare its object kinds after it has joined. */
const STARTUP_MS = 10_000;
/** This many stalls within {@link PROBLEM_MS} are a problem. */
const MAX_STALLS = 3;
/** How long a problem is reported after it last occurred. */
const PROBLEM_MS = 30_000;

type Context = Pick<MemberContext, "clock" | "logger" | "local" | "rpc" | "state" | "application">;

/** Options of {@link PeerMonitor}. */
export interface PeerMonitorOptions {
  /** Whether to probe. Without consensus there is no controller to act on the result. */
  readonly probes: boolean;
  /** Called when a report or the reachability of a peer has changed. */
  readonly changed: () => void;
  readonly faults: MemberFaults;
}

/** Probes this member's peers, and responds to their probes. */
export class PeerMonitor {
  readonly exits: KnownExits = new KnownExits();
  readonly #context: Context;
  readonly #options: PeerMonitorOptions;
  readonly #probes: PeerProbes;
  readonly #lag: EventLoopLag;
  readonly #reports = new Map<MemberId, Versioned & { readonly session: number }>();
  readonly #problems = new Map<string, { readonly text: string; readonly untilMs: number }>();
  readonly #stalls: { readonly atMs: number; readonly forMs: number }[] = [];
  readonly #throttle = new LogThrottle(PROBLEM_MS);
  #own: Versioned = { version: 1, kinds: [], isStarting: true, problems: [] };
  #lasting: readonly MemberId[] = [];
  #runningMs = 0;
  #ticks = 0;
  #cancelTick: (() => void) | undefined;

  constructor(context: Context, options: PeerMonitorOptions) {
    this.#context = context;
    this.#options = options;
    this.#probes = new PeerProbes(context.local.leaseMs);
    this.#lag = new EventLoopLag(context.local.timing.lagMs);
    context.rpc.serve(PROBE, (version, reply) => {
      if (typeof version === "string") reply.resolve({ ...this.#own, padding: PADDING });
      else reply.resolve(version === this.#own.version ? null : this.#own);
    });
    context.rpc.failureListeners.add((addr) => {
      for (const member of context.state.members) {
        if (member.addr === addr) this.#probes.suspect(member.id);
      }
    });
  }

  /** The live members that do not respond, for the controller. */
  get unreachable(): readonly MemberId[] {
    return this.#probes.unreachable();
  }

  /** The live members that have not responded for longer than a failover takes. */
  get lastingUnreachable(): readonly MemberId[] {
    return this.#lasting;
  }

  /** Sends a member large probes until it responds to one. */
  suspect(member: MemberId): void {
    this.#probes.suspect(member);
  }

  /** A live member's latest report. */
  reportOf(member: MemberId): MemberReport | undefined {
    return member === this.#context.local.member ? this.#own : this.#reports.get(member);
  }

  /** Whether a member is known to have had the time to declare its object kinds. */
  hasStarted(member: MemberId): boolean {
    return this.reportOf(member)?.isStarting === false;
  }

  /** Announces an object kind of this member. */
  declareKind(name: string): void {
    this.#update({ kinds: [...this.#own.kinds, name] });
  }

  /** Shows a problem in the health of all members, by default for 30 s. It replaces one of the same `key`, of which there must be few. */
  raise(key: string, text: string, forMs: number = PROBLEM_MS): void {
    const { clock, logger } = this.#context;
    this.#problems.set(key, { text, untilMs: clock.now() + forMs });
    if (this.#throttle.pass(key, clock.now()) !== undefined) logger.warn(text);
  }

  /** Whether a problem of this member has been raised, and still lasts. */
  hasProblem(key: string): boolean {
    return this.#context.clock.now() < (this.#problems.get(key)?.untilMs ?? -Infinity);
  }

  /** Called once the member has joined. */
  start(): void {
    const { clock, local } = this.#context;
    const tickMs = local.timing.checkMs * TICK_FACTORS[this.#ticks++ % TICK_FACTORS.length]!;
    const dueMs = clock.now() + tickMs;
    const tick = (): void => {
      const lateMs = clock.now() - dueMs;
      this.start();
      local.turns?.observe(lateMs);
      if (lateMs >= local.timing.blockedMs) this.#stalled(lateMs + tickMs / 2);
      this.#lag.record(tickMs, lateMs);
      const { lastingMs } = this.#lag;
      if (lastingMs !== undefined && !this.#problems.has("event loop")) {
        this.raise("lag", this.#describeBlocking(lastingMs), local.timing.checkMs);
      }
      this.#options.faults.checkAssertions();
      this.#options.faults.checkImports();
      this.#updateOwn(tickMs);
      this.#probe(tickMs);
    };
    this.#cancelTick = clock.setTimer(tickMs, () => runStep(tick, this.#options.faults.monitoring));
  }

  close(): void {
    this.#cancelTick?.();
  }

  #stalled(forMs: number): void {
    const { clock } = this.#context;
    const stalls = this.#stalls;
    if (stalls.push({ atMs: clock.now(), forMs }) > MAX_STALLS) stalls.shift();
    if (stalls.length < MAX_STALLS || clock.now() - stalls[0]!.atMs > PROBLEM_MS) return;
    this.raise("event loop", this.#describeBlocking(Math.max(...stalls.map((one) => one.forMs))));
  }

  readonly #name = (): string => {
    const { state, local } = this.#context;
    return memberOf(state, local.member)?.name ?? "this member";
  };

  #describeBlocking(forMs: number): string {
    const name = this.#name();
    const seconds = (forMs / 1_000).toFixed(1);
    const remedy = this.#context.application
      ? ""
      : "join with thread: true, move long synchronous work to a worker, ";
    return `the event loop of ${name} keeps blocking, for up to ${seconds} s: ${remedy}give it more CPU, or set weight: 0`;
  }

  #updateOwn(elapsedMs: number): void {
    const nowMs = this.#context.clock.now();
    this.#runningMs += elapsedMs;
    if (this.#own.isStarting && this.#runningMs >= STARTUP_MS) this.#update({ isStarting: false });
    const problems: string[] = [];
    for (const [key, { text, untilMs }] of this.#problems) {
      if (nowMs < untilMs) problems.push(text);
      else this.#problems.delete(key);
    }
    if (isSame(problems, this.#own.problems)) return;
    this.#update({ problems, databaseProblem: this.#problems.get(DATABASE_PROBLEM)?.text });
  }

  #update(changes: Partial<MemberReport>): void {
    this.#own = { ...this.#own, ...changes, version: this.#own.version + 1 };
    this.#options.changed();
  }

  #probe(elapsedMs: number): void {
    const { state, local } = this.#context;
    // Without a quorum the member list may be stale, and the fault is likely this member's own.
    const live = this.#options.probes && local.hasQuorum
      ? state.members.filter(({ id, session }) => session !== undefined && id !== local.member)
      : [];
    const sessions = new Map(live.map(({ id, session }) => [id, session!.number]));
    for (const [id, { session }] of this.#reports) {
      if (sessions.get(id) !== session) this.#reports.delete(id);
    }
    for (const probe of this.#probes.tick(live, elapsedMs)) this.#send(probe);
    const before = this.#lasting;
    this.#lasting = this.#probes.unreachable(local.failoverMs + local.timing.attemptMs);
    if (!isSame(before, this.#lasting)) this.#options.changed();
  }

  #send(probe: Probe): void {
    const { member, session, addr } = probe;
    const version = this.#reports.get(member)?.version ?? 0;
    const connection = this.#context.rpc.connect(addr, PROBE.lane);
    connection.call(PROBE, probe.isLarge ? PADDING : version, {
      resolve: (report) => {
        this.#probes.settled(probe, true);
        if (!isReport(report)) return;
        const { padding: _, ...content } = report;
        this.#reports.set(member, { ...content, session });
        this.#options.changed();
      },
      reject: () => this.#probes.settled(probe, false),
    });
  }
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((one, i) => one === b[i]);
}

function isReport(value: unknown): value is Versioned {
  const { kinds, problems, databaseProblem = "" } = Object(value) as Partial<Versioned>;
  return typeof databaseProblem === "string" &&
    [kinds, problems].every((list) =>
      Array.isArray(list) && list.every((one) => typeof one === "string")
    );
}
