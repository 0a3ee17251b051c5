import { assert } from "../../../../kit/pure/assert.ts";
import type { RequestOrder } from "../../../../kit/pure/request_order.ts";
import { type Effect, type Saved, savedWithPrefix } from "./grant.ts";

/** No member passes on a client's request after this long. */
export const RETENTION_MS = 300_000;
/** In one partition. Beyond it, the client that has been idle longest is forgotten. */
export const MAX_CLIENTS = 10_000;
const PREFIX = "lock-client ";
/** Idle clients are deleted in batches, at most this often. */
const SWEEP_INTERVAL_MS = 10_000;

/**
 * The highest sequence number with which each client has taken or released a ticket in one partition.
 * It is saved with that ticket's change, so every later leader knows which requests are late. Each
 * leader starts the retention again.
 */
export class ClientSequences {
  /** Least recently active first. */
  readonly #clients = new Map<string, { readonly sequence: number; readonly untilMs: number }>();

  constructor(saved: Saved, now: number) {
    for (const [client, sequence] of savedWithPrefix<number>(saved, PREFIX)) {
      this.#clients.set(client, { sequence, untilMs: now + RETENTION_MS });
    }
  }

  /** When {@link expire} next has work. */
  get deadline(): number {
    return (this.#clients.values().next().value?.untilMs ?? Infinity) + SWEEP_INTERVAL_MS;
  }

  /** Whether this request or a later one has been executed. */
  isLate([client, sequence]: RequestOrder): boolean {
    return sequence <= (this.#clients.get(client)?.sequence ?? -1);
  }

  /** Makes this request and all earlier ones of its client late. */
  record(order: RequestOrder, now: number): readonly Effect[] {
    if (this.isLate(order)) return [];
    const [client, sequence] = order;
    this.#clients.delete(client);
    this.#clients.set(client, { sequence, untilMs: now + RETENTION_MS });
    const effects: Effect[] = [{ type: "save", key: PREFIX + client, value: sequence }];
    if (this.#clients.size > MAX_CLIENTS) {
      effects.push(this.#forget(this.#clients.keys().next().value!));
    }
    assert(this.isLate(order), "a recorded request is not executed again");
    return effects;
  }

  expire(now: number): readonly Effect[] {
    const effects: Effect[] = [];
    if (now < this.deadline) return effects;
    for (const [client, { untilMs }] of this.#clients) {
      if (untilMs > now) break;
      effects.push(this.#forget(client));
    }
    return effects;
  }

  #forget(client: string): Effect {
    this.#clients.delete(client);
    return { type: "save", key: PREFIX + client, value: undefined };
  }
}
