import { Bodies } from "../wire/bodies.ts";
import type { Link, Receiver } from "../wire/link.ts";
import type { Message } from "../wire/messages.ts";
import { eventOf, type RequestOrigin } from "./requests.ts";
import type { OwnedSocket } from "./socket.ts";
import type { AttachedGateway } from "./attached_gateways.ts";
import type { OwnedPartition } from "./owned_partition.ts";
import type { OwnerServices } from "./services.ts";
import { Receipts } from "./unsent.ts";

/** How long sockets with `resend` are kept for a gateway whose link broke. */
const RECONNECT_TIMEOUT_MS = 3_000;

/** What a connection needs of the owner that accepted it. */
export interface ConnectionOwner {
  readonly services: OwnerServices;
  readonly ownedPartitions: ReadonlyMap<number, OwnedPartition>;
  readonly gateways: Set<GatewayConnection>;
}

/** An owner's link to one gateway, and the requests and sockets on it. */
export class GatewayConnection implements AttachedGateway, Receiver, RequestOrigin {
  readonly #owner: ConnectionOwner;
  readonly services: OwnerServices;
  readonly link: Link;
  readonly bodies: Bodies;
  readonly receipts: Receipts;
  readonly sockets: Map<number, OwnedSocket> = new Map();
  readonly activeFetches: Map<number, () => void> = new Map();
  hello: Message<"hello"> | undefined;
  #announced: Message<"socket">[] = [];
  #endedMs = Infinity;

  constructor(owner: ConnectionOwner, link: Link) {
    this.#owner = owner;
    this.services = owner.services;
    this.link = link;
    this.bodies = new Bodies(link);
    this.receipts = new Receipts(link);
    link.receiver = this;
  }

  receive(message: Message): void {
    const { ownedPartitions } = this.#owner;
    switch (message.type) {
      case "call":
      case "fetch":
      case "open": {
        const owned = ownedPartitions.get(message.partition);
        const event = eventOf(this, message, () => owned!.slot(message));
        if (!owned?.admits(this, event)) return event.refuse("moving");
        return owned.slot(message).dispatch(event, owned.gateways.takeFromBacklog(this));
      }
      case "message":
      case "closed":
        return this.sockets.get(message.socket)?.receive(message);
      case "outputConfirmed":
        return this.receipts.confirmed();
      case "abort":
        return this.activeFetches.get(message.id)?.();
      case "hello":
        this.hello = message;
        // The hello of an abandoned link can arrive after that of its successor.
        if (this.#predecessors().some(({ hello }) => Number(hello!.link) > Number(message.link))) {
          return this.link.end();
        }
        for (const former of this.#predecessors()) former.link.end();
        return;
      case "socket":
        return void this.#announced.push(message);
      case "attach": {
        const { partition, attempt, token } = message;
        const owned = ownedPartitions.get(partition);
        const sockets = this.#announced.splice(0);
        if (owned?.token === token && owned.checkLease()) {
          owned.gateways.attach(this, message, sockets);
        } else this.link.send({ type: "notMine", partition, attempt });
        return;
      }
      case "confirm":
        return ownedPartitions.get(message.partition)?.gateways.detach(this, message.attempt);
      default:
        return this.bodies.receive(message);
    }
  }

  adopt(id: number): boolean {
    const socket = this.#predecessors().find(({ sockets }) => sockets.has(id))?.sockets.get(id);
    if (socket === undefined) return false;
    socket.gateway.sockets.delete(id);
    socket.gateway = this;
    socket.lastFrame = 0;
    this.sockets.set(id, socket);
    if (!socket.isOpen) socket.lose();
    return true;
  }

  ended(cause: unknown): void {
    if (cause instanceof RangeError) {
      const from = this.hello?.member;
      this.services.warn(
        "cannot decode a gateway's message: check that the members' versions are compatible",
        {
          from,
          cause,
        },
      );
    }
    this.#endedMs = this.services.clock.now();
    for (const abort of [...this.activeFetches.values()]) abort();
    for (const owned of this.#owner.ownedPartitions.values()) owned.gateways.detach(this);
    for (const socket of [...this.sockets.values()]) if (!socket.resends) socket.lose(1006);
    this.receipts.close();
  }

  /** `isDown`: whether its member has lost its session. */
  tick(nowMs: number, isDown: boolean): void {
    if (!this.link.isOver) {
      this.receipts.ask();
      this.link.tick(isDown || this.sockets.size + this.activeFetches.size > 0);
      if (isDown && this.link.isStalled) this.link.end();
    } else if (isDown || nowMs - this.#endedMs >= RECONNECT_TIMEOUT_MS) {
      for (const socket of [...this.sockets.values()]) socket.lose(1006);
      this.#owner.gateways.delete(this);
    }
  }

  #predecessors(): readonly GatewayConnection[] {
    const { gateways } = this.#owner;
    return [...gateways].filter((gateway) =>
      gateway !== this && gateway.hello?.process === this.hello?.process
    );
  }
}
