import type { Message } from "../wire/messages.ts";
import { OwnedSocket, type SocketGateway, type SocketSlot } from "./socket.ts";
import type { PartitionScope } from "./scope.ts";
import type { ObjectId } from "./slot_id.ts";
import type { Sleeper } from "./wakeups.ts";

/** What a partition needs of the connection to a gateway. */
export interface AttachedGateway extends SocketGateway {
  /** Identifies the gateway, once it has arrived. */
  readonly hello: Message<"hello"> | undefined;
  /** Takes over a socket from an earlier connection of the same gateway. Returns whether there was one. */
  adopt(id: number): boolean;
}

/** The partition to which gateways attach. */
export interface AttachmentHost extends Pick<PartitionScope, "phase"> {
  readonly partition: number;
  /** Whether any activation has ended in this leader epoch. */
  readonly hasDeactivated: boolean;
  slot(object: ObjectId): SocketSlot & Sleeper;
  /** Re-evaluates the condition that the partition is waiting for. */
  recheck(): void;
}

/** Tracks the gateways attached to one owned partition, and notifies them of its phases. */
export class AttachedGateways {
  readonly #owned: AttachmentHost;
  readonly #attempts = new Map<AttachedGateway, number>();
  /** For each gateway, how many of its next requests the previous owner has returned. */
  readonly #backlogs = new WeakMap<AttachedGateway, number>();

  constructor(owned: AttachmentHost) {
    this.#owned = owned;
  }

  get size(): number {
    return this.#attempts.size;
  }

  has(gateway: AttachedGateway): boolean {
    return this.#attempts.has(gateway);
  }

  hasMember(name: string): boolean {
    return this.#attempts.keys().some(({ hello }) => hello?.member === name);
  }

  /** Counts a gateway's request. Returns whether the previous owner has returned it. */
  takeFromBacklog(gateway: AttachedGateway): boolean {
    const backlog = this.#backlogs.get(gateway) ?? 0;
    if (backlog > 0) this.#backlogs.set(gateway, backlog - 1);
    return backlog > 0;
  }

  attach(
    gateway: AttachedGateway,
    { attempt, backlog }: Message<"attach">,
    sockets: readonly Message<"socket">[],
  ): void {
    const owned = this.#owned;
    const { partition, phase } = owned;
    this.#attempts.set(gateway, attempt);
    this.#backlogs.set(gateway, Number(backlog));
    if (phase !== "starting") {
      gateway.link.send({ type: phase === "serving" ? "ready" : "leaving", partition, attempt });
    }
    const slots = new Set<SocketSlot & Sleeper>();
    for (const announced of sockets) {
      if (gateway.adopt(announced.socket)) continue;
      const slot = owned.slot(announced);
      // If the gateway attaches late, this socket may have missed a broadcast.
      const hasMissed = slot.activation !== undefined ||
        owned.hasDeactivated;
      const socket = new OwnedSocket(slot, gateway, announced);
      if (hasMissed && !announced.resends) socket.lose();
      slots.add(slot);
    }
    for (const slot of slots) slot.services.wakeups.add(slot);
    owned.recheck();
  }

  detach(
    gateway: AttachedGateway,
    attempt: number | undefined = this.#attempts.get(gateway),
  ): void {
    if (this.#attempts.get(gateway) === attempt) this.#attempts.delete(gateway);
    this.#owned.recheck();
  }

  notify(type: "ready" | "leaving" | "released", isClean = false): void {
    const { partition } = this.#owned;
    for (const [{ link }, attempt] of this.#attempts) {
      link.send({ type, partition, attempt, isClean } as Message);
    }
  }
}
