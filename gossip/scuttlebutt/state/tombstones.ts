/** The last known state of a removed node. */
export interface Tombstone {
  readonly generation: number;
  readonly heartbeat: number;
  readonly left: boolean;
  readonly until: number;
}

/** Evidence that a node may be alive. */
export interface Evidence {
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
  readonly #tombstones = new Map<string, Tombstone>();
  readonly #capacity: number;

  /** Keeps the latest `maxGraves` tombstones. */
  constructor(maxGraves: number) {
    this.#capacity = maxGraves;
  }

  get size(): number {
    return this.#tombstones.size;
  }

  /** Adds a tombstone, evicting the oldest at capacity. */
  add(id: string, tombstone: Tombstone): void {
    this.#tombstones.delete(id);
    this.#tombstones.set(id, tombstone);
    if (this.#tombstones.size <= this.#capacity) return;
    for (const oldest of this.#tombstones.keys()) {
      this.#tombstones.delete(oldest);
      break;
    }
  }

  /** Whether a tombstone marks this evidence as stale. */
  suppresses(evidence: Evidence): boolean {
    const tombstone = this.#tombstones.get(evidence.id);
    if (tombstone === undefined || evidence.generation > tombstone.generation) return false;
    if (evidence.generation < tombstone.generation || tombstone.left) return true;
    return evidence.heartbeat <= tombstone.heartbeat;
  }

  generationOf(id: string): number | undefined {
    return this.#tombstones.get(id)?.generation;
  }

  /** Removes the tombstone of a readmitted node. */
  delete(id: string): void {
    this.#tombstones.delete(id);
  }

  /** Removes expired tombstones. */
  prune(clock: number): void {
    for (const [id, { until }] of this.#tombstones) if (until <= clock) this.#tombstones.delete(id);
  }
}
