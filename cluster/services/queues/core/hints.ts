import { type Backlog, KEYED, KEYLESS } from "./commands.ts";

/**
 * A worker's hints of where tasks wait, and its choice among them. Of the partitions with the highest
 * priority, it alternates between the next in rotation with keys, and the one with the oldest keyless task.
 */
export class Hints {
  /** A claim deletes its partition's hint, so the order of insertion is that of the rotation. */
  readonly #hints = new Map<number, Backlog>();
  /** The hint that led to the last claim in each partition, if any did. */
  readonly #claimed = new Map<number, Backlog | undefined>();
  #areKeysNext = false;

  get size(): number {
    return this.#hints.size;
  }

  /** Responses arrive in any order, so a hint never hides what an earlier one announced. */
  add(partition: number, backlog: Backlog): void {
    if (backlog[0] === 0) return;
    const known = this.#hints.get(partition) ?? backlog;
    const priority = priorityOf(backlog), kinds = kindsOf(known) | kindsOf(backlog);
    if (priorityOf(known) > priority) return;
    const isMerged = priorityOf(known) === priority && kinds !== kindsOf(backlog);
    this.#hints.set(partition, isMerged ? [backlog[0], backlog[1], priority, kinds] : backlog);
  }

  /** Call before each claim. */
  delete(partition: number): void {
    this.#claimed.set(partition, this.#hints.get(partition));
    this.#hints.delete(partition);
    this.#areKeysNext = !this.#areKeysNext;
  }

  /** Call after a claim has failed. The partition goes behind the others of its priority. */
  restore(partition: number, wallMs: number): void {
    const backlog = this.#claimed.get(partition) ?? [1, wallMs];
    this.add(partition, [1, wallMs, priorityOf(backlog), kindsOf(backlog)]);
  }

  /** The partition to claim from. */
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
