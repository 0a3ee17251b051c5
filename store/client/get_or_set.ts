import { abortable } from "@std/async";
import type { MemberContext } from "../../coordination/member_context.ts";
import { type Operation, operation } from "../core/operation.ts";
import type { Served } from "./call.ts";
import type { StoreClient } from "./client.ts";
import type { StoreHost } from "./member.ts";

/** After this long another caller may compute the value, so that one that hangs does not block its key. */
const MAX_CLAIM_MS = 60_000;

/** A miss of `getOrSet`. */
export interface Miss {
  readonly partition: number;
  readonly key: string;
  readonly ttlMs: number;
  readonly signal: AbortSignal | undefined;
  /** Computes the encoded value; `null` stores nothing. */
  readonly compute: () => Promise<string | null>;
}

interface Flight {
  /** `undefined`: its callers must ask again. */
  readonly shared: PromiseWithResolvers<string | null | undefined>;
  /** Counts its requests. A caller that joins after the last was sent may have seen a later state. */
  requests: number;
}

/** Lets one caller in the cluster compute a missing value: one per member asks the leader for the claim. */
export class SingleFlight {
  readonly #context: MemberContext;
  readonly #client: StoreClient;
  readonly #waiting: StoreHost["waiting"];
  readonly #flights = new Map<string, Flight>();

  constructor(context: MemberContext, client: StoreClient, waiting: StoreHost["waiting"]) {
    this.#waiting = waiting;
    this.#context = context;
    this.#client = client;
  }

  async load(miss: Miss): Promise<string | null> {
    const { key, signal } = miss;
    // An aborted caller stops waiting. Its flight goes on for the others.
    const wait = <T>(promise: Promise<T>) => signal ? abortable(promise, signal) : promise;
    for (;;) {
      signal?.throwIfAborted();
      const flight = this.#flights.get(key);
      if (flight === undefined) return await wait(this.#start(miss));
      const { requests } = flight;
      const text = await wait(flight.shared.promise);
      if (text === null || (text !== undefined && flight.requests > requests)) return text;
    }
  }

  #start(miss: Miss): Promise<string | null> {
    const flight: Flight = { shared: Promise.withResolvers(), requests: 0 };
    const end = (text?: string | null | Promise<never>) => {
      if (this.#flights.get(miss.key) === flight) this.#flights.delete(miss.key);
      flight.shared.resolve(text);
    };
    this.#flights.set(miss.key, flight);
    flight.shared.promise.catch(() => {});
    const result = this.#fly(miss, flight, end);
    // A failure that the starter's own abort has caused is no failure of the others.
    result.then(end, () => end(miss.signal?.aborted ? undefined : result as Promise<never>));
    return result;
  }

  async #fly(
    { partition, key, ttlMs, compute }: Miss,
    flight: Flight,
    giveUp: () => void,
  ): Promise<string | null> {
    const { clock, local: { leaseMs } } = this.#context;
    const owner = JSON.stringify(this.#client.uniqueName());
    const send = async (next: Operation): Promise<Served> =>
      await this.#client.run(partition, next, {}, (result) => result);
    const request = (next: Operation) => (flight.requests++, this.#waiting(send(next)));
    // A claim outlasts a failover, during which it cannot be renewed.
    const claim = () => operation("claim", key, owner, 0, 4 * leaseMs);
    for (
      let result = await request(claim());
      result.type === "value";
      result = await request(claim())
    ) {
      if (result.text !== null) return result.text;
    }
    const untilMs = clock.now() + MAX_CLAIM_MS;
    const renew = () => {
      if (clock.now() >= untilMs) return giveUp();
      cancel = clock.setTimer(leaseMs / 2, renew);
      send(claim()).catch(() => (cancel(), giveUp()));
    };
    let cancel = clock.setTimer(leaseMs / 2, renew);
    let isFilled = false;
    try {
      const text = await compute().finally(() => cancel());
      while (text !== null) {
        const filled = await request(operation("fill", key, text, 0, ttlMs));
        isFilled = true;
        if (filled.type === "done" && filled.result === "true") break;
        const other = await request(operation("get", key));
        if (other.type === "value" && other.text !== null) return other.text;
      }
      return text;
    } finally {
      if (!isFilled) send(operation("unclaim", key, owner)).catch(() => {});
    }
  }
}
