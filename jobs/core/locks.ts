import { type Effect, type LockGrant, type Replied, type Saved, savedWithPrefix } from "./grant.ts";

/** Identifies one call for a lock. */
export type TicketId = Pick<LockGrant, "session" | "id">;

export type LocksInput =
  | { readonly type: "begin" }
  | { readonly type: "time" }
  /** `inline`: a free lock is granted in the response, so it needs no offer yet. */
  | { readonly type: "wait"; readonly name: string; readonly inline: boolean } & TicketId
  /** The caller has stopped waiting, or has released an inline grant. */
  | { readonly type: "cancel" } & TicketId
  | Replied<LockGrant>;

const PREFIX = "lock ";
const LAST_TOKEN = "locks";
/** An inline grant is offered after one to two of these intervals, in case its release is never sent. */
const SWEEP_INTERVAL_MS = 250;

function keyOf({ session, id }: TicketId): string {
  return `${PREFIX}${session} ${id}`;
}

/**
 * The ticket locks of one partition. A waiter's ticket is its fencing token, so passing a lock on
 * needs no write. All names share one counter, so an unused lock leaves nothing stored.
 */
export class Locks {
  readonly #grants = new Map<string, LockGrant>();
  readonly #queues = new Map<string, Set<LockGrant>>();
  /** Inline grants that have not been offered, with the time of each, oldest first. */
  readonly #unoffered = new Map<LockGrant, number>();
  #deadline = Infinity;
  #lastToken: number;

  constructor(saved: Saved, epoch: number) {
    this.#lastToken = Math.max(epoch, saved.get(LAST_TOKEN) as number | undefined ?? 0);
    const grants = [...savedWithPrefix<LockGrant>(saved, PREFIX).values()];
    for (const grant of grants.sort((a, b) => a.token - b.token)) this.#enqueue(grant);
  }

  get deadline(): number {
    return this.#deadline;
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
        return [...this.#queues.keys()].flatMap((name) => this.#offer(name));
      case "time":
        return now < this.#deadline ? [] : this.#sweep(now);
      case "wait": {
        if (this.#grants.has(keyOf(input))) return [];
        const { name, session, id } = input;
        const grant: LockGrant = { kind: "lock", name, session, id, token: ++this.#lastToken };
        const holder = this.#first(name);
        this.#enqueue(grant);
        if (holder === undefined && input.inline) {
          this.#unoffered.set(grant, now);
          this.#deadline = Math.min(this.#deadline, now + SWEEP_INTERVAL_MS);
        }
        // Under contention the leader must learn of the release at once, from the reply to an offer.
        const mustOffer = holder === undefined ? !input.inline : this.#unoffered.delete(holder);
        return [
          { type: "save", key: keyOf(grant), value: grant },
          { type: "save", key: LAST_TOKEN, value: grant.token },
          ...mustOffer ? this.#offer(name) : [],
        ];
      }
      case "cancel":
        return this.#remove(keyOf(input));
      case "replied": {
        const { grant, outcome } = input;
        if (this.#first(grant.name)?.token !== grant.token) return [];
        return outcome === "busy" ? this.#offer(grant.name) : this.#remove(keyOf(grant));
      }
    }
  }

  #sweep(now: number): readonly Effect[] {
    const effects: Effect[] = [];
    for (const [grant, sinceMs] of this.#unoffered) {
      if (now < sinceMs + SWEEP_INTERVAL_MS) break;
      this.#unoffered.delete(grant);
      effects.push(...this.#offer(grant.name));
    }
    this.#deadline = this.#unoffered.size === 0 ? Infinity : now + SWEEP_INTERVAL_MS;
    return effects;
  }

  #enqueue(grant: LockGrant): void {
    this.#grants.set(keyOf(grant), grant);
    this.#queues.set(grant.name, (this.#queues.get(grant.name) ?? new Set<LockGrant>()).add(grant));
  }

  #first(name: string): LockGrant | undefined {
    return this.#queues.get(name)?.values().next().value;
  }

  #offer(name: string): readonly Effect[] {
    const grant = this.#first(name);
    return grant === undefined ? [] : [{ type: "offer", grant, after: keyOf(grant) }];
  }

  #remove(key: string): readonly Effect[] {
    const grant = this.#grants.get(key);
    if (grant === undefined) return [];
    const wasFirst = this.#first(grant.name) === grant;
    const queue = this.#queues.get(grant.name)!;
    this.#grants.delete(key);
    queue.delete(grant);
    this.#unoffered.delete(grant);
    if (queue.size === 0) this.#queues.delete(grant.name);
    return [{ type: "deleteLazily", key }, ...wasFirst ? this.#offer(grant.name) : []];
  }
}
