import type { PushNodeState } from "../messages.ts";
import { generationOf } from "./generation.ts";
import { ALIVE, LEFT, type Member, SUSPECT, VERSIONS } from "./member.ts";

/** The handling of an alive message: accept it, ignore it, or ping the node first. */
export type TombstoneDecision = "admit" | "stale" | "verify";

interface Tombstone {
  readonly generation: number;
  readonly incarnation: number;
  readonly hasLeft: boolean;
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
      hasLeft: member.state === LEFT,
      until: now + this.#memoryMs,
      verifyAgainAt: -Infinity,
    });
    for (const [name, tombstone] of this.#names) {
      if (this.#names.size <= this.#maxNames && tombstone.until > now) break;
      this.#names.delete(name);
    }
  }

  /**
   * Returns the leaves that the sender of these entries has missed. It could otherwise learn of a
   * reaped member's departure only from its own probes.
   */
  leavesMissingIn(entries: readonly PushNodeState[]): Iterable<PushNodeState> {
    const leaves = new Map<string, PushNodeState>();
    for (const entry of entries) {
      const tombstone = this.#names.get(entry.name);
      if (!tombstone?.hasLeft || (entry.state !== ALIVE && entry.state !== SUSPECT)) continue;
      const { generation, incarnation } = tombstone;
      if (generationOf(entry.meta) !== generation || entry.incarnation > incarnation) continue;
      leaves.set(entry.name, { ...entry, incarnation, state: LEFT, vsn: VERSIONS });
    }
    return leaves.values();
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
