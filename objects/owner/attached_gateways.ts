import type { Message } from "../wire/messages.ts";
import type { GateEnd } from "./gateway_connection.ts";
import type { OwnedPartition } from "./owned_partition.ts";
import { OwnedSocket } from "./socket.ts";

/** The gates that are attached to one reign, and what they are told of it. */
export class ReignGates {
  readonly #reign: OwnedPartition;
  readonly #attempts = new Map<GateEnd, number>();

  constructor(reign: OwnedPartition) {
    this.#reign = reign;
  }

  get size(): number {
    return this.#attempts.size;
  }

  has(gate: GateEnd): boolean {
    return this.#attempts.has(gate);
  }

  hasMember(name: string): boolean {
    return this.#attempts.keys().some(({ hello }) => hello?.member === name);
  }

  attach(gate: GateEnd, attempt: number, sockets: readonly Message<"socket">[]): void {
    const reign = this.#reign;
    const { partition, phase } = reign;
    this.#attempts.set(gate, attempt);
    if (phase !== "beginning") {
      gate.link.send({ type: phase === "serving" ? "ready" : "leaving", partition, attempt });
    }
    for (const told of sockets) {
      if (gate.adopt(told.socket)) continue;
      const slot = reign.slot(told);
      // A gate that comes late: the object may have sent to all its sockets without this one.
      const hasMissed = slot.life !== undefined ||
        reign.owner.endedUnder.get(partition) === reign.token;
      const socket = new OwnedSocket(slot, gate, told);
      if (hasMissed && !told.resends) socket.lose();
    }
    reign.look();
  }

  detach(gate: GateEnd, attempt: number | undefined = this.#attempts.get(gate)): void {
    if (this.#attempts.get(gate) === attempt) this.#attempts.delete(gate);
    this.#reign.look();
  }

  tell(type: "ready" | "leaving" | "released", isClean = false): void {
    const { partition } = this.#reign;
    for (const [{ link }, attempt] of this.#attempts) {
      link.send({ type, partition, attempt, isClean } as Message);
    }
  }
}
