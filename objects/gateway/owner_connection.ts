import { NotServedError } from "../../transport/protocols/protocols.ts";
import type { Failure } from "../failures.ts";
import { Bodies } from "../wire/bodies.ts";
import type { Link, Receiver } from "../wire/link.ts";
import type { Message } from "../wire/messages.ts";
import type { Gate } from "./gateway.ts";
import type { Pending } from "./pending.ts";
import type { GateSocket } from "./socket.ts";

/** An owner, as a gate has it: one link, and what is under way on it. */
export class OwnerEnd implements Receiver {
  readonly link: Link;
  readonly bodies: Bodies;
  /** What was sent and is not answered. */
  readonly pending: Map<number, Pending> = new Map();
  readonly #gate: Gate;

  constructor(gate: Gate, link: Link) {
    this.#gate = gate;
    this.link = link;
    this.bodies = new Bodies(link);
    link.receiver = this;
  }

  send(pending: Pending): void {
    const { beganMs } = pending;
    this.pending.set(pending.id = this.#gate.nextId(), pending);
    if (beganMs === undefined) pending.send(this, 0);
    else pending.send(this, Math.max(1, Math.ceil(this.#gate.context.clock.now() - beganMs)));
  }

  /** Wants no answer to a request any more. */
  abort(id: number): void {
    this.pending.delete(id);
    this.link.send({ type: "abort", id });
    this.bodies.breakOff(id);
  }

  receive(message: Message): void {
    switch (message.type) {
      case "result":
      case "head":
        return this.#take(message.id)?.answer(message, this);
      case "threw":
        return this.#take(message.id)?.threw(message);
      case "again": {
        const pending = this.#take(message.id);
        return pending?.target.route.waiting.putBack(pending);
      }
      case "failed": {
        const pending = this.#take(message.id);
        return pending?.target.route.failed(pending, message.reason as Failure, message.mayHaveRun);
      }
      case "deliver":
        for (const id of message.sockets) this.#socket(id)?.deliver(message.data);
        return;
      case "ack":
        return this.#socket(message.socket)?.acknowledge(message.sequence);
      case "close":
        return this.#socket(message.socket)?.close(message.code, message.reason);
      case "lose": {
        const socket = this.#gate.sockets.get(message.socket); // may come before `ready`
        if (socket?.target.route.owner === this) this.#gate.lose(socket);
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
        return this.#gate.routes.get(message.partition)?.receive(message, this);
      default:
        return this.bodies.receive(message);
    }
  }

  ended(cause: unknown): void {
    this.bodies.close();
    for (const route of this.#gate.routes.values()) {
      if (route.owner === this) route.broken(cause instanceof NotServedError);
    }
  }

  #take(id: number): Pending | undefined {
    const pending = this.pending.get(id);
    this.pending.delete(id);
    return pending;
  }

  /** A former owner has nothing to say to a client. */
  #socket(id: number): GateSocket | undefined {
    const socket = this.#gate.sockets.get(id);
    return socket?.target.route.isServedBy(this) ? socket : undefined;
  }
}
