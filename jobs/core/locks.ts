import { type Effect, type LockGrant, type Replied, type Saved, savedWithPrefix } from "./grant.ts";

export type LocksInput =
  | { readonly type: "begin" }
  | { readonly type: "wait"; readonly session: number; readonly id: number; readonly name: string }
  /** The caller stopped waiting before it got the lock. */
  | { readonly type: "cancel"; readonly session: number; readonly id: number }
  | Replied<LockGrant>;

const PREFIX = "lock ";
const LAST_TOKEN = "locks";

function keyOf({ session, id }: Pick<LockGrant, "session" | "id">): string {
  return `${PREFIX}${session} ${id}`;
}

/**
 * The ticket locks of one partition. A waiter's ticket is its fencing token, so passing a lock on
 * needs no write. All names share one counter, so an unused lock leaves nothing stored.
 */
export class Locks {
  readonly #grants = new Map<string, LockGrant>();
  readonly #queues = new Map<string, Set<LockGrant>>();
  #lastToken: number;

  constructor(saved: Saved, epoch: number) {
    this.#lastToken = Math.max(epoch, saved.get(LAST_TOKEN) as number | undefined ?? 0);
    const grants = [...savedWithPrefix<LockGrant>(saved, PREFIX).values()];
    for (const grant of grants.sort((a, b) => a.token - b.token)) this.#enqueue(grant);
  }

  step(input: LocksInput): readonly Effect[] {
    switch (input.type) {
      case "begin":
        return [...this.#queues.keys()].flatMap((name) => this.#offer(name));
      case "wait": {
        if (this.#grants.has(keyOf(input))) return [];
        const { name, session, id } = input;
        const grant: LockGrant = { kind: "lock", name, session, id, token: ++this.#lastToken };
        const isFree = !this.#queues.has(name);
        this.#enqueue(grant);
        return [
          { type: "save", key: keyOf(grant), value: grant },
          { type: "save", key: LAST_TOKEN, value: grant.token },
          ...isFree ? this.#offer(name) : [],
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
    if (queue.size === 0) this.#queues.delete(grant.name);
    return [{ type: "deleteLazily", key }, ...wasFirst ? this.#offer(grant.name) : []];
  }
}
