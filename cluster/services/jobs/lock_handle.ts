/**
 * The handle for locks, which members, threads and clients share. It imports nothing of the engine.
 *
 * @module
 */
import { ClusterError } from "../../coordination/errors.ts";
import type { Held, HeldLock } from "../../coordination/leaderships.ts";
import type { CallOptions } from "../../../kit/calls.ts";
import { assertBoolean, assertFunction } from "../../../kit/pure/arguments.ts";
import { assertName } from "./core/names.ts";

export const ACTION = "take a lock";

/** The options that members and clients have in common. */
export type LockOptions = CallOptions & { readonly ifAvailable?: boolean | undefined };

/** A lock from `acquire()`. Its `signal` aborts when it is lost or released, and its disposal releases it. Frozen. */
export interface AcquiredLock extends HeldLock, AsyncDisposable {
  /**
   * Frees the lock. Call it even if `signal` has aborted. It is idempotent, never rejects, and never
   * affects a later holder. A client waits up to 2 s for the leader's acknowledgement.
   */
  release(): Promise<void>;
}

/** The origin of tickets. A member's ticket lasts as long as its session; a client's has a lease of its own. */
export interface TicketSource<Options> {
  /** Aborts when the member or client begins to close. */
  readonly closing: AbortSignal;
  /** @throws {TypeError | RangeError} For an unknown option, or an invalid one that only this source has. */
  assertOptions(options: Options): void;
  /** Waits for the lock, and then for the pacer. With `ifAvailable`, resolves to `undefined` if the lock is taken. */
  take(name: string, options: Options): Promise<GrantedTicket | undefined>;
}

/** A ticket that has been granted its lock. */
export interface GrantedTicket {
  readonly held: Held;
  /** Whether another caller may have had the lock since the grant. A shutdown alone does not cause that. */
  isLost(): boolean;
  /** Whether its call was stopped on its way to user code. */
  isCancelled?(): boolean;
  /** Notes that its holder heeds `closing`. */
  heedClosing?(): void;
  /** Aborts the signal and frees the lock. It is called once, and never rejects. */
  release(): void | Promise<void>;
}

/** The locks of one member or client. */
export class LockHandle<Options extends LockOptions> {
  readonly #source: TicketSource<Options>;
  /** Each held lock has its own, so that its listeners end with it. */
  readonly #closings = new Set<AbortController>();

  constructor(source: TicketSource<Options>) {
    const { closing } = this.#source = source;
    closing.addEventListener("abort", () => {
      for (const one of this.#closings) one.abort(closing.reason);
    });
  }

  async exclusive<R>(
    name: string,
    work: (lock: HeldLock) => R,
    options?: Options,
  ): Promise<Awaited<R> | undefined> {
    assertFunction(ACTION, "work", work);
    return await this.#withTicket(name, options, async (ticket) => {
      const { lock, release } = this.#lockOf(ticket);
      try {
        const result = await work(Object.freeze(lock));
        if (ticket.isLost()) throw lostDuringWork(name, result);
        return result;
      } finally {
        await release();
      }
    });
  }

  async acquire(name: string, options?: Options): Promise<AcquiredLock | undefined> {
    return await this.#withTicket(name, options, (ticket) => {
      const { lock, release } = this.#lockOf(ticket);
      return acquiredLockOf(lock, release);
    });
  }

  #lockOf(
    ticket: GrantedTicket,
  ): { readonly lock: HeldLock; readonly release: GrantedTicket["release"] } {
    const { closing } = this.#source;
    let controller: AbortController | undefined;
    let isHeld = true;
    const watch = (): AbortController => {
      const one = new AbortController();
      ticket.heedClosing?.();
      if (closing.aborted) one.abort(closing.reason);
      else if (isHeld) this.#closings.add(one);
      return one;
    };
    return {
      lock: {
        token: ticket.held.token,
        get signal() {
          return ticket.held.signal;
        },
        get closing() {
          return (controller ??= watch()).signal;
        },
      },
      release: () => {
        isHeld = false;
        if (controller !== undefined) this.#closings.delete(controller);
        return ticket.release();
      },
    };
  }

  /** Calls `use` directly after the last check, as other user code could block beyond the lease in between. */
  async #withTicket<R>(
    name: string,
    options: Options = {} as Options,
    use: (ticket: GrantedTicket) => R,
  ): Promise<Awaited<R> | undefined> {
    assertName(ACTION, name);
    this.#source.assertOptions(options);
    const { signal, ifAvailable = false } = options;
    assertBoolean(ACTION, "ifAvailable", ifAvailable);
    for (;;) {
      signal?.throwIfAborted();
      const ticket = await this.#source.take(name, options);
      if (ticket === undefined) return undefined;
      const isCancelled = signal?.aborted || ticket.isCancelled?.();
      if (!isCancelled && !ticket.isLost()) return await use(ticket);
      void ticket.release();
    }
  }
}

function lostDuringWork(name: string, result: unknown): ClusterError {
  const error = new ClusterError(
    "gone",
    `The lock ${
      JSON.stringify(name)
    } was lost before its work ended, so another holder may have run meanwhile: check the work's effects. The error's 'result' is what it returned`,
    { outcome: "unknown" },
  );
  // It is not enumerable, so that a log of the error does not show the user's data.
  return Object.defineProperty(error, "result", { value: result });
}

function acquiredLockOf(lock: HeldLock, free: GrantedTicket["release"]): AcquiredLock {
  let released: PromiseWithResolvers<void> | undefined;
  const release = (): Promise<void> => {
    if (released === undefined) {
      // It is set first, since an abort listener may call this again.
      released = Promise.withResolvers();
      released.resolve(free());
    }
    return released.promise;
  };
  return Object.freeze(Object.assign(lock, { release, [Symbol.asyncDispose]: release }));
}
