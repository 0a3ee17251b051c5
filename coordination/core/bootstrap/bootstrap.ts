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
  FOUNDING_TIMES,
  type FoundingEffect,
  type FoundingInput,
  type Own,
  type Waiting,
} from "./contract.ts";
import { isBefore, isLost, lifeToOutlive, Listing, waitingFor, workingOf } from "./evidence.ts";
import { belongsTo, type Hello, isAfter } from "./hello.ts";
import { memberId } from "../state.ts";

/** The latest probe result for an address. */
interface Reply {
  readonly askedMs: number;
  readonly round: number;
  readonly hello: Hello | undefined;
  readonly refused: boolean;
  readonly why?: string | undefined;
}

/**
 * The bootstrap state machine of one member. Once it has a leader, it keeps probing for members
 * that have none.
 */
export class Founding {
  readonly #startedMs: number;
  #own: Own;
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
  #firstMs: number | undefined;
  readonly #listing = new Listing();
  #obstacle: string | undefined;
  readonly #askers = new Map<string, { readonly hello: Hello; readonly atMs: number }>();
  #waiting: readonly Waiting[] = [];

  constructor(own: Own, nowMs: number) {
    this.#own = own;
    this.#startedMs = nowMs;
    this.#nextMs = nowMs;
  }

  /** When to step with `timeout`. */
  get deadline(): number {
    return this.#nextMs;
  }

  /** Why there is no cluster yet. */
  get waiting(): readonly Waiting[] {
    return this.#waiting;
  }

  /** This member's hello. */
  hello(nowMs: number): Hello {
    const askers = this.#lately(nowMs, FOUNDING_TIMES.askersMs)
      .map(({ name, life, addr }) => [memberId(name, life), addr] as const);
    return { ...this.#own.hello, seeds: this.#seeds, askers };
  }

  /** Processes one input. */
  step(input: FoundingInput, nowMs: number): readonly FoundingEffect[] {
    switch (input.type) {
      case "seeds":
        this.#seeds = input.addrs;
        this.#partial = input.partial;
        this.#obstacle = input.obstacle;
        this.#listing.add(input, nowMs);
        return [];
      case "own":
        if (input.own.hello.life !== this.#own.hello.life) this.#roundBefore = this.#round;
        this.#own = input.own;
        return [];
      case "hello":
        if (input.hello.start === this.#own.hello.start) return [];
        this.#askers.delete(input.hello.addr);
        this.#askers.set(input.hello.addr, { hello: input.hello, atMs: nowMs });
        return this.#decide(nowMs);
      case "answer":
        this.#replied(input.round, input.addr, { hello: input.hello, refused: false });
        return this.#decide(nowMs);
      case "failed":
        this.#replied(input.round, input.addr, {
          hello: undefined,
          refused: input.refused,
          why: input.why,
        });
        return this.#decide(nowMs);
      case "wake":
        this.#nextMs = nowMs;
        return [];
      case "timeout":
        if (nowMs < this.#nextMs) return [];
        return [...this.#decide(nowMs), ...this.#ask(nowMs)];
      default:
        input satisfies never;
        return [];
    }
  }

  #replied(round: number, addr: string, reply: Omit<Reply, "askedMs" | "round">): void {
    const askedMs = this.#rounds.get(round);
    if (askedMs === undefined || askedMs < (this.#replies.get(addr)?.askedMs ?? 0)) return;
    this.#replies.set(addr, { ...reply, askedMs, round });
  }

  /** Responses to probes sent since the given time. */
  answers(sinceMs: number): readonly Hello[] {
    return [...this.#replies.values()]
      .flatMap(({ askedMs, hello }) => hello !== undefined && askedMs >= sinceMs ? hello : []);
  }

  /** Hellos received within the given time, one per address. */
  #lately(nowMs: number, withinMs: number): readonly Hello[] {
    for (const [addr, { atMs }] of this.#askers) {
      if (nowMs - atMs >= FOUNDING_TIMES.askersMs) this.#askers.delete(addr);
    }
    return [...this.#askers.values()].filter(({ atMs }) => nowMs - atMs < withinMs)
      .map(({ hello }) => hello);
  }

  /** Starts a probe round. */
  #ask(nowMs: number): readonly FoundingEffect[] {
    const patientMs = this.#startedMs + FOUNDING_TIMES.patienceMs;
    this.#nextMs = Math.min(
      nowMs + FOUNDING_TIMES.roundMs,
      nowMs < patientMs ? patientMs : Infinity,
    );
    const { hello, memberAddrs, calls } = this.#own;
    const works = hello.cluster?.works === true;
    const voters = [...hello.cluster?.voters ?? [], ...hello.cluster?.outgoing ?? []];
    const addrs = works ? calls ? this.#seeds.filter((addr) => !memberAddrs.has(addr)) : [] : [
      ...new Set([
        ...this.#circle(nowMs),
        ...voters.map(([, addr]) => addr),
      ]),
    ];
    this.#rounds.set(++this.#round, nowMs);
    for (const [round, atMs] of this.#rounds) {
      if (nowMs - atMs >= FOUNDING_TIMES.freshMs) this.#rounds.delete(round);
    }
    for (const [addr, { askedMs }] of this.#replies) {
      if (nowMs - askedMs >= FOUNDING_TIMES.freshMs) this.#replies.delete(addr);
    }
    return addrs.length === 0 ? [] : [{ type: "ask", round: this.#round, addrs }];
  }

  /** Addresses that must respond before a bootstrap: the seeds and all that a hello names. */
  #circle(nowMs: number): readonly string[] {
    const hellos = [
      ...this.answers(nowMs - FOUNDING_TIMES.freshMs),
      ...this.#lately(nowMs, FOUNDING_TIMES.askersMs),
    ];
    return [
      ...new Set([
        this.#own.hello.addr,
        ...this.#seeds,
        ...hellos.flatMap((
          { addr, seeds, askers },
        ) => [addr, ...seeds, ...askers.map(([, at]) => at)]),
      ]),
    ];
  }

  #decide(nowMs: number): readonly FoundingEffect[] {
    const { hello: own } = this.#own;
    if (own.cluster?.works === true) {
      this.#waiting = [];
      this.#firstMs = undefined;
      return [];
    }
    const answers = this.answers(nowMs - FOUNDING_TIMES.freshMs)
      .filter(({ start }) => start !== own.start);
    const callers = this.#lately(nowMs, FOUNDING_TIMES.callsMs);
    const hellos = [...answers, ...callers];
    const cluster = own.cluster?.id;
    const working = workingOf([own, ...hellos], (id) => this.#isLost(id, hellos, nowMs));
    if (cluster !== undefined && this.#isOut(cluster)) return [{ type: "out", cluster }];
    const ids = [...new Set(working.map((one) => one.cluster!.id))];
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
      const may = cluster === undefined
        ? own.only === undefined || own.only === to || isAfter(to, own.only)
        : to !== cluster && (isAfter(to, cluster) || this.#isLost(cluster, hellos, nowMs));
      this.#waiting = may || to === cluster ? [] : this.#left(cluster ?? own.only!, answers);
      return may ? [{ type: "join", cluster: to, addrs: working.map(({ addr }) => addr) }] : [];
    }
    const life = lifeToOutlive(own, hellos);
    return life === undefined ? this.#found(nowMs, answers, callers) : [{ type: "outlive", life }];
  }

  /** Whether a peer denied that the current incarnation is a member. */
  #isOut(cluster: string): boolean {
    return [...this.#replies.values()].some(({ round, hello }) =>
      round > this.#roundBefore && hello?.cluster?.id === cluster && hello.knowsYou === false
    );
  }

  /** Bootstraps a cluster if this member ranks first and no required peer is unreachable. */
  #found(
    nowMs: number,
    answers: readonly Hello[],
    callers: readonly Hello[],
  ): readonly FoundingEffect[] {
    const { hello: own } = this.#own;
    const hellos = [...answers, ...callers];
    const circle = this.#circle(nowMs);
    const disk = own.disk || hellos.some((one) => one.disk);
    const isSeed = this.#seeds.some((addr) =>
      addr === own.addr || this.#replies.get(addr)?.hello?.start === own.start
    );
    const has = (addr: string) => addr === own.addr || this.#replies.get(addr)?.hello !== undefined;
    const most = !disk && (isSeed || own.cluster !== undefined) &&
      circle.filter(has).length > circle.length / 2;
    const silent = circle.filter((addr) =>
      !has(addr) && !(most && this.#replies.get(addr)?.refused)
    );
    const others = [own, ...hellos].map(belongsTo)
      .filter((id) => id !== undefined && !this.#isLost(id, hellos, nowMs)) as readonly string[];
    const needed = Math.max(
      own.minClusterSize,
      ...hellos.map(({ minClusterSize }) => minClusterSize),
    );
    const seen = [...new Set([own, ...answers].map(({ addr }) => addr))];
    const before = hellos.find((one) => isBefore(one, own));
    this.#waiting = [
      ...this.#obstacle === undefined ? [] : [{ type: "seeds", obstacle: this.#obstacle } as const],
      ...silent.map((addr) =>
        ({ type: "silent", addr, why: this.#replies.get(addr)?.why }) as const
      ),
      ...others.slice(0, 1).flatMap((id) => this.#left(id, hellos)),
      ...(this.#partial || own.minClusterSize > 1) && seen.length < needed
        ? [{ type: "few", seen, needed } as const]
        : [],
      ...before === undefined ? [] : [{ type: "first", addr: before.addr } as const],
    ];
    if (this.#waiting.length > 0 || nowMs - this.#startedMs < FOUNDING_TIMES.patienceMs) {
      this.#firstMs = undefined;
      return [];
    }
    if (this.#firstMs === undefined) { // probe again: the network may have partitioned
      this.#firstMs = nowMs;
      return this.#ask(nowMs);
    }
    const since = this.#firstMs;
    const isOld = (addr: string) => (this.#replies.get(addr)?.askedMs ?? -Infinity) < since;
    if (circle.some((addr) => addr !== own.addr && isOld(addr))) return [];
    return [{ type: "found", from: own.cluster?.id }];
  }

  #left(id: string, hellos: readonly Hello[]): readonly Waiting[] {
    return [waitingFor(id, [this.#own.hello, ...hellos])];
  }

  #isLost(id: string, hellos: readonly Hello[], nowMs: number): boolean {
    return isLost(
      id,
      [{ ...this.#own.hello, askers: [] }, ...hellos],
      (addr) => this.#replies.get(addr)?.refused === true || this.#listing.lacks(addr, nowMs),
    );
  }
}
