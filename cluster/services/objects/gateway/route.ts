import type { Leadership } from "../../../coordination/core/state.ts";
import type { Tally } from "../../../../kit/pure/tally.ts";
import type { Failure } from "../failures.ts";
import { GATEWAY_TIMEOUT_MS, maxWaitMs, TICK_MS } from "../limits.ts";
import type { Message } from "../wire/messages.ts";
import type { OwnerConnection, RouteListener } from "./owner_connection.ts";
import type { PendingRequest } from "./pending.ts";
import type { GatewaySocket, SocketRegistry, SocketRoute } from "./socket.ts";
import { RequestQueue } from "./request_queue.ts";
import type { Engine } from "../../../coordination/engine.ts";

/** Exponential backoff between these bounds makes fewer than 40 attempts in 10 s. */
const FIRST_RETRY_MS = 5;
const MAX_RETRY_MS = 400;

type RouteContext = Pick<Engine, "clock" | "state" | "local" | "leaderships" | "monitor">;

/** What a route needs of its gateway. */
export interface RouteHost extends SocketRegistry {
  readonly failures: Tally;
  readonly isClosed: boolean;
  readonly hasJustResumed: boolean;
  ownerOf(leader: Leadership): OwnerConnection;
  lose(socket: GatewaySocket): void;
}

/**
 * Connects one gateway to the current owner of one partition. Owners never forward, so there are no
 * routing loops.
 */
export class Route implements RouteListener, SocketRoute {
  readonly partition: number;
  readonly waiting: RequestQueue;
  readonly sockets: Set<GatewaySocket> = new Set();
  owner: OwnerConnection | undefined;
  readonly #context: RouteContext;
  readonly #gateway: RouteHost;
  #submitted = 0;
  #phase: "detached" | "attaching" | "open" | "leaving" = "detached";
  /** Token of the latest leader in the partition table. */
  #token: number | undefined;
  /** Leader epochs up to that leader, and up to the latest one that served this gateway. */
  #epochCount = 0;
  #servedEpochCount = 0;
  /** This member's session when an owner last served it. */
  #servedSession = 0;
  #attempt = 0;
  #detachedMs = 0;
  #retryMs = FIRST_RETRY_MS;
  #cancelRetry: (() => void) | undefined;
  #timeoutReason: Failure = "noOwner";

  constructor(context: RouteContext, gateway: RouteHost, partition: number) {
    this.#context = context;
    this.#gateway = gateway;
    this.partition = partition;
    this.waiting = new RequestQueue(context.clock);
  }

  get registry(): SocketRegistry {
    return this.#gateway;
  }

  isServedBy(owner: OwnerConnection): boolean {
    return this.owner === owner && this.#isServed;
  }

  submit(pending: PendingRequest): void {
    pending.order = ++this.#submitted;
    if (this.#gateway.isClosed) return pending.fail("notRunning");
    if (this.#phase === "open" && !this.owner!.link.isStalled) {
      this.#flush();
      this.owner!.send(pending);
    } else if (this.#phase === "leaving" && pending.chainStartMs !== undefined) {
      this.owner!.send(pending);
    } else if (this.waiting.add(pending)) this.update();
    else this.failed(pending, "overloaded");
  }

  requeue(pending: PendingRequest): void {
    this.waiting.requeue(pending);
  }

  cancel(pending: PendingRequest): void {
    this.waiting.delete(pending);
    this.owner?.abort(pending.id);
  }

  forward(message: Message): void {
    if (this.#phase === "open") this.owner!.link.send(message);
  }

  failed(pending: PendingRequest, reason: Failure, mayHaveRun = false): void {
    pending.mayHaveRun ||= mayHaveRun;
    if (reason === "ownerLost" && pending.isIdempotent) return this.waiting.requeue(pending);
    this.#gateway.failures.add(reason);
    pending.fail(reason);
  }

  /**
   * Attaches to the current leader. `isUrgent` skips the backoff, as when a new owner has announced
   * itself.
   */
  update(isUrgent = false): void {
    const leader = this.#context.state.partitions[this.partition]?.leader;
    const hasNewLeader = leader?.epoch !== this.#token;
    if (hasNewLeader) {
      this.#epochCount = this.#context.leaderships.countOf(this.partition);
      if (this.#mayHaveMissedEpoch) this.#loseSockets();
      this.#detach(false);
      this.#token = leader?.epoch;
      this.#retryMs = FIRST_RETRY_MS;
    }
    if (hasNewLeader || isUrgent) this.#stopRetry();
    if (leader === undefined || this.#phase !== "detached" || this.#cancelRetry) return;
    if (this.waiting.size + this.sockets.size === 0 || this.#gateway.isClosed) return;
    this.#phase = "attaching";
    const { link } = this.owner = this.#gateway.ownerOf(leader);
    for (const { id, target: { kind, key }, resends, data } of this.sockets) {
      link.send({ type: "socket", socket: id, kind, key, resends, data });
    }
    const { partition } = this;
    const attempt = ++this.#attempt;
    const backlog = `${this.waiting.backlog || ""}`;
    link.send({ type: "attach", partition, attempt, token: leader.epoch, backlog });
  }

  receive(
    message: Message<"notMine" | "ready" | "leaving" | "released">,
    from: OwnerConnection,
  ): void {
    const { partition, attempt } = message;
    if (message.type === "released") from.link.send({ type: "confirm", partition, attempt });
    if (from !== this.owner || attempt !== this.#attempt) return;
    this.#timeoutReason = "noOwner";
    if (message.type !== "notMine") {
      this.#servedEpochCount = this.#epochCount;
      this.#servedSession = this.#context.local.session;
    }
    if (message.type === "notMine" || message.type === "released") {
      this.#detach(message.type === "notMine" || message.isClean);
      return this.#retry();
    }
    this.#retryMs = FIRST_RETRY_MS;
    if (message.type === "leaving") {
      this.#phase = "leaving";
      return this.#flush(({ chainStartMs }) => chainStartMs !== undefined);
    }
    this.#phase = "open";
    for (const socket of this.sockets) socket.resend(from.link);
    this.#flush();
  }

  /** The link to the owner has ended. `hasNoObjects`: its member has declared none. */
  disconnected(hasNoObjects: boolean): void {
    this.#timeoutReason = hasNoObjects ? "unknownKind" : "noOwner";
    if (!hasNoObjects) this.#loseSockets(); // `ready` and later messages may have been lost
    this.#detach(false);
    this.#retry();
    const { state, monitor } = this.#context;
    const leader = state.partitions[this.partition]?.leader;
    if (!hasNoObjects || leader === undefined || leader.epoch !== this.#token) return;
    if (!monitor.hasStarted(leader.member)) return;
    for (const pending of this.waiting.take()) this.failed(pending, "unknownKind");
  }

  /**
   * `isIsolated`: this member has lacked a quorum for a while, so its partition table may be stale.
   */
  tick(nowMs: number, isIsolated: boolean): void {
    if (this.#unservedMs >= maxWaitMs(this.#context.local)) this.#loseSockets();
    if (this.waiting.size === 0) return;
    if (this.#phase === "open" && !this.owner!.link.isStalled) return this.#flush();
    const limitMs = isIsolated ? TICK_MS : maxWaitMs(this.#context.local);
    for (const pending of this.waiting.take(({ queuedAtMs }) => nowMs - queuedAtMs! >= limitMs)) {
      this.failed(pending, isIsolated ? "noMajority" : this.#timeoutReason);
    }
  }

  close(): void {
    this.#detach(false);
    this.#stopRetry();
    for (const pending of this.waiting.take()) pending.fail("notRunning");
  }

  get #isServed(): boolean {
    return this.#phase === "open" || this.#phase === "leaving";
  }

  get #unservedMs(): number {
    return this.#isServed ? 0 : this.#context.clock.now() - this.#detachedMs;
  }

  /**
   * An owner serves without the sockets of a gateway that is late or down, and a member that is
   * down misses table updates.
   */
  get #mayHaveMissedEpoch(): boolean {
    const { holdsLease, session } = this.#context.local;
    if (!holdsLease || session !== this.#servedSession) return true;
    const wasSkipped = this.#epochCount > this.#servedEpochCount + 1;
    return wasSkipped &&
      (this.#unservedMs >= GATEWAY_TIMEOUT_MS / 2 || this.#gateway.hasJustResumed);
  }

  #flush(predicate?: (pending: PendingRequest) => boolean): void {
    if (this.waiting.size === 0) return;
    for (const pending of this.waiting.take(predicate)) this.owner!.send(pending);
  }

  /** `isClean`: the owner has responded to every request that it started. */
  #detach(isClean: boolean): void {
    const { owner } = this;
    const wasServed = this.#isServed;
    this.owner = undefined;
    this.#phase = "detached";
    if (!wasServed) return;
    this.#detachedMs = this.#context.clock.now();
    if (!isClean) this.#loseSockets();
    for (const pending of owner!.pending.values()) {
      if (pending.target.partition !== this.partition) continue;
      owner!.abort(pending.id);
      if (isClean) this.waiting.requeue(pending);
      else this.failed(pending, "ownerLost", true);
    }
  }

  #loseSockets(): void {
    for (const socket of this.sockets) if (!socket.resends) this.#gateway.lose(socket);
  }

  #retry(): void {
    this.#cancelRetry = this.#context.clock.setTimer(this.#retryMs, () => this.update(true));
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
  }

  #stopRetry(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
  }
}
