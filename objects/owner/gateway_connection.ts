import { Bodies } from "../wire/bodies.ts";
import type { Link, Receiver } from "../wire/link.ts";
import type { Message } from "../wire/messages.ts";
import type { Owner } from "./owner.ts";
import { eventOf } from "./requests.ts";
import type { OwnedSocket } from "./socket.ts";

/** For so long a gate whose link broke may bring back the sockets that are to stay. */
const RETURN_MS = 3_000;

/** A gate, as an owner has it: one link, and what is under way on it. */
export class GateEnd implements Receiver {
  readonly owner: Owner;
  readonly link: Link;
  readonly bodies: Bodies;
  readonly sockets: Map<number, OwnedSocket> = new Map();
  /** Of each `fetch` under way: what to do when its client hangs up. */
  readonly hangUps: Map<number, () => void> = new Map();
  /** Who it is, once it has said so. */
  hello: Message<"hello"> | undefined;
  #told: Message<"socket">[] = [];
  #endedMs = Infinity;

  constructor(owner: Owner, link: Link) {
    this.owner = owner;
    this.link = link;
    this.bodies = new Bodies(link);
    link.receiver = this;
  }

  receive(message: Message): void {
    const { reigns } = this.owner;
    switch (message.type) {
      case "call":
      case "fetch":
      case "open": {
        const event = eventOf(this, message);
        const reign = reigns.get(message.partition);
        if (!reign?.admits(this, event)) return event.refuse("moving");
        return reign.slot(message).dispatch(event);
      }
      case "message":
      case "closed":
        return this.sockets.get(message.socket)?.receive(message);
      case "abort":
        return this.hangUps.get(message.id)?.();
      case "hello":
        this.hello = message;
        for (const former of this.#formers()) former.link.end();
        return;
      case "socket":
        return void this.#told.push(message);
      case "attach": {
        const { partition, attempt, token } = message;
        const reign = reigns.get(partition);
        const sockets = this.#told.splice(0);
        if (reign?.token === token && reign.holds()) reign.gates.attach(this, attempt, sockets);
        else this.link.send({ type: "notMine", partition, attempt });
        return;
      }
      case "confirm":
        return reigns.get(message.partition)?.gates.detach(this, message.attempt);
      default:
        return this.bodies.receive(message);
    }
  }

  /** Takes over a socket that the same gate had on an earlier link. Returns whether there was one. */
  adopt(id: number): boolean {
    const socket = this.#formers().find(({ sockets }) => sockets.has(id))?.sockets.get(id);
    if (socket === undefined) return false;
    socket.gate.sockets.delete(id);
    socket.gate = this;
    this.sockets.set(id, socket);
    if (!socket.isOpen) socket.lose();
    return true;
  }

  ended(cause: unknown): void {
    if (cause instanceof RangeError) {
      const from = this.hello?.member;
      this.owner.warn("a gate is not understood: do all members run one release?", { from, cause });
    }
    this.#endedMs = this.owner.clock.now();
    for (const hangUp of [...this.hangUps.values()]) hangUp();
    for (const reign of this.owner.reigns.values()) reign.gates.detach(this);
    for (const socket of [...this.sockets.values()]) if (!socket.resends) socket.lose(1006);
  }

  /** `isDown`: whether its member has lost its session. */
  tick(nowMs: number, isDown: boolean): void {
    if (!this.link.isOver) {
      this.link.tick(isDown || this.sockets.size + this.hangUps.size > 0);
      if (isDown && this.link.isStalled) this.link.end();
    } else if (isDown || nowMs - this.#endedMs >= RETURN_MS) {
      for (const socket of [...this.sockets.values()]) socket.lose(1006);
      this.owner.gates.delete(this);
    }
  }

  #formers(): readonly GateEnd[] {
    const { gates } = this.owner;
    return [...gates].filter((gate) =>
      gate !== this && gate.hello?.process === this.hello?.process
    );
  }
}
