import { isNotServed } from "../../../../transport/protocols/negotiation.ts";
import type { Failure } from "../failures.ts";
import { Bodies } from "../wire/bodies.ts";
import type { Link, Receiver } from "../wire/link.ts";
import type { Message } from "../wire/messages.ts";
import type { PendingRequest } from "./pending.ts";
import type { GatewaySocket, SocketRegistry } from "./socket.ts";

/** What a connection reports to the route of one partition. */
export interface RouteListener {
  readonly owner: OwnerConnection | undefined;
  isServedBy(owner: OwnerConnection): boolean;
  receive(
    message: Message<"notMine" | "ready" | "leaving" | "released">,
    from: OwnerConnection,
  ): void;
  requeue(pending: PendingRequest): void;
  failed(pending: PendingRequest, reason: Failure, mayHaveRun: boolean): void;
  disconnected(hasNoObjects: boolean): void;
}

/** What a connection needs of its gateway. */
export interface ConnectionHost extends Pick<SocketRegistry, "clock" | "sockets"> {
  readonly routes: ReadonlyMap<number, RouteListener>;
  nextId(): number;
  lose(socket: GatewaySocket): void;
}

/** A gateway's link to one owner, and the requests in flight on it. */
export class OwnerConnection implements Receiver {
  readonly link: Link;
  readonly bodies: Bodies;
  /** Requests that await a response, by id. */
  readonly pending: Map<number, PendingRequest> = new Map();
  readonly #gateway: ConnectionHost;

  constructor(gateway: ConnectionHost, link: Link) {
    this.#gateway = gateway;
    this.link = link;
    this.bodies = new Bodies(link);
    link.receiver = this;
  }

  send(pending: PendingRequest): void {
    const { chainStartMs } = pending;
    this.pending.set(pending.id = this.#gateway.nextId(), pending);
    if (chainStartMs === undefined) pending.send(this, 0);
    else pending.send(this, Math.max(1, Math.ceil(this.#gateway.clock.now() - chainStartMs)));
  }

  /** Cancels a request in flight. */
  abort(id: number): void {
    this.pending.delete(id);
    this.link.send({ type: "abort", id });
    this.bodies.abort(id);
  }

  receive(message: Message): void {
    switch (message.type) {
      case "result":
      case "head":
        return this.#take(message.id)?.complete(message, this);
      case "threw":
        return this.#take(message.id)?.threw(message);
      case "again": {
        const pending = this.#take(message.id);
        return pending && this.#routeOf(pending).requeue(pending);
      }
      case "failed": {
        const pending = this.#take(message.id);
        return pending &&
          this.#routeOf(pending).failed(pending, message.reason as Failure, message.mayHaveRun);
      }
      case "deliver":
        for (const id of message.sockets) this.#socket(id)?.deliver(message.data);
        return;
      case "confirmOutput":
        return this.link.send({ type: "outputConfirmed" });
      case "ack":
        return this.#socket(message.socket)?.acknowledge(message.sequence);
      case "close":
        return this.#socket(message.socket)?.close(message.code, message.reason);
      case "lose": {
        const socket = this.#gateway.sockets.get(message.socket); // may come before `ready`
        if (socket && this.#routeOf(socket).owner === this) this.#gateway.lose(socket);
        return;
      }
      case "keep": {
        const socket = this.#socket(message.socket);
        if (socket === undefined) return;
        socket.data = message.data;
        return;
      }
      case "notMine":
      case "ready":
      case "leaving":
      case "released":
        return this.#gateway.routes.get(message.partition)?.receive(message, this);
      case "credit":
        this.pending.get(message.id)?.onCredit?.();
        return this.bodies.receive(message);
      default:
        return this.bodies.receive(message);
    }
  }

  ended(cause: unknown): void {
    this.bodies.close();
    for (const route of this.#gateway.routes.values()) {
      if (route.owner === this) route.disconnected(isNotServed(cause));
    }
  }

  #routeOf({ target }: PendingRequest | GatewaySocket): RouteListener {
    return this.#gateway.routes.get(target.partition)!;
  }

  #take(id: number): PendingRequest | undefined {
    const pending = this.pending.get(id);
    this.pending.delete(id);
    return pending;
  }

  /** Only the current owner may address a socket. */
  #socket(id: number): GatewaySocket | undefined {
    const socket = this.#gateway.sockets.get(id);
    return socket && this.#routeOf(socket).isServedBy(this) ? socket : undefined;
  }
}
