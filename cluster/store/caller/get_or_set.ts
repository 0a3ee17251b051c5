import { abortable } from "@std/async";
import { ClusterError } from "../../coordination/errors.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import type { CallTimeout } from "../call_timeout.ts";
import { NEW_TOKEN } from "../core/leader/claims.ts";
import { type Operation, operation } from "../core/operation.ts";
import { deepStoredFormOf } from "../value_forms.ts";
import { decodeValue } from "../values.ts";
import { warnOnce } from "./arguments.ts";
import type { Served } from "./call.ts";
import type { StoreHost } from "./member.ts";
import type { Caller } from "../../coordination/engine.ts";
import { STORES } from "./endpoint.ts";
import { HELD_TICKS_MS } from "./timeouts.ts";

/** After this long another caller may compute the value, so that one that hangs does not block its key. */
const MAX_CLAIM_MS = 60_000;

/** A miss of `getOrSet`. */
export interface Miss {
  readonly store: string;
  readonly partition: number;
  readonly key: string;
  readonly ttlMs: number;
  readonly signal: AbortSignal | undefined;
  readonly compute: () => unknown;
  readonly encode: (value: unknown) => string;
  /** Limits each request, but not the computation. */
  readonly timeout: CallTimeout | undefined;
  /** Whether an error is an outage of a cache, during which values are computed and not stored. */
  readonly tolerates: (error: unknown) => boolean;
}

interface Loaded {
  /** Returns the value, as a copy if it could be encoded. */
  readonly value: () => unknown;
  /** The tick at which the value was last known to be valid. A later caller may have seen it invalidated. */
  readonly validAt: number;
}

/** Ends a flight whose claim has met the outage of a cache. */
const UNSERVED: Loaded = { value: () => undefined, validAt: 0 };

interface Flight {
  /** `undefined`: its callers must ask again. */
  readonly shared: Promise<Loaded | undefined>;
  /** Releases the callers that have joined. The one that started it still gets its value. */
  readonly giveUp: () => void;
  /** While it computes: gives up if its claim has been revoked. */
  verify?: (() => void) | undefined;
}

/** A response, and the tick at which its request was sent. */
type Exchange = readonly [result: Served, sentAt: number];

/** Lets one caller in the cluster compute a missing value: one per member asks the leader for the claim. */
export class SingleFlight {
  readonly #context: Caller;
  readonly #waiting: StoreHost["waiting"];
  readonly #flights = new Map<string, Flight>();
  /** A logical clock that orders calls and requests. */
  #tick = 0;

  constructor(context: Caller, waiting: StoreHost["waiting"]) {
    this.#waiting = waiting;
    this.#context = context;
  }

  async load(miss: Miss): Promise<unknown> {
    const { key, signal } = miss;
    const calledAt = ++this.#tick;
    // An aborted caller stops waiting. Its flight goes on for the others.
    for (;;) {
      signal?.throwIfAborted();
      const flight = this.#flights.get(key);
      flight?.verify?.();
      const loading = flight?.shared ?? this.#start(miss);
      const loaded = await (signal ? abortable(loading, signal) : loading);
      if (loaded === UNSERVED) return await this.bypass(miss);
      if (loaded !== undefined && loaded.validAt > calledAt) return loaded.value();
    }
  }

  /** Computes a value without the store. Callers share nothing, as no deletion could invalidate it. */
  async bypass(miss: Miss): Promise<unknown> {
    const computing = this.#compute(miss);
    return (await (miss.signal ? abortable(computing, miss.signal) : computing)).value();
  }

  #start(miss: Miss): Promise<Loaded> {
    const { promise, resolve } = Promise.withResolvers<Loaded | undefined>();
    const end = (loaded?: Loaded | Promise<Loaded>) => {
      if (this.#flights.get(miss.key) === flight) this.#flights.delete(miss.key);
      resolve(loaded);
    };
    const flight: Flight = { shared: promise, giveUp: () => end() };
    this.#flights.set(miss.key, flight);
    promise.catch(() => {});
    const result = this.#fly(miss, flight);
    // A failure that the starter's own abort has caused is no failure of the others.
    result.then(end, () => end(miss.signal?.aborted ? undefined : result));
    return result;
  }

  async #fly(miss: Miss, flight: Flight): Promise<Loaded> {
    const { local } = this.#context;
    const owner = JSON.stringify(this.#context.uniqueName());
    for (;;) {
      // A claim outlasts a failover, during which it cannot be renewed.
      const claimMs = Math.max(local.timing.recoveryMs, local.failoverMs);
      const claim = operation("claim", miss.key, owner, NEW_TOKEN, claimMs);
      const exchange = await this.#request(miss, claim).catch((error) =>
        miss.tolerates(error) ? null : this.#notStored(miss, error)
      );
      if (exchange === null) return UNSERVED;
      const [result, validAt] = exchange ?? [undefined, ++this.#tick];
      if (result === undefined) {
        flight.giveUp();
        return { value: (await this.#compute(miss)).value, validAt };
      }
      if (result.type === "done") {
        const argument = Number(result.result);
        return await this.#fill(miss, { ...claim, argument }, validAt, flight);
      }
      const loaded = loadedOf([result, validAt]);
      if (loaded !== undefined) return loaded;
    }
  }

  /** Computes under a claim, and stores the value unless the claim has been revoked. */
  async #fill(
    miss: Miss,
    claim: Operation,
    claimedAt: number,
    flight: Flight,
  ): Promise<Loaded> {
    const { key, text: owner, argument: token } = claim;
    const release = () =>
      this.#send(miss, operation("unclaim", key, owner, token)).catch(() => undefined);
    const stopRenewing = this.#renew(miss, claim, flight);
    let computed: Loaded | undefined;
    try {
      const { text, value } = await this.#compute(miss).finally(stopRenewing);
      computed = { value, validAt: claimedAt };
      const filled = text === undefined
        ? undefined
        : await this.#request(miss, operation("fill", key, text, token, miss.ttlMs))
          .catch((error) => this.#notStored(miss, error));
      if (filled === undefined) {
        const releasedAt = ++this.#tick;
        const isValid = isTrue(await this.#waiting(release()));
        return { value, validAt: isValid ? releasedAt : claimedAt };
      }
      if (isTrue(filled[0])) return { value, validAt: filled[1] };
      return loadedOf(await this.#request(miss, operation("get", key))) ?? computed;
    } catch (error) {
      void release();
      if (computed !== undefined && miss.tolerates(error)) return computed;
      throw error;
    }
  }

  /** Renews a claim until the returned function is called. The flight gives up if it ends before that. */
  #renew(miss: Miss, claim: Operation, flight: Flight): () => void {
    const { clock, local: { timing } } = this.#context;
    const untilMs = clock.now() + MAX_CLAIM_MS;
    const stop = () => (cancel(), flight.verify = undefined);
    const end = () => (stop(), flight.giveUp());
    let renewal: Promise<unknown> | undefined;
    const renew = () =>
      renewal ??= this.#send(miss, { ...claim })
        .then(({ type }) => type === "done" ? renewal = undefined : end(), end);
    const onTimer = () => {
      if (clock.now() >= untilMs) return end();
      cancel = clock.setTimer(timing.attemptMs, onTimer);
      void renew();
    };
    let cancel = clock.setTimer(timing.attemptMs, onTimer);
    flight.verify = () => void this.#waiting(renew());
    return stop;
  }

  /** `text` is absent if the value cannot be stored. */
  async #compute(miss: Miss): Promise<Pick<Loaded, "value"> & { readonly text?: string }> {
    const { compute, encode } = miss;
    await this.#waiting(this.#context.pacer.start());
    const computed = await compute();
    if (computed === undefined) return { value: () => undefined };
    try {
      const text = encode(computed);
      return { text, value: () => decodeValue(text) };
    } catch (error) {
      this.#notStored(miss, error);
      const form = deepStoredFormOf(computed); // its size must not decide its types
      return { value: () => form };
    }
  }

  /** Rethrows any error other than a lack of space. */
  #notStored({ store }: Miss, error: unknown): undefined {
    const reason = error instanceof ClusterError ? error.reason : undefined;
    if (reason !== "tooLarge" && reason !== "full") throw error;
    const cause = reason === "full"
      ? `the store ${JSON.stringify(store)} or a member is full: see cluster.health`
      : `it is too large. ${(error as Error).message}`;
    const message = `getOrSet returned a value without storing it, as ${cause}`;
    warnOnce(this.#context, message, `getOrSet ${reason}`);
  }

  async #request(miss: Miss, next: Operation): Promise<Exchange> {
    const sentAt = ++this.#tick;
    return [await this.#waiting(this.#send(miss, next)), sentAt];
  }

  async #send({ partition, timeout }: Miss, next: Operation): Promise<Served> {
    const sent = this.#context.connect(STORES).send(partition, next);
    if (timeout === undefined || timeout.ms >= CALL_TIMEOUT_MS) return await sent;
    const { clock, local: { timing } } = this.#context;
    // A leader holds a claim while another caller computes the value.
    const heldMs = next.type === "claim" ? timing.attemptMs + HELD_TICKS_MS : 0;
    const served = await within(clock, timeout.ms + heldMs, Promise.resolve(sent));
    if (served === undefined) throw timeout.error();
    return served;
  }
}

function isTrue(result: Served | undefined): boolean {
  return result?.type === "done" && result.result === "true";
}

function loadedOf([result, validAt]: Exchange): Loaded | undefined {
  const text = result.type === "value" ? result.text : null;
  return text === null ? undefined : { value: () => decodeValue(text), validAt };
}
