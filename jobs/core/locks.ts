import { type Effect, type LockTurn, type Replied, type Saved, savedBelow } from "./grant.ts";

export type LocksInput =
  | { readonly type: "begin" }
  | { readonly type: "wait"; readonly session: number; readonly id: number; readonly name: string }
  /** The caller has given up before it had the lock. */
  | { readonly type: "cancel"; readonly session: number; readonly id: number }
  | Replied<LockTurn>;

const PREFIX = "lock ";
const LAST_TOKEN = "locks";

function keyOf({ session, id }: Pick<LockTurn, "session" | "id">): string {
  return `${PREFIX}${session} ${id}`;
}

/**
 * The ticket locks of one partition. A waiter's ticket is its token, so handing a lock on waits for no write. All names draw from one
 * counter, so a lock that nobody wants leaves nothing behind.
 */
export class Locks {
  readonly #turns = new Map<string, LockTurn>();
  readonly #queues = new Map<string, Set<LockTurn>>();
  #lastToken: number;

  constructor(saved: Saved, reign: number) {
    this.#lastToken = Math.max(reign, saved.get(LAST_TOKEN) as number | undefined ?? 0);
    const turns = [...savedBelow<LockTurn>(saved, PREFIX).values()];
    for (const turn of turns.sort((a, b) => a.token - b.token)) this.#enqueue(turn);
  }

  step(input: LocksInput): readonly Effect[] {
    switch (input.type) {
      case "begin":
        return [...this.#queues.keys()].flatMap((name) => this.#offer(name));
      case "wait": {
        if (this.#turns.has(keyOf(input))) return [];
        const { name, session, id } = input;
        const turn: LockTurn = { kind: "lock", name, session, id, token: ++this.#lastToken };
        const isFree = !this.#queues.has(name);
        this.#enqueue(turn);
        return [
          { type: "save", key: keyOf(turn), value: turn },
          { type: "save", key: LAST_TOKEN, value: turn.token },
          ...isFree ? this.#offer(name) : [],
        ];
      }
      case "cancel":
        return this.#remove(keyOf(input));
      case "replied": {
        const { turn, outcome } = input;
        if (this.#first(turn.name)?.token !== turn.token) return [];
        return outcome === "busy" ? this.#offer(turn.name) : this.#remove(keyOf(turn));
      }
    }
  }

  #enqueue(turn: LockTurn): void {
    this.#turns.set(keyOf(turn), turn);
    this.#queues.set(turn.name, (this.#queues.get(turn.name) ?? new Set<LockTurn>()).add(turn));
  }

  #first(name: string): LockTurn | undefined {
    return this.#queues.get(name)?.values().next().value;
  }

  #offer(name: string): readonly Effect[] {
    const turn = this.#first(name);
    return turn === undefined ? [] : [{ type: "offer", turn, after: keyOf(turn) }];
  }

  #remove(key: string): readonly Effect[] {
    const turn = this.#turns.get(key);
    if (turn === undefined) return [];
    const wasFirst = this.#first(turn.name) === turn;
    const queue = this.#queues.get(turn.name)!;
    this.#turns.delete(key);
    queue.delete(turn);
    if (queue.size === 0) this.#queues.delete(turn.name);
    return [{ type: "forget", key }, ...wasFirst ? this.#offer(turn.name) : []];
  }
}
