import { assert } from "../../../../kit/pure/assert.ts";
import { type Effect, type LockGrant, type Replied, type Saved, savedWithPrefix } from "./grant.ts";
import { TicketLeases } from "./ticket_leases.ts";

/** Identifies one call for a lock. */
export type TicketId = Pick<LockGrant, "session" | "id">;

export type LocksInput =
  | { readonly type: "begin" }
  /** `isFull`: nothing can be stored. */
  | { readonly type: "time"; readonly isFull: boolean }
  /** `inline`: a free lock is granted in the response, so it needs no offer yet. */
  | { readonly type: "wait"; readonly name: string; readonly inline: boolean }
    & TicketId
    & Pick<LockGrant, "leaseMs">
  /** Extends the lease of a client's ticket, as a repeated `wait` does. */
  | { readonly type: "renew" } & TicketId
  /** The caller has stopped waiting, or has released an inline grant or a client's ticket. */
  | { readonly type: "cancel" } & TicketId
  /** What a registered session holds. It accepts no further inline grant of an earlier leader. */
  | { readonly type: "reported"; readonly session: number; readonly held: readonly LockGrant[] }
  | Replied<LockGrant>;

/** A client's ticket, for operators. */
export interface ClientTicket {
  readonly grant: LockGrant;
  readonly isHeld: boolean;
}

/** Options of {@link Locks}. */
export interface LocksOptions {
  readonly epoch: number;
  /** Whether a later leader can reach every session that has a lease. If not, every grant is stored. */
  readonly canAskHolders: boolean;
}

const PREFIX = "lock ";
const SESSION_PREFIX = "lock-session ";
/** No larger token has been issued. */
export const LAST_TOKEN = "locks";
const TOKEN_BLOCK = 1_024;
/** An inline grant is stored and offered after one to two of these intervals, in case its release is never sent. */
export const SWEEP_INTERVAL_MS = 250;
/** How long a session stays registered after its last inline grant. Longer than a sweep takes to store that grant. */
const REGISTERED_MS = 4 * SWEEP_INTERVAL_MS;

const NO_EFFECTS: readonly never[] = [];

export function keyOf({ session, id }: TicketId): string {
  return `${PREFIX}${session} ${id}`;
}

/**
 * The ticket locks of one partition. A waiter's ticket is its fencing token, so passing a lock on
 * needs no write. All names share one counter, so an unused lock leaves nothing stored.
 *
 * A free lock needs no write either. Tokens are reserved in blocks, and the session is registered
 * in place of its grants: the next leader grants nothing until each registered session has reported
 * what it holds, or has ended. A ticket is stored before it waits or is offered.
 *
 * A client's ticket is always stored, and lasts until it is cancelled or its lease expires.
 */
export class Locks {
  readonly #canAskHolders: boolean;
  readonly #grants = new Map<string, LockGrant>();
  readonly #queues = new Map<string, Set<LockGrant>>();
  /** Inline grants that have not been offered, and may not be stored, with the time of each, oldest first. */
  readonly #unoffered = new Map<LockGrant, number>();
  /** Sessions that may hold grants that are not stored, with the time of the latest. */
  readonly #registered = new Map<number, number>();
  readonly #unreported: Set<number>;
  readonly #leases = new TicketLeases();
  #deadline = Infinity;
  #lastToken: number;
  #reservedToken = 0;

  constructor(saved: Saved, { epoch, canAskHolders }: LocksOptions) {
    this.#canAskHolders = canAskHolders;
    this.#lastToken = Math.max(epoch, saved.get(LAST_TOKEN) as number | undefined ?? 0);
    this.#unreported = new Set([...savedWithPrefix(saved, SESSION_PREFIX).keys()].map(Number));
    for (const grant of savedWithPrefix<LockGrant>(saved, PREFIX).values()) {
      this.#grants.set(keyOf(grant), grant);
    }
  }

  get deadline(): number {
    return Math.min(this.#deadline, this.#leases.deadline);
  }

  /** The number of clients' tickets. */
  get leasedTickets(): number {
    return this.#leases.size;
  }

  /** The clients' tickets, and whether each holds its lock. */
  get clientTickets(): readonly ClientTicket[] {
    return [...this.#grants.values()].filter(({ leaseMs }) => leaseMs !== undefined)
      .map((grant) => ({ grant, isHeld: this.#first(grant.name) === grant }));
  }

  /** The sessions that earlier leaders registered. No ticket is in a queue until all have reported. */
  get unreported(): ReadonlySet<number> {
    return this.#unreported;
  }

  /** A holder's ticket need not be first: a new leader may find a released one before it. */
  tokenOf(ticket: TicketId): number | undefined {
    return this.#grants.get(keyOf(ticket))?.token;
  }

  /** The token of a ticket that is first in its queue. */
  grantedToken(ticket: TicketId): number | undefined {
    const grant = this.#grants.get(keyOf(ticket));
    return grant && this.#first(grant.name) === grant ? grant.token : undefined;
  }

  /** The holder that a ticket waits for, if any. */
  blockerOf(ticket: TicketId): LockGrant | undefined {
    const grant = this.#grants.get(keyOf(ticket));
    const first = grant && this.#first(grant.name);
    return first === grant ? undefined : first;
  }

  step(input: LocksInput, now: number): readonly Effect[] {
    switch (input.type) {
      case "begin":
        for (const grant of this.#grants.values()) this.#leases.renew(grant, now);
        return this.#resume(now);
      case "reported":
        return this.#reported(input.session, input.held, now);
      case "time":
        return [
          ...this.#leases.expired(now).flatMap((grant) => this.#remove(keyOf(grant))),
          ...now < this.#deadline ? NO_EFFECTS : this.#sweep(now, input.isFull),
        ];
      case "renew":
        return this.#renew(keyOf(input), now);
      case "wait":
        return this.#wait(input, now);
      case "cancel":
        return this.#remove(keyOf(input));
      case "replied": {
        const { grant, outcome } = input;
        if (this.#first(grant.name)?.token !== grant.token) return NO_EFFECTS;
        return outcome === "busy" ? this.#offer(grant.name) : this.#remove(keyOf(grant));
      }
    }
  }

  #reported(session: number, held: readonly LockGrant[], now: number): readonly Effect[] {
    if (!this.#unreported.delete(session)) return NO_EFFECTS;
    this.#registered.set(session, now);
    const effects: Effect[] = [];
    for (const grant of held) {
      const key = keyOf(grant);
      const stored = this.#grants.get(key);
      this.#grants.set(key, grant);
      if (stored === undefined) this.#unoffered.set(grant, now);
      // A delayed copy of its request has taken a second ticket.
      else if (stored.token !== grant.token) effects.push({ type: "save", key, value: grant });
    }
    return [...effects, ...this.#resume(now)];
  }

  /** Builds the queues, once all holders are known. */
  #resume(now: number): readonly Effect[] {
    if (this.#unreported.size > 0) return NO_EFFECTS;
    assert(this.#queues.size === 0, "the queues are built once");
    const grants = [...this.#grants.values()].sort((a, b) => a.token - b.token);
    for (const grant of grants) this.#enqueue(grant);
    if (this.#registered.size > 0) this.#deadline = now + SWEEP_INTERVAL_MS;
    return [...this.#queues].flatMap(([name, queue]) => {
      if (queue.size === 1 && this.#unoffered.has(this.#first(name)!)) return [];
      return [...[...queue].flatMap((grant) => this.#store(grant)), ...this.#offer(name)];
    });
  }

  #renew(key: string, now: number): readonly Effect[] {
    const grant = this.#grants.get(key);
    if (grant !== undefined) this.#leases.renew(grant, now);
    return NO_EFFECTS;
  }

  #wait(input: Extract<LocksInput, { type: "wait" }>, now: number): readonly Effect[] {
    const { name, session, id, inline, leaseMs } = input;
    const key = keyOf(input);
    if (this.#grants.has(key)) return this.#renew(key, now);
    let grant: LockGrant = { kind: "lock", name, session, id, token: ++this.#lastToken };
    if (leaseMs !== undefined) {
      assert(!inline, "a client's ticket is stored, as no leader can ask for it");
      this.#leases.renew(grant = { ...grant, leaseMs }, now);
    }
    const effects: Effect[] = [];
    if (grant.token > this.#reservedToken) {
      this.#reservedToken = grant.token + TOKEN_BLOCK;
      effects.push({ type: "save", key: LAST_TOKEN, value: this.#reservedToken });
    }
    this.#grants.set(key, grant);
    assert(!(grant.token > this.#reservedToken), "a token is reserved before it is issued");
    const save = { type: "save", key, value: grant } as const;
    if (this.#unreported.size > 0) return [...effects, save];
    const holder = this.#first(name);
    this.#enqueue(grant);
    if (holder !== undefined || !inline) {
      // Under contention the leader must learn of the release at once, from the reply to an offer.
      const mustOffer = holder === undefined || this.#unoffered.has(holder);
      return [...effects, save, ...mustOffer ? this.#offer(name) : NO_EFFECTS];
    }
    assert(this.#first(name) === grant, "only a free lock is granted inline");
    this.#unoffered.set(grant, now);
    this.#deadline = Math.min(this.#deadline, now + SWEEP_INTERVAL_MS);
    if (!this.#canAskHolders) return [...effects, save];
    if (!this.#registered.has(session)) {
      effects.push({ type: "save", key: SESSION_PREFIX + session, value: true });
    }
    this.#registered.set(session, now);
    return effects;
  }

  #sweep(now: number, isFull: boolean): readonly Effect[] {
    this.#deadline = now + SWEEP_INTERVAL_MS;
    if (isFull) return NO_EFFECTS;
    const effects: Effect[] = [];
    for (const [grant, sinceMs] of this.#unoffered) {
      if (now < sinceMs + SWEEP_INTERVAL_MS) break;
      effects.push(...this.#offer(grant.name));
    }
    for (const [session, sinceMs] of this.#registered) {
      if (now < sinceMs + REGISTERED_MS) continue;
      this.#registered.delete(session);
      effects.push({ type: "deleteLazily", key: SESSION_PREFIX + session });
    }
    if (this.#unoffered.size + this.#registered.size === 0) this.#deadline = Infinity;
    return effects;
  }

  #enqueue(grant: LockGrant): void {
    assert(this.#unreported.size === 0, "no lock is granted until all holders are known");
    this.#queues.set(grant.name, (this.#queues.get(grant.name) ?? new Set<LockGrant>()).add(grant));
  }

  #first(name: string): LockGrant | undefined {
    return this.#queues.get(name)?.values().next().value;
  }

  #store(grant: LockGrant): readonly Effect[] {
    if (!this.#unoffered.delete(grant) || !this.#canAskHolders) return NO_EFFECTS;
    return [{ type: "save", key: keyOf(grant), value: grant }];
  }

  #offer(name: string): readonly Effect[] {
    const grant = this.#first(name);
    if (grant === undefined) return NO_EFFECTS;
    return [...this.#store(grant), { type: "offer", grant, after: keyOf(grant) }];
  }

  #remove(key: string): readonly Effect[] {
    const grant = this.#grants.get(key);
    if (grant === undefined) return NO_EFFECTS;
    const wasFirst = this.#first(grant.name) === grant;
    const queue = this.#queues.get(grant.name);
    this.#grants.delete(key);
    this.#leases.delete(grant);
    queue?.delete(grant);
    if (queue?.size === 0) this.#queues.delete(grant.name);
    assert(!this.#unoffered.has(grant) || !queue?.size, "a holder with waiters has been offered");
    if (this.#unoffered.delete(grant) && this.#canAskHolders) return NO_EFFECTS;
    const type = grant.leaseMs === undefined ? "deleteLazily" : "revoke";
    return [{ type, key }, ...wasFirst ? this.#offer(grant.name) : NO_EFFECTS];
  }
}
