import type { Turn } from "../turn.ts";

/**
 * Iterates over successive random permutations. This is as fair as random choice, but bounds the
 * wait.
 */
export class Rotation {
  readonly #turn: Turn;
  #queue: string[] = [];

  constructor(turn: Turn) {
    this.#turn = turn;
  }

  /** Inserts a peer at a random position in the rest of the current permutation. */
  add(id: string): void {
    this.#queue.splice(this.#turn.below(this.#queue.length + 1), 0, id);
  }

  /**
   * Returns the next accepted id, reshuffling `all` when exhausted, or `undefined` if there is
   * none.
   */
  next(all: () => readonly string[], accepts: (id: string) => boolean): string | undefined {
    for (let walk = 0; walk < 2; walk++) {
      for (let id = this.#queue.pop(); id !== undefined; id = this.#queue.pop()) {
        if (accepts(id)) return id;
      }
      if (walk === 0) this.#queue = shuffle([...all()], this.#turn);
    }
    return undefined;
  }
}

/** Shuffles in place (Fisher and Yates). */
export function shuffle<T>(items: T[], turn: Turn): T[] {
  for (let i = items.length - 1; i > 0; i--) {
    const j = turn.below(i + 1);
    [items[i], items[j]] = [items[j]!, items[i]!];
  }
  return items;
}
