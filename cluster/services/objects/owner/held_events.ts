import { MAX_HOP_MS } from "../chain.ts";
import { MAX_HELD_BYTES, MAX_HELD_REQUESTS } from "../limits.ts";
import type { ObjectEvent } from "./event.ts";
import type { OwnerServices } from "./services.ts";

/** The memory of a request apart from its arguments or body. */
const REQUEST_OVERHEAD_BYTES = 1_024;

function bytesOf({ bytes }: ObjectEvent): number {
  return bytes === undefined ? 0 : bytes + REQUEST_OVERHEAD_BYTES;
}

/**
 * The events of one object that wait for the end of a hold, in order. Only requests from gateways are
 * limited here: gateways limit the messages of sockets, and each alarm fires once at a time.
 */
export class HeldEvents {
  readonly #services: Pick<OwnerServices, "heldBytes">;
  #events: ObjectEvent[] = [];
  #requests = 0;
  #minChainStartMs = Infinity;

  constructor(services: Pick<OwnerServices, "heldBytes">) {
    this.#services = services;
  }

  /** Returns `false` if a limit is reached. */
  add(event: ObjectEvent): boolean {
    const bytes = bytesOf(event);
    const isFull = this.#requests >= MAX_HELD_REQUESTS ||
      this.#services.heldBytes + bytes > MAX_HELD_BYTES;
    if (bytes > 0 && isFull) return false;
    this.#push(event, bytes);
    return true;
  }

  takeAll(): readonly ObjectEvent[] {
    const events = this.#events;
    for (const event of events) this.#services.heldBytes -= bytesOf(event);
    this.#events = [];
    this.#requests = 0;
    this.#minChainStartMs = Infinity;
    return events;
  }

  /**
   * Removes the events that may belong to a chain which passes the hold. Its start is estimated again
   * for each call, and a handler's calls must stay in order.
   */
  takeChain(chainStartMs: number): readonly ObjectEvent[] {
    const latestMs = chainStartMs + MAX_HOP_MS;
    if (this.#minChainStartMs > latestMs) return [];
    const taken: ObjectEvent[] = [];
    for (const event of this.takeAll()) {
      if ((event.chainStartMs ?? Infinity) > latestMs) this.#push(event, bytesOf(event));
      else taken.push(event);
    }
    return taken;
  }

  #push(event: ObjectEvent, bytes: number): void {
    this.#events.push(event);
    if (bytes > 0) this.#requests++;
    this.#services.heldBytes += bytes;
    this.#minChainStartMs = Math.min(this.#minChainStartMs, event.chainStartMs ?? Infinity);
  }
}
