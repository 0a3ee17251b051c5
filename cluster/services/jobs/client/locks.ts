import { setMaxListeners } from "node:events";
import { MIN_CLIENT_SESSION } from "../../../coordination/core/sessions/client_sessions.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { MAX_LEASE_MS, MIN_LEASE_MS } from "../core/ticket_leases.ts";
import { assertOptions, assertRange } from "../../../../kit/pure/arguments.ts";
import { within } from "../../../../kit/scheduling/clock_waits.ts";
import { Timeouts } from "../../../../kit/scheduling/timeouts.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { ACTION, type GrantedTicket, type TicketSource } from "../lock_handle.ts";
import { LeasedLock, type LockEnvironment, type SharedParts } from "./leased_lock.ts";
import type { ClientExclusiveOptions } from "./types.ts";

const DEFAULT_LEASE_MS = 30_000;
const LEASE_RANGE = { type: "integer", min: MIN_LEASE_MS, max: MAX_LEASE_MS } as const;
/** Each call that waits keeps a long poll. */
const MAX_CALLS = 1_000;
/** How long a call or a closing client waits for a release. */
const RELEASE_TIMEOUT_MS = 2_000;

interface Call {
  readonly lock: LeasedLock;
  readonly released: Promise<void>;
  heedsClosing: boolean;
}

/** The tickets of one client, each with a lease of its own. */
export class ClientLocks implements TicketSource<ClientExclusiveOptions> {
  readonly #environment: LockEnvironment;
  readonly #session: number;
  readonly #calls = new Set<Call>();
  readonly #lastPlaced = new Map<string, Promise<unknown>>();
  readonly #stopping = new AbortController();
  readonly #stopped = new AbortController();
  readonly #shared: SharedParts;
  readonly #releaseTimeouts: Timeouts;
  #lastId = 0;

  constructor(environment: LockEnvironment) {
    this.#environment = environment;
    this.#session = MIN_CLIENT_SESSION + Math.floor(environment.random() * MIN_CLIENT_SESSION);
    setMaxListeners(0, this.#stopped.signal);
    this.#releaseTimeouts = new Timeouts(environment.clock);
    this.#shared = {
      checks: new Timeouts(environment.clock),
      ended: new ClusterError("gone", "The work has ended"),
      stopped: this.#stopped.signal,
    };
  }

  get closing(): AbortSignal {
    return this.#stopping.signal;
  }

  assertOptions(options: ClientExclusiveOptions): void {
    assertOptions(ACTION, options, ["signal", "ifAvailable", "leaseMs"]);
    if (options.leaseMs !== undefined) assertRange(ACTION, "leaseMs", options.leaseMs, LEASE_RANGE);
  }

  async take(name: string, options: ClientExclusiveOptions): Promise<GrantedTicket | undefined> {
    const { signal, ifAvailable = false, leaseMs = DEFAULT_LEASE_MS } = options;
    this.#assertOpen();
    const ticket = { name, session: this.#session, id: ++this.#lastId };
    const lock = new LeasedLock(this.#environment, this.#shared, ticket, leaseMs);
    const { promise: released, resolve } = Promise.withResolvers<void>();
    const call = { lock, released, heedsClosing: false };
    const abort = (): void => lock.cancel(signal!.reason);
    signal?.addEventListener("abort", abort);
    this.#calls.add(call);
    const end = (): Promise<void> =>
      lock.release().then(() => resolve(void this.#calls.delete(call)));
    // A script that exits next would otherwise keep the lock for its lease.
    const release = () => new Promise<void>((resume) => {
      const cancel = this.#releaseTimeouts.add(RELEASE_TIMEOUT_MS, resume);
      void end().then(() => resume(cancel()));
    });
    try {
      const held = await lock.acquire(ifAvailable, this.#enqueue(name, lock));
      if (held === undefined) return void await release();
      return {
        held,
        release,
        heedClosing: () => void (call.heedsClosing = true),
        isLost: () => lock.isLost,
        isCancelled: () => lock.isCancelled,
      };
    } catch (error) {
      void end();
      throw error;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Ends all calls. A lock is released only if its work ends soon. `undefined`: there is nothing to wait for. */
  stop(): Promise<void> | undefined {
    this.#stopping.abort(new StoppedError("continue"));
    if (this.#calls.size === 0) return void this.#close();
    const { clock } = this.#environment;
    const ended = [...this.#calls].map(async ({ lock, released, heedsClosing }) => {
      lock.cancel(new StoppedError(ACTION));
      // A holder that knows only `signal` would not use the time.
      if (heedsClosing && await within(clock, RELEASE_TIMEOUT_MS, released.then(() => true))) {
        return;
      }
      lock.lose(new StoppedError("continue"));
      await within(clock, RELEASE_TIMEOUT_MS, released);
    });
    return Promise.all(ended).then(() => this.#close());
  }

  #close(): void {
    this.#stopped.abort();
    this.#shared.checks.close();
    this.#releaseTimeouts.close();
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
    if (this.closing.aborted) throw new StoppedError(ACTION);
    if (this.#calls.size < MAX_CALLS) return;
    throw new ClusterError(
      "overloaded",
      `Cannot ${ACTION} as ${MAX_CALLS} calls of this client hold or await one: limit their concurrency`,
    );
  }
}
