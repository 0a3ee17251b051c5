import type { Member } from "./member.ts";

/** The handling of an alive message: accept it, ignore it, or ping the node first. */
export type TombstoneDecision = "admit" | "stale" | "verify";

interface Tombstone {
  readonly generation: number;
  readonly incarnation: number;
  readonly until: number;
  verifyAgainAt: number;
}

/**
 * Keeps peers with a stale view from resurrecting removed members. Only members with a generation
 * get a tombstone; others follow memberlist's rules.
 */
export class Tombstones {
  readonly #names = new Map<string, Tombstone>();
  readonly #memoryMs: number;
  readonly #maxNames: number;

  /** Keeps the latest `maxNames` tombstones, each for `memoryMs`. */
  constructor(memoryMs: number, maxNames: number) {
    this.#memoryMs = memoryMs;
    this.#maxNames = maxNames;
  }

  get size(): number {
    return this.#names.size;
  }

  /** Adds a tombstone for a member that is about to be reaped. */
  remember(member: Member, now: number): void {
    if (member.generation === undefined || this.#maxNames === 0) return;
    this.#names.delete(member.name);
    this.#names.set(member.name, {
      generation: member.generation,
      incarnation: member.incarnation,
      until: now + this.#memoryMs,
      verifyAgainAt: -Infinity,
    });
    for (const [name, tombstone] of this.#names) {
      if (this.#names.size <= this.#maxNames && tombstone.until > now) break;
      this.#names.delete(name);
    }
  }

  /** Removes the tombstone of a node that proved to be alive. */
  forget(name: string): void {
    this.#names.delete(name);
  }

  /**
   * Checks an alive message. A higher generation or incarnation can come only from the node itself,
   * and is admitted. The same incarnation may be stale or belong to a partitioned node, so the node
   * is pinged, at most once per `verifyEveryMs`. So is an older generation, which may still run after
   * a duplicate name or a clock rollback.
   */
  check(
    update: {
      readonly name: string;
      readonly generation: number | undefined;
      readonly incarnation: number;
    },
    options: { readonly now: number; readonly verifyEveryMs: number },
  ): TombstoneDecision {
    const tombstone = this.#names.get(update.name);
    if (tombstone === undefined || update.generation === undefined) return "admit";
    if (
      tombstone.until <= options.now || update.generation > tombstone.generation ||
      (update.generation === tombstone.generation && update.incarnation > tombstone.incarnation)
    ) {
      this.#names.delete(update.name);
      return "admit";
    }
    if (options.now < tombstone.verifyAgainAt) return "stale";
    tombstone.verifyAgainAt = options.now + options.verifyEveryMs;
    return "verify";
  }
}
