import { setMaxListeners } from "node:events";
import { MIN_CLIENT_SESSION } from "../../../coordination/core/sessions/client_sessions.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import { assertName } from "../../jobs/core/names.ts";
import { MAX_LEASE_MS, MIN_LEASE_MS } from "../../jobs/core/ticket_leases.ts";
import {
  assertBoolean,
  assertFunction,
  assertOptions,
  assertRange,
} from "../../../../kit/pure/arguments.ts";
import { within } from "../../../../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { ACTION, LeasedLock, type LockEnvironment } from "./leased_lock.ts";
import type { ClientExclusiveOptions } from "./types.ts";

const DEFAULT_LEASE_MS = 30_000;
/** Each call that waits keeps a long poll. */
const MAX_CALLS = 1_000;
/** How long a call or a closing client waits for a release. */
const RELEASE_TIMEOUT_MS = 2_000;

interface Call {
  readonly lock: LeasedLock;
  readonly waiting: AbortController;
  readonly released: Promise<void>;
}

/** The locks of one client. */
export class ClientLocks {
  readonly #environment: LockEnvironment;
  readonly #session: number;
  readonly #calls = new Set<Call>();
  readonly #lastPlaced = new Map<string, Promise<unknown>>();
  readonly #stopped = new AbortController();
  #lastId = 0;
  #isStopping = false;

  constructor(environment: LockEnvironment) {
    this.#environment = environment;
    this.#session = MIN_CLIENT_SESSION + Math.floor(environment.random() * MIN_CLIENT_SESSION);
    setMaxListeners(0, this.#stopped.signal);
  }

  /** See `client.exclusive()`. */
  async exclusive<R>(
    name: string,
    work: (lock: Held) => R,
    options: ClientExclusiveOptions = {},
  ): Promise<Awaited<R> | undefined> {
    assertName(ACTION, name);
    assertFunction(ACTION, "work", work);
    assertOptions(ACTION, options, ["signal", "ifAvailable", "leaseMs"]);
    const { signal, ifAvailable = false, leaseMs = DEFAULT_LEASE_MS } = options;
    assertBoolean(ACTION, "ifAvailable", ifAvailable);
    assertRange(ACTION, "leaseMs", leaseMs, {
      type: "integer",
      min: MIN_LEASE_MS,
      max: MAX_LEASE_MS,
    });
    signal?.throwIfAborted();
    this.#assertOpen();
    const ticket = { name, session: this.#session, id: ++this.#lastId };
    const lock = new LeasedLock(this.#environment, ticket, leaseMs);
    const { promise: released, resolve } = Promise.withResolvers<void>();
    const waiting = new AbortController();
    const call = { lock, waiting, released };
    const abort = (): void => waiting.abort(signal!.reason);
    signal?.addEventListener("abort", abort);
    this.#calls.add(call);
    let isDecided = false;
    try {
      const held = await lock.acquire(ifAvailable, waiting.signal, this.#enqueue(name, lock));
      waiting.signal.throwIfAborted();
      isDecided = true;
      return held && await work(held);
    } finally {
      signal?.removeEventListener("abort", abort);
      void lock.release(this.#stopped.signal).then(() => resolve(void this.#calls.delete(call)));
      // A script that exits next would otherwise keep the lock for its lease.
      if (isDecided) await within(this.#environment.clock, RELEASE_TIMEOUT_MS, released);
    }
  }

  /** Ends all calls. A lock is released only if its work ends soon. `undefined`: there is nothing to wait for. */
  stop(): Promise<void> | undefined {
    this.#isStopping = true;
    if (this.#calls.size === 0) return void this.#stopped.abort();
    const released = [...this.#calls].map(({ lock, waiting, released }) => {
      waiting.abort(new StoppedError(ACTION));
      lock.lose(new StoppedError("continue"));
      return released;
    });
    return within(this.#environment.clock, RELEASE_TIMEOUT_MS, Promise.all(released))
      .then(() => this.#stopped.abort());
  }

  /** Retries could reorder concurrent requests, so the calls for one lock ask for their places in turn. */
  #enqueue(name: string, lock: LeasedLock): Promise<unknown> | undefined {
    const earlier = this.#lastPlaced.get(name);
    const placed: Promise<unknown> = Promise.all([earlier, lock.placed.promise]).then(() => {
      if (this.#lastPlaced.get(name) === placed) this.#lastPlaced.delete(name);
    });
    this.#lastPlaced.set(name, placed);
    return earlier;
  }

  #assertOpen(): void {
    if (this.#isStopping) throw new StoppedError(ACTION);
    if (this.#calls.size < MAX_CALLS) return;
    throw new ClusterError(
      "overloaded",
      `Cannot ${ACTION} as ${MAX_CALLS} calls of this client hold or await one: limit their concurrency`,
    );
  }
}
