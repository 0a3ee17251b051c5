import { type Leadership, memberOf, nameOf } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { Tally } from "../../kit/pure/tally.ts";
import { GATEWAY_TIMEOUT_MS } from "../limits.ts";
import type { Link } from "../wire/link.ts";
import { OwnerEnd } from "./owner_connection.ts";
import { Route } from "./route.ts";
import type { GateSocket } from "./socket.ts";

const MOST_SOCKETS_PER_SECOND = 1_000;
/** Sockets that are lost together are closed over this time, so that their clients do not all come back at once. */
const SPREAD_MS = 5_000;
/** A member whose lease is over for so long, and that hears no majority, lets no request wait. */
const CUT_OFF_MS = 2_000;
/** Multiples of it, modulo 1, lie evenly however many there are. */
const GOLDEN_RATIO = 0.618033988749895;

/** The part of a member that takes requests and sockets, and brings them to their owners. */
export class Gate {
  readonly context: MemberContext;
  readonly routes: Map<number, Route> = new Map();
  readonly sockets: Map<number, GateSocket> = new Map();
  /** Sockets that have a deadline. */
  readonly ticking: Set<GateSocket> = new Set();
  readonly failures: Tally = new Tally();
  /** Whether the member closes, and only finishes what is under way. */
  isDraining: boolean = false;
  isClosed: boolean = false;
  readonly #connect: (addr: string | undefined) => Link;
  readonly #process: number;
  /** By address; the own member has none. */
  readonly #owners = new Map<string | undefined, OwnerEnd>();
  /** What takes back the timer of each. */
  readonly #lost = new Map<GateSocket, () => void>();
  /** When the latest sockets were let in: a ring. */
  readonly #admittedMs: number[] = [];
  #admitted = 0;
  #lastId = 0;
  #tickedMs: number;
  #wokeMs = -Infinity;

  /** @param connect Opens a link to the member at an address, or to the own one. */
  constructor(context: MemberContext, connect: (addr: string | undefined) => Link) {
    this.context = context;
    this.#connect = connect;
    this.#tickedMs = context.clock.now();
    this.#process = Math.floor(context.random() * 2 ** 52);
  }

  /** Requests that wait for an owner. */
  get waiting(): number {
    return this.routes.values().reduce((sum, { waiting }) => sum + waiting.size, 0);
  }

  /** Whether this process stood still a moment ago: what it hears now may be old. */
  get hasJustWoken(): boolean {
    const nowMs = this.context.clock.now();
    return nowMs - this.#tickedMs >= GATEWAY_TIMEOUT_MS ||
      nowMs - this.#wokeMs < GATEWAY_TIMEOUT_MS;
  }

  /** Whether anything is under way that somebody can finish. */
  get isBusy(): boolean {
    const { state, local } = this.context;
    const othersStay = local.hasQuorum &&
      state.members.some(({ id, session, leaving }) =>
        id !== local.member && session !== undefined && leaving === undefined
      );
    return (othersStay && this.waiting + this.sockets.size > 0) ||
      this.#owners.values().some(({ pending, bodies }) => pending.size + bodies.size > 0);
  }

  nextId(): number {
    return ++this.#lastId;
  }

  route(partition: number): Route {
    let route = this.routes.get(partition);
    if (route === undefined) this.routes.set(partition, route = new Route(this, partition));
    return route;
  }

  ownerOf({ member }: Leadership): OwnerEnd {
    const { state, local } = this.context;
    const addr = member === local.member ? undefined : memberOf(state, member)?.addr;
    const known = this.#owners.get(addr);
    if (known?.link.isOver === false) return known;
    const owner = new OwnerEnd(this, this.#connect(addr));
    this.#owners.set(addr, owner);
    owner.link.send({ type: "hello", member: nameOf(local.member), process: this.#process });
    return owner;
  }

  /** Answers a member that begins to own partitions: of which there are sockets here. */
  census(partitions: readonly number[]): readonly number[] {
    for (const partition of partitions) this.routes.get(partition)?.look(true);
    return partitions.filter((partition) => this.routes.get(partition)?.sockets.size);
  }

  admitsSocket(): boolean {
    const nowMs = this.context.clock.now();
    if (nowMs - (this.#admittedMs[this.#admitted] ?? -Infinity) < 1_000) return false;
    this.#admittedMs[this.#admitted] = nowMs;
    this.#admitted = (this.#admitted + 1) % MOST_SOCKETS_PER_SECOND;
    return true;
  }

  /** Gives up a socket of which nobody knows what arrived. */
  lose(socket: GateSocket): void {
    socket.forget();
    const afterMs = this.#lost.size * GOLDEN_RATIO % 1 * SPREAD_MS;
    this.#lost.set(socket, this.context.clock.setTimer(afterMs, () => this.#restart(socket)));
  }

  /** The table has changed. */
  look(): void {
    for (const route of this.routes.values()) route.look();
  }

  tick(nowMs: number): void {
    const { local, view } = this.context;
    if (nowMs - this.#tickedMs >= GATEWAY_TIMEOUT_MS) this.#wokeMs = nowMs;
    this.#tickedMs = nowMs;
    const isCutOff = !local.hasQuorum && nowMs - local.leaseExpiresMs >= CUT_OFF_MS;
    const inUse = new Set<OwnerEnd | undefined>();
    for (const route of this.routes.values()) {
      route.tick(nowMs, isCutOff);
      if (route.waiting.size + route.sockets.size > 0) inUse.add(route.owner);
    }
    for (const [addr, owner] of this.#owners) {
      const { link, pending, bodies } = owner;
      const isDown = isCutOff || !view.members.some((one) => one.addr === addr && one.live);
      link.tick(isDown || inUse.has(owner) || pending.size + bodies.size > 0);
      if (isDown && link.isStalled) link.end();
      if (link.isOver) this.#owners.delete(addr);
    }
    for (const socket of this.ticking) socket.tick(nowMs);
  }

  /** Sends all clients to other members. */
  closeSockets(): void {
    for (const { sockets } of this.routes.values()) for (const one of sockets) this.#restart(one);
    for (const socket of this.#lost.keys()) this.#restart(socket);
  }

  close(): void {
    this.isClosed = true;
    for (const route of this.routes.values()) route.close();
    for (const { link } of this.#owners.values()) link.end();
    this.closeSockets();
  }

  #restart(socket: GateSocket): void {
    this.#lost.get(socket)?.();
    this.#lost.delete(socket);
    socket.close(1012, "");
  }
}
