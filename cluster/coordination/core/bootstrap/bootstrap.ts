/**
 * Forms one cluster from members that start in any order, possibly late or without their state.
 *
 * A member joins any cluster with a leader that it discovers. Otherwise the highest-ranked member
 * bootstraps one; all members compute the same ranking, so there is no vote. An unreachable address
 * may hide a cluster, so every address must respond. Without persistence, a refused connection also
 * counts.
 *
 * @module
 */
import {
  BOOTSTRAP_TIMES,
  type BootstrapEffect,
  type BootstrapInput,
  type LocalStatus,
  type WaitReason,
} from "./contract.ts";
import {
  DiscoveryHistory,
  goneBy,
  incarnationToExceed,
  isBefore,
  isLost,
  misaddressedPeers,
  votersOf,
  waitingFor,
  withQuorum,
} from "./evidence.ts";
import { belongsTo, type Hello, isAfter } from "./hello.ts";
import { Probers } from "./probers.ts";
import { type MemberId, memberId } from "../state.ts";

/** With more addresses than this, probes from all to all would keep an overloaded cluster from recovering. */
const MAX_FULL_PROBE = 16;

/** The latest probe result for an address. */
interface Reply {
  readonly sentMs: number;
  readonly expiresMs: number;
  readonly round: number;
  readonly hello: Hello | undefined;
  readonly refused: boolean;
  readonly why?: string | undefined;
}

/**
 * The bootstrap state machine of one member. Once it has a leader, it keeps probing for members
 * that have none.
 */
export class Bootstrap {
  /** Since when it listens for a cluster. */
  #startedMs = Infinity;
  #local: LocalStatus;
  /** The last round that a previous incarnation sent. */
  #roundBefore = 0;
  #seeds: readonly string[] = [];
  #partial = false;
  #nextMs: number;
  #round = 0;
  /** Start times of recent rounds. */
  readonly #rounds = new Map<number, number>();
  readonly #replies = new Map<string, Reply>();
  /** Since when this member is eligible to bootstrap. All peers must respond again after that. */
  #eligibleSinceMs: number | undefined;
  readonly #listing = new DiscoveryHistory();
  /** The current seeds, and the former ones that members still have. */
  #onceListed: ReadonlySet<string> = new Set();
  #obstacle: string | undefined;
  readonly #probers = new Probers();
  #waiting: readonly WaitReason[] = [];

  constructor(own: LocalStatus, nowMs: number) {
    this.#local = own;
    this.#nextMs = nowMs;
  }

  /** When to step with `timeout`. */
  get deadline(): number {
    return this.#nextMs;
  }

  /** Why there is no cluster yet. */
  get waiting(): readonly WaitReason[] {
    return this.#waiting;
  }

  /** This member's hello. */
  hello(nowMs: number): Hello {
    const probers = this.#probers.recent(nowMs, BOOTSTRAP_TIMES.proberTtlMs)
      .map(({ name, incarnation, addr }) => [memberId(name, incarnation), addr] as const);
    const listening = this.#isListening(nowMs) && { isListening: true } as const;
    return { ...this.#local.hello, seeds: this.#seeds, probers, ...listening };
  }

  #isListening(nowMs: number): boolean {
    const { hello, soleSeedMs = -Infinity } = this.#local;
    return hello.cluster === undefined && nowMs - this.#startedMs < soleSeedMs &&
      this.#seeds.every((addr) => this.#isOwn(addr));
  }

  #isOwn(addr: string): boolean {
    const { hello: own } = this.#local;
    return addr === own.addr || this.#replies.get(addr)?.hello?.processId === own.processId;
  }

  /** Processes one input. */
  step(input: BootstrapInput, nowMs: number): readonly BootstrapEffect[] {
    switch (input.type) {
      case "seeds":
        this.#seeds = input.addrs;
        this.#partial = input.partial;
        this.#obstacle = input.obstacle;
        this.#listing.add(input, nowMs);
        this.#onceListed = new Set([
          ...input.addrs,
          ...this.#local.members?.flatMap(([, addr]) => this.#onceListed.has(addr) ? addr : []) ??
            [],
        ]);
        return [];
      case "own":
        if (input.own.hello.incarnation !== this.#local.hello.incarnation) {
          this.#roundBefore = this.#round;
        }
        if (this.#local.hello.cluster && !input.own.hello.cluster) this.#startedMs = nowMs;
        this.#local = input.own;
        return [];
      case "hello":
        if (input.hello.processId === this.#local.hello.processId) return [];
        this.#probers.add(input.hello, nowMs);
        return this.#decide(nowMs);
      case "earlyHello":
        this.#probers.addEarly(input.addr);
        return [];
      case "answer":
        this.#replied(input.round, input.addr, { hello: input.hello, refused: false }, nowMs);
        return this.#decide(nowMs);
      case "failed":
        this.#replied(input.round, input.addr, {
          hello: undefined,
          refused: input.refused,
          why: input.why,
        }, nowMs);
        return this.#decide(nowMs);
      case "wake":
        this.#nextMs = nowMs;
        return [];
      case "timeout":
        this.#startedMs = Math.min(this.#startedMs, nowMs);
        if (nowMs < this.#nextMs) return [];
        return [...this.#decide(nowMs), ...this.#startRound(nowMs)];
      default:
        input satisfies never;
        return [];
    }
  }

  #replied(
    round: number,
    addr: string,
    reply: Omit<Reply, "sentMs" | "expiresMs" | "round">,
    nowMs: number,
  ): void {
    const sentMs = this.#rounds.get(round);
    const last = this.#replies.get(addr);
    if (sentMs === undefined || sentMs < (last?.sentMs ?? 0)) return;
    const delayMs = nowMs - sentMs;
    let expiresMs = sentMs + BOOTSTRAP_TIMES.responseTtlMs;
    // A late refusal must last until the next, which takes as long. Probes that share a dial fail together.
    if (reply.refused && delayMs < BOOTSTRAP_TIMES.maxRefusalDelayMs) {
      expiresMs = Math.max(expiresMs + 2 * delayMs, last?.expiresMs ?? 0);
    }
    this.#replies.set(addr, { ...reply, sentMs, expiresMs, round });
  }

  /** Responses to probes sent since the given time. */
  responses(sinceMs: number): readonly Hello[] {
    return [...this.#replies.values()]
      .flatMap(({ sentMs, hello }) => hello !== undefined && sentMs >= sinceMs ? hello : []);
  }

  /** Starts a probe round. */
  #startRound(nowMs: number): readonly BootstrapEffect[] {
    const earliestMs = this.#startedMs + BOOTSTRAP_TIMES.initialDelayMs;
    this.#nextMs = Math.min(
      nowMs + BOOTSTRAP_TIMES.roundMs,
      nowMs < earliestMs ? earliestMs : Infinity,
    );
    const { hello, memberAddrs, members = [], downAddrs = [], probesSeeds } = this.#local;
    const works = hello.cluster?.hasLeader === true;
    const outsiders = [...this.#seeds.filter((addr) => !memberAddrs.has(addr)), ...downAddrs];
    const addrs = works ? probesSeeds ? [...new Set(outsiders)] : [] : [
      ...new Set([
        ...this.#relevantAddrs(nowMs),
        ...votersOf(hello.cluster).map(([, addr]) => addr),
        // A recovery need not wait for a learner that refuses the connection.
        ...members.length > MAX_FULL_PROBE ? [] : members.map(([, addr]) => addr),
      ]),
    ];
    this.#rounds.set(++this.#round, nowMs);
    for (const [round, atMs] of this.#rounds) {
      if (nowMs - atMs >= BOOTSTRAP_TIMES.maxRefusalDelayMs) this.#rounds.delete(round);
    }
    for (const [addr, { expiresMs }] of this.#replies) {
      if (nowMs >= expiresMs) this.#replies.delete(addr);
    }
    return addrs.length === 0 ? [] : [{ type: "ask", round: this.#round, addrs }];
  }

  /**
   * The seeds and all addresses that a hello names, which must respond before a bootstrap. While a
   * known cluster rules one out, the seeds and the voters stand in for a large number of members.
   */
  #relevantAddrs(nowMs: number): readonly string[] {
    const responses = this.responses(nowMs - BOOTSTRAP_TIMES.responseTtlMs);
    const hellos = [...responses, ...this.#probers.recent(nowMs, BOOTSTRAP_TIMES.proberTtlMs)];
    const { hello: own } = this.#local;
    const addrs = new Set([
      own.addr,
      ...this.#seeds,
      ...this.#probers.early(nowMs - this.#startedMs),
    ]);
    for (const { addr, seeds, probers } of hellos) {
      for (const one of [addr, ...seeds]) addrs.add(one);
      for (const [, one] of probers) addrs.add(one);
    }
    if (addrs.size <= MAX_FULL_PROBE) return [...addrs];
    const current = [
      ...responses.filter(({ processId }) => processId !== own.processId),
      ...this.#probers.recent(nowMs, BOOTSTRAP_TIMES.probeTtlMs),
    ];
    if (this.#survivingClusters(current, nowMs).length === 0) return [...addrs];
    const voters = [own, ...current].flatMap(({ cluster }) => cluster?.voters ?? []);
    return [...new Set([own.addr, ...this.#seeds, ...voters.map(([, addr]) => addr)])];
  }

  /** The known clusters that are not provably lost. Any one of them rules out a bootstrap. */
  #survivingClusters(hellos: readonly Hello[], nowMs: number): readonly string[] {
    const ids = new Set([this.#local.hello, ...hellos].flatMap((one) => belongsTo(one) ?? []));
    return [...ids].filter((id) => !this.#isLost(id, hellos, nowMs));
  }

  #decide(nowMs: number): readonly BootstrapEffect[] {
    const { hello: own } = this.#local;
    if (own.cluster?.hasLeader === true) {
      this.#waiting = [];
      this.#eligibleSinceMs = undefined;
      return [];
    }
    const responses = this.responses(nowMs - BOOTSTRAP_TIMES.responseTtlMs)
      .filter(({ processId }) => processId !== own.processId);
    const probers = this.#probers.recent(nowMs, BOOTSTRAP_TIMES.probeTtlMs);
    const hellos = [...responses, ...probers];
    const cluster = own.cluster?.id;
    const working = withQuorum([own, ...hellos], (id) => this.#isLost(id, hellos, nowMs));
    if (cluster !== undefined && this.#isEvicted(cluster)) return [{ type: "out", cluster }];
    const ids = [...new Set(working.map((one) => one.cluster!.id))];
    if (ids.length > 0) this.#eligibleSinceMs = undefined;
    if (ids.length > 1) {
      this.#waiting = [{
        type: "two",
        clusters: ids.map((id) => [id, working.find((one) => one.cluster!.id === id)!.addr]),
      }];
      return [];
    }
    const to = ids[0];
    if (to !== undefined) {
      // A pending response from a seed may reveal a second cluster.
      if (
        this.#round < 2 && this.#seeds.some((addr) => !this.#replies.has(addr)) &&
        nowMs < this.#nextMs
      ) return [];
      const mayJoin = cluster === undefined
        ? own.formerCluster === undefined || own.formerCluster === to ||
          isAfter(to, own.formerCluster)
        : to !== cluster && (isAfter(to, cluster) || this.#isLost(cluster, hellos, nowMs));
      this.#waiting = mayJoin || to === cluster
        ? []
        : this.#waitingFor(cluster ?? own.formerCluster!, responses);
      return mayJoin ? [{ type: "join", cluster: to, addrs: working.map(({ addr }) => addr) }] : [];
    }
    const incarnation = incarnationToExceed(own, hellos);
    return incarnation === undefined
      ? this.#tryBootstrap(nowMs, responses, probers)
      : [{ type: "outlive", incarnation }];
  }

  /** Whether a peer denied that the current incarnation is a member. */
  #isEvicted(cluster: string): boolean {
    return [...this.#replies.values()].some(({ round, hello }) =>
      round > this.#roundBefore && hello?.cluster?.id === cluster &&
      hello.isRequesterMember === false
    );
  }

  /** Bootstraps a cluster if this member ranks first and no required peer is unreachable. */
  #tryBootstrap(
    nowMs: number,
    responses: readonly Hello[],
    probers: readonly Hello[],
  ): readonly BootstrapEffect[] {
    const { hello: own } = this.#local;
    const hellos = [...responses, ...probers];
    const requiredAddrs = this.#relevantAddrs(nowMs);
    const disk = own.disk || hellos.some((one) => one.disk);
    const isSeed = this.#seeds.some((addr) => this.#isOwn(addr));
    // An expired response may have named a working cluster.
    const responded = (addr: string) => {
      const reply = this.#replies.get(addr);
      return addr === own.addr ||
        (reply?.hello !== undefined && reply.sentMs >= nowMs - BOOTSTRAP_TIMES.responseTtlMs);
    };
    const majorityResponds = !disk && (isSeed || own.cluster !== undefined) &&
      requiredAddrs.filter(responded).length > requiredAddrs.length / 2;
    const misaddressed = misaddressedPeers(own, probers, this.#replies, nowMs);
    const unreachable = requiredAddrs.filter((addr) =>
      !responded(addr) && !(majorityResponds && this.#replies.get(addr)?.refused) &&
      !misaddressed.some((one) => one.addr === addr)
    );
    const others = this.#survivingClusters(hellos, nowMs);
    const needed = Math.max(
      own.minClusterSize,
      ...hellos.map(({ minClusterSize }) => minClusterSize),
    );
    const seen = [...new Set([own, ...responses].map(({ addr }) => addr))];
    const isListening = this.#isListening(nowMs) ||
      (own.cluster === undefined && hellos.some((one) => one.isListening));
    const before = isListening ? undefined : hellos.find((one) => isBefore(one, own));
    this.#waiting = [
      ...this.#obstacle === undefined ? [] : [{ type: "seeds", obstacle: this.#obstacle } as const],
      ...misaddressed,
      ...unreachable.map((addr) =>
        ({ type: "silent", addr, why: this.#replies.get(addr)?.why }) as const
      ),
      ...others.slice(0, 1).flatMap((id) => this.#waitingFor(id, hellos)),
      ...(this.#partial || own.minClusterSize > 1) && seen.length < needed
        ? [{ type: "few", seen, needed } as const]
        : [],
      ...before === undefined ? [] : [{ type: "first", addr: before.addr } as const],
    ];
    const isEarly = isListening || nowMs - this.#startedMs < BOOTSTRAP_TIMES.initialDelayMs;
    if (this.#waiting.length > 0 || isEarly) {
      this.#eligibleSinceMs = undefined;
      return [];
    }
    if (this.#eligibleSinceMs === undefined) { // probe again: the network may have partitioned
      this.#eligibleSinceMs = nowMs;
      return this.#startRound(nowMs);
    }
    const since = this.#eligibleSinceMs;
    const isOld = (addr: string) => (this.#replies.get(addr)?.sentMs ?? -Infinity) < since;
    if (requiredAddrs.some((addr) => addr !== own.addr && isOld(addr))) return [];
    return [{ type: "bootstrap", from: own.cluster?.id }];
  }

  /** Whether the last probe of an address found no process there. */
  hasRefused(addr: string): boolean {
    return this.#replies.get(addr)?.refused === true;
  }

  /** Whether the last probe of an address has failed before its timeout, and reached no member. */
  hasFailed(addr: string, nowMs: number): boolean {
    const { hello, why, expiresMs = -Infinity } = this.#replies.get(addr) ?? {};
    return hello === undefined && why === undefined && nowMs < expiresMs;
  }

  /** The members whose processes are proved to have ended. With persistence, they could still return. */
  provedGone(nowMs: number): readonly MemberId[] {
    const { hello, members = [] } = this.#local;
    if (hello.disk) return [];
    // Discovery says nothing about a learner that it has never listed.
    const covered = new Set([
      ...this.#onceListed,
      ...votersOf(hello.cluster).map(([, addr]) => addr),
    ]);
    const isGone = goneBy(
      this.#currentHellos(nowMs),
      (addr) => covered.has(addr) ? this.#isVacant(addr, nowMs) : this.hasRefused(addr),
    );
    return members.filter(isGone).map(([id]) => id);
  }

  /** The voters that are not in contact with this member, which `recover()` gives up. */
  absentVoters(nowMs: number): readonly MemberId[] {
    const here = this.#currentHellos(nowMs).map(({ name, incarnation }) =>
      memberId(name, incarnation)
    );
    return votersOf(this.#local.hello.cluster).map(([id]) => id).filter((id) => !here.includes(id));
  }

  #currentHellos(nowMs: number): readonly Hello[] {
    return [
      this.hello(nowMs),
      ...this.responses(nowMs - BOOTSTRAP_TIMES.responseTtlMs),
      ...this.#probers.recent(nowMs, BOOTSTRAP_TIMES.probeTtlMs),
    ];
  }

  #isVacant(addr: string, nowMs: number): boolean {
    return this.hasRefused(addr) || this.#listing.lacks(addr, nowMs);
  }

  #waitingFor(id: string, hellos: readonly Hello[]): readonly WaitReason[] {
    return [waitingFor(id, [this.#local.hello, ...hellos])];
  }

  #isLost(id: string, hellos: readonly Hello[], nowMs: number): boolean {
    return isLost(
      id,
      [{ ...this.#local.hello, probers: [] }, ...hellos],
      (addr) => this.#isVacant(addr, nowMs),
    );
  }
}
