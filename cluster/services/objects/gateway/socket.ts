import type { ClientSocket, SocketListener } from "../../../../transport/websocket/env.ts";
import type { Clock } from "../../../../kit/clock.ts";
import { MAX_MESSAGE_BYTES, MIB, REQUEST_TIMEOUT_MS } from "../limits.ts";
import type { Link } from "../wire/link.ts";
import type { Message } from "../wire/messages.ts";
import type { ClosingSockets } from "./closing.ts";
import type { Target } from "./pending.ts";

/** Limits client messages that the object has not finished: the largest message, plus a margin. */
const MAX_UNACKNOWLEDGED_BYTES = MAX_MESSAGE_BYTES + MIB;
/** Empty messages take memory, too. */
const MAX_UNACKNOWLEDGED_MESSAGES = 65_536;
/** How much a client may leave unread. */
const MAX_UNREAD_BYTES = MIB;
/**
 * A client over that limit has this long to make progress: an object may send its whole state at
 * once.
 */
const CATCH_UP_MS = 500;
/** A client with more unread data is closed immediately. */
const MAX_BURST_BYTES = 16 * MIB;

type ClientMessage = Message<"message" | "closed">;

function bytesOf(message: ClientMessage): number {
  return message.type === "message" ? message.data.length : 0;
}

/** All sockets of a gateway. */
export interface SocketRegistry {
  readonly clock: Clock;
  readonly sockets: Map<number, GatewaySocket>;
  /** The sockets that have a deadline. */
  readonly ticking: Set<GatewaySocket>;
  readonly closing: ClosingSockets;
  /** Logs that the server has not passed on a socket which its object accepted. */
  reportUnopened(target: Target): void;
}

/** What a socket needs of the route to its partition. */
export interface SocketRoute {
  readonly registry: SocketRegistry;
  /** The accepted sockets, which are announced to each new owner. */
  readonly sockets: Set<GatewaySocket>;
  /** Sends a client's message, if an owner is serving. */
  forward(message: Message): void;
}

/**
 * A client's WebSocket at its gateway. It outlives owners: unacknowledged messages are resent to
 * the next one.
 */
export class GatewaySocket implements SocketListener {
  readonly target: Target;
  readonly id: number;
  readonly resends: boolean;
  /** `socket.data`, encoded. */
  data: string = "";
  readonly #route: SocketRoute;
  readonly #registry: SocketRegistry;
  #client: ClientSocket | undefined;
  /** What the object sent before the client was upgraded. */
  #beforeUpgrade: (string | Uint8Array)[] = [];
  #closeStatus: readonly [code: number, reason: string] | undefined;
  /** Whether forwarding has stopped. */
  #isClosed = false;
  readonly #unacknowledged = new Map<number, ClientMessage>();
  #unacknowledgedBytes = 0;
  #sequence = 0;
  #sentBytes = 0;
  /** While the client lags: how much it had read at the last check. */
  #consumedBytes: number | undefined;
  #dueMs = Infinity;

  constructor(route: SocketRoute, target: Target, id: number, resends: boolean) {
    this.target = target;
    this.id = id;
    this.resends = resends;
    this.#route = route;
    this.#registry = route.registry;
    this.#registry.sockets.set(id, this);
  }

  /** What the client has yet to read. */
  get unreadBytes(): number {
    return this.#client?.bufferedBytes() ?? (this.#isClosed ? 0 : this.#sentBytes);
  }

  /** The object has accepted the socket; the upgrade follows. */
  admit(): void {
    if (this.#isClosed && this.#unacknowledged.size === 0) return;
    this.#route.sockets.add(this);
    this.#scheduleCheck(REQUEST_TIMEOUT_MS);
  }

  opened(client: ClientSocket): void {
    for (const data of this.#beforeUpgrade.splice(0)) client.send(data);
    if (this.#closeStatus !== undefined) return client.close(...this.#closeStatus);
    this.#client = client;
    // A client that reads none of its history by the check would hold up the sockets behind it.
    const unreadBytes = client.bufferedBytes();
    if (unreadBytes > MAX_UNREAD_BYTES) this.#consumedBytes = this.#sentBytes - unreadBytes;
  }

  message(data: string | Uint8Array): void {
    if (this.#isClosed) return;
    if (data.length > MAX_MESSAGE_BYTES) return this.close(1009, "");
    const isFull = this.#unacknowledgedBytes + data.length > MAX_UNACKNOWLEDGED_BYTES ||
      this.#unacknowledged.size >= MAX_UNACKNOWLEDGED_MESSAGES;
    if (isFull) return this.close(1013, "sends too fast");
    this.#forward({ type: "message", socket: this.id, sequence: ++this.#sequence, data });
  }

  closed(code: number, reason: string): void {
    this.#registry.closing.confirm(this);
    this.#client = undefined;
    this.#forwardClose(code, reason);
  }

  deliver(data: string | Uint8Array): void {
    if (this.#isClosed) return;
    const client = this.#client;
    const waitingBytes = this.unreadBytes;
    if (waitingBytes > MAX_BURST_BYTES) return this.close(1013, "reads too slowly");
    if (client && waitingBytes > MAX_UNREAD_BYTES && this.#consumedBytes === undefined) {
      this.#consumedBytes = this.#sentBytes - waitingBytes;
      this.#scheduleCheck(CATCH_UP_MS);
    }
    this.#sentBytes += data.length;
    if (client === undefined) this.#beforeUpgrade.push(data);
    else client.send(data);
  }

  acknowledge(sequence: number): void {
    const message = this.#unacknowledged.get(sequence);
    if (message === undefined) return;
    this.#unacknowledged.delete(sequence);
    this.#unacknowledgedBytes -= bytesOf(message);
    if (message.type === "closed") this.detach();
  }

  /** Sends the unacknowledged messages to a new owner. */
  resend(link: Link): void {
    for (const message of this.#unacknowledged.values()) link.send(message);
  }

  /** Closes the client's connection, and tells the object. */
  close(code: number, reason: string): void {
    const client = this.#client;
    this.#closeStatus ??= [code, reason];
    this.#client = undefined;
    this.#forwardClose(code, reason);
    if (client !== undefined) this.#registry.closing.add(this);
    client?.close(code, reason);
  }

  /** Stops forwarding in both directions, and unregisters the socket. */
  detach(): void {
    this.#isClosed = true;
    this.#unacknowledged.clear();
    this.#route.sockets.delete(this);
    this.#registry.sockets.delete(this.id);
    this.#registry.ticking.delete(this);
  }

  tick(nowMs: number): void {
    if (nowMs < this.#dueMs) return;
    this.#registry.ticking.delete(this);
    if (this.#client === undefined) {
      if (!this.#isClosed) this.#registry.reportUnopened(this.target);
      return this.close(1011, "was not upgraded");
    }
    const waitingBytes = this.#client.bufferedBytes();
    const isStuck = this.#sentBytes - waitingBytes <= (this.#consumedBytes ?? -Infinity);
    this.#consumedBytes = undefined;
    if (isStuck && waitingBytes > MAX_UNREAD_BYTES) this.close(1013, "reads too slowly");
  }

  #scheduleCheck(afterMs: number): void {
    this.#dueMs = this.#registry.clock.now() + afterMs;
    this.#registry.ticking.add(this);
  }

  #forwardClose(code: number, reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#forward({ type: "closed", socket: this.id, sequence: ++this.#sequence, code, reason });
  }

  #forward(message: ClientMessage): void {
    this.#unacknowledged.set(message.sequence, message);
    this.#unacknowledgedBytes += bytesOf(message);
    this.#route.forward(message);
  }
}
