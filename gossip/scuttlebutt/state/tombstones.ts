/** The last known state of a removed node. */
export interface Tombstone {
  readonly generation: number;
  readonly heartbeat: number;
  readonly left: boolean;
  readonly until: number;
}

/** Evidence that a node may be alive. */
export interface Sign {
  readonly id: string;
  readonly generation: number;
  readonly heartbeat: number;
}

/**
 * Keeps stale updates from resurrecting removed nodes. A node is readmitted with a higher
 * generation, or with a higher heartbeat unless it left. A dead node's heartbeat is bounded, so it
 * can return only finitely often.
 */
export class Tombstones {
  readonly #graves = new Map<string, Tombstone>();
  readonly #maxGraves: number;

  /** Keeps the latest `maxGraves` tombstones. */
  constructor(maxGraves: number) {
    this.#maxGraves = maxGraves;
  }

  get size(): number {
    return this.#graves.size;
  }

  /** Adds a tombstone, evicting the oldest at capacity. */
  bury(id: string, grave: Tombstone): void {
    this.#graves.delete(id);
    this.#graves.set(id, grave);
    if (this.#graves.size <= this.#maxGraves) return;
    for (const oldest of this.#graves.keys()) {
      this.#graves.delete(oldest);
      break;
    }
  }

  /** Whether a tombstone marks this evidence as stale. */
  suppresses(sign: Sign): boolean {
    const grave = this.#graves.get(sign.id);
    if (grave === undefined || sign.generation > grave.generation) return false;
    if (sign.generation < grave.generation || grave.left) return true;
    return sign.heartbeat <= grave.heartbeat;
  }

  generationOf(id: string): number | undefined {
    return this.#graves.get(id)?.generation;
  }

  /** Removes the tombstone of a readmitted node. */
  open(id: string): void {
    this.#graves.delete(id);
  }

  /** Removes expired tombstones. */
  prune(clock: number): void {
    for (const [id, { until }] of this.#graves) if (until <= clock) this.#graves.delete(id);
  }
}
