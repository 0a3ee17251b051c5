import { type Leadership, memberOf, nameOf } from "../../../coordination/core/state.ts";
import type { Clock } from "../../../../kit/clock.ts";
import { LogThrottle } from "../../../../kit/logger.ts";
import { Tally } from "../../../../kit/pure/tally.ts";
import { GATEWAY_TIMEOUT_MS } from "../limits.ts";
import type { Link } from "../wire/link.ts";
import type { ProcessMemory } from "../../../store/memory/default_budget.ts";
import { Admission } from "./admission.ts";
import { ClosingSockets } from "./closing.ts";
import { type ConnectionHost, OwnerConnection } from "./owner_connection.ts";
import type { Target } from "./pending.ts";
import { Route, type RouteHost } from "./route.ts";
import type { GatewaySocket } from "./socket.ts";
import type { Engine } from "../../../coordination/engine.ts";

const MAX_SOCKETS_PER_SECOND = 1_000;
/** Sockets that are lost together are closed over this period, to avoid a reconnect storm. */
const CLOSE_SPREAD_MS = 5_000;
/** A member without a quorum stops queueing requests this long after its lease has expired. */
const ISOLATION_TIMEOUT_MS = 2_000;
/** Any number of its multiples, modulo 1, is evenly spread. */
const GOLDEN_RATIO = 0.618033988749895;

/** Accepts requests and sockets on one member, and routes them to the owners of their objects. */
export class Gateway implements ConnectionHost, RouteHost {
  readonly clock: Clock;
  readonly routes: Map<number, Route> = new Map();
  readonly sockets: Map<number, GatewaySocket> = new Map();
  readonly ticking: Set<GatewaySocket> = new Set();
  readonly closing: ClosingSockets;
  readonly admission: Admission;
  readonly failures: Tally = new Tally();
  /** Whether the member is closing, and only finishes work in progress. */
  isDraining: boolean = false;
  isClosed: boolean = false;
  readonly #context: Engine;
  readonly #connect: (addr: string | undefined) => Link;
  readonly #processId: number;
  /** By address; `undefined` is this member. */
  readonly #owners = new Map<string | undefined, OwnerConnection>();
  /** Lost sockets, each with the function that cancels its delayed close. */
  readonly #lost = new Map<GatewaySocket, () => void>();
  /** Ring buffer of the latest admission times. */
  readonly #admittedMs: number[] = [];
  readonly #throttle = new LogThrottle(10_000);
  #admitted = 0;
  #lastId = 0;
  #tickedMs: number;
  #resumedMs = -Infinity;

  /** @param connect Opens a link to the member at an address, or to this member. */
  constructor(
    context: Engine,
    memory: () => ProcessMemory,
    connect: (addr: string | undefined) => Link,
  ) {
    this.#context = context;
    this.clock = context.clock;
    this.closing = new ClosingSockets(context.clock);
    this.admission = new Admission(context.clock, memory);
    this.#connect = connect;
    this.#tickedMs = context.clock.now();
    this.#processId = Math.floor(context.random() * 2 ** 52);
  }

  get tolerate(): Engine["tolerate"] {
    return this.#context.tolerate;
  }

  get pacer(): Engine["pacer"] {
    return this.#context.pacer;
  }

  /** Requests that wait for an owner, or for their turn. */
  get waiting(): number {
    return this.routes.values().reduce(
      (sum, { waiting }) => sum + waiting.size,
      this.admission.waiting,
    );
  }

  /** Whether the process has just resumed from a pause, so that incoming messages may be stale. */
  get hasJustResumed(): boolean {
    const nowMs = this.clock.now();
    return nowMs - this.#tickedMs >= GATEWAY_TIMEOUT_MS ||
      nowMs - this.#resumedMs < GATEWAY_TIMEOUT_MS;
  }

  /** Whether there is work in progress that some owner can still finish. */
  get isBusy(): boolean {
    const { state, local } = this.#context;
    const hasSuccessor = local.hasQuorum &&
      state.members.some(({ id, session, leaving }) =>
        id !== local.member && session !== undefined && leaving === undefined
      );
    return (hasSuccessor && this.waiting + this.sockets.size > 0) ||
      this.#owners.values().some(({ pending, bodies }) => pending.size + bodies.size > 0);
  }

  /** Whether an owner has yet to respond to a request. */
  get awaitsResponse(): boolean {
    return this.#owners.values().some(({ pending }) => pending.size > 0);
  }

  get readers(): Pick<Engine, "state"> {
    return this.#context;
  }

  get hasPartitionTable(): boolean {
    return this.#context.state.partitions.length > 0;
  }

  nextId(): number {
    return ++this.#lastId;
  }

  route(partition: number): Route {
    let route = this.routes.get(partition);
    if (route === undefined) {
      this.routes.set(partition, route = new Route(this.#context, this, partition));
    }
    return route;
  }

  ownerOf({ member }: Leadership): OwnerConnection {
    const { state, local } = this.#context;
    const addr = member === local.member ? undefined : memberOf(state, member)?.addr;
    const known = this.#owners.get(addr);
    if (known?.link.isOver === false) return known;
    const owner = new OwnerConnection(this, this.#connect(addr));
    this.#owners.set(addr, owner);
    owner.link.send({
      type: "hello",
      member: nameOf(local.member),
      process: this.#processId,
      link: `${this.nextId()}`,
    });
    return owner;
  }

  /** Responds to the socket query of a new owner. */
  partitionsWithSockets(partitions: readonly number[]): readonly number[] {
    for (const partition of partitions) this.routes.get(partition)?.update(true);
    return partitions.filter((partition) => this.routes.get(partition)?.sockets.size);
  }

  /** Rate-limits new sockets. Returns 0 to admit one, or else a random `retry-after` in seconds. */
  throttleSocket(): number {
    const nowMs = this.clock.now();
    if (nowMs - (this.#admittedMs[this.#admitted] ?? -Infinity) < 1_000) {
      this.failures.add("overloaded");
      return 1 + Math.floor(this.#context.random() * 5);
    }
    this.#admittedMs[this.#admitted] = nowMs;
    this.#admitted = (this.#admitted + 1) % MAX_SOCKETS_PER_SECOND;
    return 0;
  }

  /** Detaches a socket that may have lost messages, and schedules its close. */
  lose(socket: GatewaySocket): void {
    socket.detach();
    const afterMs = this.#lost.size * GOLDEN_RATIO % 1 * CLOSE_SPREAD_MS;
    this.#lost.set(socket, this.clock.setTimer(afterMs, () => this.#closeForRestart(socket)));
  }

  reportUnopened({ kind, key }: Target): void {
    if (this.#throttle.pass(kind, this.clock.now()) === undefined) return;
    this.#context.logger.warn(
      "an object accepted a WebSocket, but the server did not pass it on: return the response of fetch(), " +
        "and on Bun set the server's option websocket: websocket(yours). " +
        'With Elysia, set it in listen(), where yours is the export websocket of "elysia/ws"',
      { kind, key },
    );
  }

  /** Call when the partition table has changed. */
  update(): void {
    for (const route of this.routes.values()) route.update();
  }

  tick(nowMs: number): void {
    const { local, view } = this.#context;
    if (nowMs - this.#tickedMs >= GATEWAY_TIMEOUT_MS) this.#resumedMs = nowMs;
    this.#tickedMs = nowMs;
    const isIsolated = !local.hasQuorum && nowMs - local.leaseExpiresMs >= ISOLATION_TIMEOUT_MS;
    const inUse = new Set<OwnerConnection | undefined>();
    for (const route of this.routes.values()) {
      route.tick(nowMs, isIsolated);
      if (route.waiting.size + route.sockets.size > 0) inUse.add(route.owner);
    }
    for (const [addr, owner] of this.#owners) {
      const { link, pending, bodies } = owner;
      const isDown = isIsolated || !view.members.some((one) => one.addr === addr && one.live);
      link.tick(isDown || inUse.has(owner) || pending.size + bodies.size > 0);
      if (isDown && link.isStalled) link.end();
      if (link.isOver) this.#owners.delete(addr);
    }
    for (const socket of this.ticking) socket.tick(nowMs);
    this.admission.tick();
  }

  /** Closes all sockets, so that their clients reconnect to other members. */
  closeSockets(): void {
    this.closing.begin();
    for (const { sockets } of this.routes.values()) {
      for (const one of sockets) this.#closeForRestart(one);
    }
    for (const socket of this.#lost.keys()) this.#closeForRestart(socket);
  }

  close(): void {
    this.isClosed = true;
    for (const route of this.routes.values()) route.close();
    this.admission.close();
    for (const { link } of this.#owners.values()) link.end();
    this.closeSockets();
  }

  #closeForRestart(socket: GatewaySocket): void {
    this.#lost.get(socket)?.();
    this.#lost.delete(socket);
    socket.close(1012, "");
  }
}
