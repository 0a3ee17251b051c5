import type { Kind } from "../kind.ts";
import type { Life } from "./activation.ts";

/** The live objects of one kind on one member. The idle ones are linked in the order in which they became so. */
export class Population {
  readonly kind: Kind;
  live: number = 0;
  events: number = 0;
  /** The one that is idle for longest. */
  oldest: Life | undefined;
  #newest: Life | undefined;

  constructor(kind: Kind) {
    this.kind = kind;
  }

  /** It is idle from now on. */
  rest(life: Life, nowMs: number): void {
    life.idleSinceMs = nowMs;
    if (this.#newest === life) return;
    this.remove(life);
    life.older = this.#newest;
    if (this.#newest === undefined) this.oldest = life;
    else this.#newest.newer = life;
    this.#newest = life;
  }

  /** It is not idle. */
  remove(life: Life): void {
    const { older, newer } = life;
    if (older !== undefined) older.newer = newer;
    else if (this.oldest === life) this.oldest = newer;
    if (newer !== undefined) newer.older = older;
    else if (this.#newest === life) this.#newest = older;
    life.older = life.newer = undefined;
  }
}
