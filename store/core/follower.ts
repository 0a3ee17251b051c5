import type { Attempt, CopyId, Fill, Table } from "./change.ts";

/** What a leader wants. */
export type ReignEffect =
  /** Everything is to be sent to a copy, from the beginning. */
  | { readonly type: "fill"; readonly fill: Fill }
  /** A copy has everything, and is waited for from now on: commit it as synced. */
  | { readonly type: "promote"; readonly copy: CopyId; readonly number: number }
  /** A copy is silent: commit it as behind, so that writes go on. */
  | { readonly type: "demote"; readonly copy: CopyId; readonly number: number }
  /** A copy was waited for, and is silent before it was committed as synced: commit a new number, so that it never is by the old one. */
  | { readonly type: "renumber"; readonly number: number }
  /** A member lives and does not have its copy. */
  | { readonly type: "lost"; readonly copy: CopyId; readonly number: number }
  /** A later leader was heard. */
  | { readonly type: "deposed" };

/** What a leader knows of another copy. */
export class Follower {
  /** The last change that was sent. */
  next: number | undefined;
  match: number = 0;
  /** Since when an answer is waited for. */
  askedMs: number | undefined;
  /** Up to where it was told that all is confirmed. */
  told: number = -1;
  /** The last try to fill it, and until when no other one begins. */
  feed: { readonly attempt: Attempt; readonly untilMs: number } | undefined;
  /** Whether it is waited for though the table does not say so yet. */
  counted: boolean = false;
}

/**
 * What a leader knows of all other copies under one token. A lease may run out and be renewed under it: promotions and fillings from before
 * may then still be under way.
 */
export class Followers {
  readonly reign: number;
  copies: readonly CopyId[] = [];
  readonly #known = new Map<CopyId, Follower>();
  #number = 0;
  #tries = 0;

  constructor(reign: number) {
    this.reign = reign;
  }

  /** What was asked for under an older number will not come. */
  update({ number, synced, behind, leader }: Table): void {
    this.copies = [...synced, ...behind].filter((copy) => copy !== leader);
    for (const [copy, follower] of this.#known) {
      if (number !== this.#number) follower.counted = false;
      if (!this.copies.includes(copy)) this.#known.delete(copy);
    }
    this.#number = number;
  }

  of(copy: CopyId): Follower {
    let follower = this.#known.get(copy);
    if (follower === undefined) this.#known.set(copy, follower = new Follower());
    return follower;
  }

  values(): Iterable<Follower> {
    return this.#known.values();
  }

  /** Names a filling: later than all before. */
  nextAttempt(): Attempt {
    return [this.reign, ++this.#tries];
  }
}
