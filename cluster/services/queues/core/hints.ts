import { type Backlog, KEYED, KEYLESS } from "./commands.ts";

/**
 * Holds a worker's hints, at most one for each partition, and chooses where it claims next.
 *
 * Only the partitions with the highest priority are candidates. Among them, claims alternate
 * between the next partition in rotation that has tasks with keys, and the partition with the
 * oldest task without a key. Neither kind can therefore starve the other.
 */
export class Hints {
  /**
   * The map's order is the rotation, since a claim deletes its partition's hint and the next hint
   * is inserted at the end.
   */
  readonly #hints = new Map<number, Backlog>();
  /** The hint that led to the last claim in each partition, for {@link restore}. */
  readonly #claimed = new Map<number, Backlog | undefined>();
  #areKeysNext = false;

  get size(): number {
    return this.#hints.size;
  }

  /**
   * Records a hint. Responses arrive in any order, so it never lowers the priority of the
   * partition's present hint, and at the same priority it keeps the kinds of both.
   */
  add(partition: number, backlog: Backlog): void {
    if (backlog[0] === 0) return;
    const known = this.#hints.get(partition) ?? backlog;
    const priority = priorityOf(backlog), kinds = kindsOf(known) | kindsOf(backlog);
    if (priorityOf(known) > priority) return;
    const isMerged = priorityOf(known) === priority && kinds !== kindsOf(backlog);
    this.#hints.set(partition, isMerged ? [backlog[0], backlog[1], priority, kinds] : backlog);
  }

  /** Removes a partition's hint, and gives the other kind its turn. Call it before each claim. */
  delete(partition: number): void {
    this.#claimed.set(partition, this.#hints.get(partition));
    this.#hints.delete(partition);
    this.#areKeysNext = !this.#areKeysNext;
  }

  /**
   * Brings back the hint of a claim that has failed. The partition goes behind the others of its
   * priority, so that an unreachable leader holds none of them up.
   */
  restore(partition: number, wallMs: number): void {
    const backlog = this.#claimed.get(partition) ?? [1, wallMs];
    this.add(partition, [1, wallMs, priorityOf(backlog), kindsOf(backlog)]);
  }

  /** Returns the partition to claim from, and the number of ready tasks that its hint names. */
  next(
    except: { has(partition: number): boolean },
  ): [partition: number, count: number] | undefined {
    let highest = -Infinity, oldestMs = Infinity, keyed = -1, keyless = -1;
    this.#hints.forEach((backlog, partition) => {
      const priority = priorityOf(backlog), kinds = kindsOf(backlog);
      if (priority < highest) return;
      const isHigher = priority > highest;
      const isNextKeyed = (kinds & KEYED) !== 0 && (isHigher || keyed < 0);
      const isOldest = (kinds & KEYLESS) !== 0 && (isHigher || backlog[1] < oldestMs);
      if (!(isNextKeyed || isOldest) || except.has(partition)) return;
      if (isHigher) {
        highest = priority;
        oldestMs = Infinity;
        keyed = keyless = -1;
      }
      if (isNextKeyed) keyed = partition;
      if (!isOldest) return;
      keyless = partition;
      oldestMs = backlog[1];
    });
    const partition = keyless < 0 || (keyed >= 0 && this.#areKeysNext) ? keyed : keyless;
    return partition < 0 ? undefined : [partition, this.#hints.get(partition)![0]];
  }
}

function priorityOf(backlog: Backlog): number {
  return backlog.length > 2 ? backlog[2]! : 0;
}

function kindsOf(backlog: Backlog): number {
  return backlog.length > 3 ? backlog[3]! : KEYLESS;
}
