/**
 * Connects the {@link Bootstrap} state machine to the clock and the network.
 *
 * @module
 */
import { ClusterError } from "../errors.ts";
import { type Candidate, Candidates } from "../seeds/candidates.ts";
import type { OtherStrategies } from "../seeds/other_strategies.ts";
import { Rejections } from "../seeds/rejections.ts";
import { SeedList, type SeedListOptions } from "../seeds/seed_list.ts";
import { SeedWatch } from "../seeds/seed_watch.ts";
import type { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import { Bootstrap } from "../core/bootstrap/bootstrap.ts";
import {
  BOOTSTRAP_TIMES,
  type BootstrapInput,
  type LocalStatus,
} from "../core/bootstrap/contract.ts";
import { belongsTo, type Hello, readHello } from "../core/bootstrap/hello.ts";
import { hasClosed } from "../core/bootstrap/kept_votes.ts";
import type { StartStatus } from "../core/bootstrap/start_wait.ts";
import type { MemberId, MemberRecord } from "../core/state.ts";
import type { Timing } from "../core/timing.ts";
import type { OldPeers } from "../controller/old_peers.ts";
import type { PeerResponse } from "../controller/messages.ts";
import { type Transport, UnreachableError } from "../../../transport/transport.ts";
import { OldHandshakeError, SecretError } from "../../../transport/rpc/secret.ts";
import { EARLY_START_MS, WAIT_ENDED, WARN_AFTER_MS } from "../seeds/start_waits.ts";
import { textOf } from "./bootstrap_status.ts";
import { StartDenials, type StartDenialsOptions } from "./start_denials.ts";
import { runStep } from "../../../kit/faults.ts";

/** Options of {@link BootstrapDriver}. */
export interface BootstrapDriverOptions
  extends Omit<SeedListOptions, "listed">, StartDenialsOptions {
  readonly dir?: string | undefined;
  readonly hasOwnPort?: boolean;
  readonly timing: Pick<Timing, "soleSeedMs">;
  /** For {@link SeedWatch}. */
  readonly watching: Transport;
  /** When the quorum counts as lost unless a leader responds. */
  readonly quorumExpiresMs: () => number;
  readonly rpc: JsonRpc;
  readonly otherStrategies: OtherStrategies;
  readonly oldPeers: Pick<OldPeers, "suspect">;
  readonly own: () => LocalStatus["hello"];
  readonly members: () => readonly MemberRecord[];
  readonly join: (cluster: string, addrs: readonly string[]) => void;
  /** Returns why the hello must be ignored, if it must. */
  readonly observeHello: (hello: Hello) => string | undefined;
  /** Called with the members of a lost cluster that are proved gone. */
  readonly bootstrap: (gone: readonly MemberId[]) => void;
  readonly advanceIncarnation: (incarnation: number) => void;
  readonly evicted: (cluster: string) => void;
  /** Cause and remedy if this member waits for something else than a majority, such as its cluster's successor. */
  readonly retired: () => string | undefined;
  /** Called with the address of a member that is in contact with this cluster's leader. */
  readonly hint: (addr: string) => void;
}

const HELLO_TIMEOUT_MS = 2_000;
/** Between warnings about a blocked start. */
const WARN_INTERVAL_MS = 30_000;
/** How many members probe the seeds that are not members. */
const MAX_PROBERS = 10;

/** Probes until stopped: to find a cluster, and then so that later members find it. */
export class BootstrapDriver {
  readonly #options: BootstrapDriverOptions;
  readonly #bootstrap: Bootstrap;
  /** Names of members that responded at an address other than their advertised one. */
  readonly #aliases = new Map<string, string>();
  #cancel: () => void = () => {};
  readonly #denials: StartDenials;
  /** The probes without a result, the oldest first. */
  readonly #pending = new Set<{ readonly sentMs: number }>();
  readonly #rejections: Rejections;
  readonly #list: SeedList;
  readonly #watch: SeedWatch;
  readonly #candidates: Candidates;
  #seeds: readonly string[] = [];
  #running = false;
  /** Whether the last round sent any probe. */
  #probed = false;
  /** Rounds pause while there is a leader and no address to probe. */
  #idle = false;
  #nextWarningMs = Infinity;
  /** Whether the log's last line on this subject is a wait. */
  #hasWarned = false;
  /** Until then, absent members may simply be starting too. */
  #earlyUntilMs = Infinity;

  constructor(options: BootstrapDriverOptions) {
    this.#options = options;
    this.#denials = new StartDenials(options);
    this.#rejections = new Rejections(options.hasOwnPort);
    this.#candidates = new Candidates(options.seeds);
    this.#watch = new SeedWatch(
      options.watching,
      () => runStep(() => this.changed(), options.fail),
    );
    this.#list = new SeedList({
      ...options,
      listed: (seeds) => {
        this.#seeds = seeds.addrs;
        this.#candidates.setListed(seeds.addrs);
        this.#feed({ type: "seeds", ...seeds });
        this.changed();
        if (this.#invalidSeeds) this.#denials.denyUnlessAnswered(() => this.#invalidSeeds);
      },
    });
    this.#bootstrap = new Bootstrap(this.#own(), options.clock.now());
  }

  /** What this member waits for, one line each. */
  get waiting(): readonly string[] {
    if (this.#options.hasQuorum()) return [];
    const retired = this.#options.retired();
    if (retired !== undefined) return [retired];
    const { messages } = this.#rejections;
    const { waiting } = this.#bootstrap;
    const members = this.#options.members();
    // A new process knows only the voters that its peers name.
    const live = members.length > 0
      ? members.flatMap(({ addr, session }) => session === undefined ? [] : addr)
      : this.answering.flatMap(({ cluster }) => cluster?.voters ?? []).map(([, addr]) => addr);
    const isSlow = (addr: string) => live.includes(addr) && !this.#bootstrap.hasRefused(addr);
    const closed = members.filter(hasClosed).map(({ id }) => id);
    // While a cluster may still have a majority, nobody is about to bootstrap.
    const mayElect = waiting.some(({ type }) => type === "noMajority");
    const isEarly = this.#options.clock.now() < this.#earlyUntilMs;
    const context = { ...this.#options, isEarly };
    return waiting.filter(({ type }) => type !== "first" || !mayElect)
      .map((reason) => textOf(reason, context, messages, isSlow, closed));
  }

  /** The resolved seeds and the results of discovery. */
  get seeds(): readonly string[] {
    return this.#seeds;
  }

  /** What the probes show. A member's own port is open, even if it cannot reach its public address. */
  get probes(): Omit<StartStatus, "isSoleVoter"> {
    const { clock, addr, hasOwnPort } = this.#options;
    const [oldest] = this.#pending;
    return {
      isPortClosed: !hasOwnPort && this.#bootstrap.hasFailed(addr, clock.now()),
      hasSlowProbe: oldest !== undefined && clock.now() - oldest.sentMs >= BOOTSTRAP_TIMES.roundMs,
    };
  }

  /** Recent responses. */
  get answering(): readonly Hello[] {
    return this.#bootstrap.responses(-Infinity);
  }

  /** The members that `recover()` would continue without. */
  get givenUp(): readonly MemberId[] {
    const now = this.#options.clock.now();
    return [...this.#bootstrap.absentVoters(now), ...this.#bootstrap.provedGone(now)];
  }

  get candidates(): readonly Candidate[] {
    return this.#candidates.list(this.#options.clock.now());
  }

  refreshCandidates(): Promise<void> {
    return this.#list.refresh();
  }

  start(): void {
    const now = this.#options.clock.now();
    this.#running = true;
    this.#nextWarningMs = now + WARN_AFTER_MS;
    this.#earlyUntilMs = now + EARLY_START_MS;
    this.#list.start();
    this.#tick();
  }

  /** Resumes probing, since there may be a new target. */
  changed(): void {
    this.#candidates.setMembers(this.#options.members());
    this.#noteQuorum();
    if (!this.#idle || !this.#running) return;
    const { clock } = this.#options;
    this.#idle = false;
    this.#cancel();
    this.#cancel = clock.setTimer(
      Math.max(0, this.#bootstrap.deadline - clock.now()),
      () => this.#tick(),
    );
  }

  /** Announces a local change immediately. */
  wake(): void {
    this.#cancel();
    this.#feed({ type: "wake" });
    this.#tick();
  }

  stop(): void {
    this.#running = false;
    this.#list.stop();
    this.#denials.close();
    this.#cancel();
  }

  /** Handles a probe. @returns The response, or `undefined` if it is malformed or too early. */
  handleHello(value: unknown): Hello | undefined {
    const hello = readHello(value);
    if (hello === undefined) return undefined;
    const isOurs = hello.clusterName === this.#options.clusterName;
    // Before the start, the persisted identity is not loaded yet.
    if (!this.#running) {
      if (isOurs) this.#feed({ type: "earlyHello", addr: hello.addr });
      return undefined;
    }
    if (isOurs && this.#options.observeHello(hello) === undefined) {
      this.#feed({ type: "hello", hello });
    } else {
      // An outdated response would lack the gap by which the sender sees that the histories differ.
      this.#bootstrap.step({ type: "own", own: this.#own() }, this.#options.clock.now());
    }
    if (isOurs && hello.cluster === undefined && hello.addr !== this.#options.addr) {
      this.#candidates.addHello(hello.addr, this.#options.clock.now());
    }
    return this.#bootstrap.hello(this.#options.clock.now());
  }

  #own(): LocalStatus {
    const { seeds, timing } = this.#options;
    const hello = this.#options.own();
    const members = this.#options.members();
    const live = members.filter(({ session }) => session !== undefined);
    const names = new Set(live.map(({ name }) => name));
    const aliases = [...this.#aliases].flatMap(([addr, name]) => names.has(name) ? addr : []);
    for (const addr of aliases) this.#candidates.exclude(addr);
    const addrs = [...live.map(({ addr }) => addr), ...aliases];
    return {
      hello,
      memberAddrs: new Set(
        this.#isSeed(hello.name) ? addrs : addrs.filter((addr) => this.#watch.has(addr)),
      ),
      members: members.map(({ id, addr }) => [id, addr]),
      downAddrs: [
        ...members.flatMap(({ session, disk, addr }) => disk && !session ? addr : []),
        ...watchedVoters(hello).filter((addr) => !this.#watch.has(addr)),
      ],
      ...(!hello.disk && seeds.length > 0 && { soleSeedMs: timing.soleSeedMs }),
      probesSeeds: live.findIndex(({ name }) => name === hello.name) < MAX_PROBERS,
    };
  }

  /** A seed need not watch the others, since they probe it before they bootstrap. */
  #isSeed(name: string): boolean {
    return this.#seeds.some((addr) =>
      addr === this.#options.addr || this.#aliases.get(addr) === name
    );
  }

  #tick(): void {
    if (!this.#running) return;
    const { clock } = this.#options;
    const { deadline } = this.#bootstrap;
    this.#cancel();
    this.#probed = false;
    this.#feed({ type: "timeout" });
    this.#warnIfBlocked();
    this.#idle = !this.#probed && this.#options.hasQuorum();
    const dueMs = this.#idle && clock.now() >= deadline
      ? this.#options.quorumExpiresMs()
      : this.#bootstrap.deadline;
    this.#cancel = clock.setTimer(Math.max(1, dueMs - clock.now()), () => this.#tick());
  }

  #feed(input: BootstrapInput): void {
    const now = this.#options.clock.now();
    this.#bootstrap.step({ type: "own", own: this.#own() }, now);
    for (const effect of this.#bootstrap.step(input, now)) {
      switch (effect.type) {
        case "ask":
          this.#probed = true;
          for (const addr of effect.addrs) {
            const probe = { sentMs: now };
            this.#pending.add(probe);
            this.#probe(effect.round, addr).catch(this.#options.fail)
              .finally(() => this.#pending.delete(probe));
          }
          break;
        case "join":
          this.#options.join(effect.cluster, effect.addrs);
          break;
        case "bootstrap":
          this.#options.bootstrap(this.#bootstrap.provedGone(now));
          break;
        case "outlive":
          this.#options.advanceIncarnation(effect.incarnation);
          break;
        case "out":
          this.#options.evicted(effect.cluster);
          break;
      }
    }
  }

  /** Exchanges hellos. It resolves with `undefined` for a malformed response, and rejects without any. */
  async requestHello(addr: string): Promise<Hello | undefined> {
    const { rpc, clock } = this.#options;
    const hello = this.#bootstrap.hello(clock.now());
    const request = {
      type: "hello",
      hello: { ...hello, ...(hello.seeds.includes(addr) && { toSeed: true }) },
    };
    const response = await rpc.request(addr, request, {
      timeoutMs: HELLO_TIMEOUT_MS,
      awaitsRefusal: true,
    }) as PeerResponse;
    return response.type === "hello" ? readHello(response.hello) : undefined;
  }

  async #probe(round: number, addr: string): Promise<void> {
    const { clock, clusterName, otherStrategies } = this.#options;
    try {
      const hello = await this.requestHello(addr);
      this.#rejections.record(addr);
      if (!this.#running) return;
      if (hello?.clusterName !== clusterName || hello.cluster) this.#candidates.exclude(addr);
      if (hello?.clusterName !== clusterName) {
        if (hello !== undefined) this.#denials.foreignAt(addr, hello.clusterName);
        const why = hello === undefined
          ? "another program answers there"
          : `it belongs to the cluster '${hello.clusterName}', not to '${clusterName}'`;
        return this.#feed({ type: "failed", round, addr, refused: false, why });
      }
      const own = this.#options.own(), { cluster, processId, name } = own;
      this.#denials.isAnswered ||= hello.processId !== processId;
      const why = this.#options.observeHello(hello);
      if (why !== undefined) {
        return this.#feed({ type: "failed", round, addr, refused: false, why });
      }
      if (hello.name === name && hello.processId !== processId) this.#aliases.delete(addr);
      else if (hello.addr !== addr) this.#aliases.set(addr, hello.name);
      if (hello.cluster?.hasLeader && hello.cluster.id === cluster?.id) {
        this.#options.hint(addr);
        const isWatched = !this.#isSeed(name) || watchedVoters(own).includes(addr);
        if (cluster.hasLeader && isWatched) this.#watch.add(addr);
      }
      this.#feed({ type: "answer", round, addr, hello });
    } catch (error) {
      const mismatch = await otherStrategies.examine(addr, error);
      if (!this.#running) return;
      this.#watch.delete(addr);
      if (this.#rejections.record(addr, error)) {
        // The last warning may have advised to start this seed.
        this.#nextWarningMs = Math.min(this.#nextWarningMs, clock.now() + WARN_AFTER_MS);
      }
      // A port that another strategy holds is as good as closed.
      const refused = mismatch !== undefined ||
        (error instanceof UnreachableError && error.refused === true);
      const why = error instanceof SecretError ? error.message : mismatch;
      this.#feed({ type: "failed", round, addr, refused, ...(why !== undefined && { why }) });
      if (error instanceof OldHandshakeError) this.#options.oldPeers.suspect(addr);
      else if (error instanceof SecretError) {
        this.#denials.denyUnlessAnswered(() => new ClusterError("otherSecret", error.message));
      } else if (mismatch !== undefined && belongsTo(this.#options.own()) === undefined) {
        this.#denials.denyUnlessAnswered(() => otherStrategies.refusal);
      }
    }
  }

  /** The error of a new member that cannot tell where its cluster is. */
  get #invalidSeeds(): ClusterError | undefined {
    const { mistake } = this.#list;
    return mistake === undefined || belongsTo(this.#options.own()) !== undefined
      ? undefined
      : new ClusterError("otherSettings", `Cannot join as ${mistake}`);
  }

  /** Periodically logs what blocks the start. */
  #warnIfBlocked(): void {
    const { clock, logger } = this.#options;
    const now = clock.now();
    const { waiting } = this;
    this.#noteQuorum();
    if (waiting.length === 0) this.#nextWarningMs = now + WARN_AFTER_MS;
    else if (now >= this.#nextWarningMs) {
      this.#nextWarningMs = now + WARN_INTERVAL_MS;
      this.#hasWarned = true;
      for (const line of waiting) logger.warn(line);
    }
  }

  /** Logs the end of a wait at the level of the wait, so that a log of warnings has both. */
  #noteQuorum(): void {
    if (!this.#running || !this.#options.hasQuorum()) return;
    this.#earlyUntilMs = -Infinity;
    if (this.#hasWarned) this.#options.logger.warn(WAIT_ENDED);
    this.#hasWarned = false;
  }
}

/** The addresses of the other voters, with persistence. One that restarts must get a hello at once, as it may be restored. */
function watchedVoters({ disk, cluster, addr: own }: LocalStatus["hello"]): readonly string[] {
  return disk ? cluster?.voters.flatMap(([, addr]) => addr === own ? [] : addr) ?? [] : [];
}
