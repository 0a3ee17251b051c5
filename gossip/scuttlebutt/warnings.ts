import type { Parts } from "./parts.ts";

/** Rounds for which a write may be known elsewhere and missing here: most take less than ten. */
const MAX_MISSING_ROUNDS = 30;

/**
 * Warns about approaching limits and replication lag. A warning repeats only after its condition
 * has cleared.
 */
export class Warnings {
  readonly #parts: Pick<Parts, "settings" | "turn" | "self" | "table" | "pager">;
  readonly #told = new Set<string>();

  constructor(parts: Pick<Parts, "settings" | "turn" | "self" | "table" | "pager">) {
    this.#parts = parts;
  }

  /** Checks every condition. Called once per sweep, because it scans all nodes. */
  check(): void {
    const { settings: { maxPacketBytes, maxKeys, maxNodeBytes }, self, pager } = this.#parts;
    const { liveKeys } = self.record;
    const half = maxPacketBytes / 2;
    this.#tell(
      "digest",
      pager.bytesUpTo(half) > half,
      () =>
        `A digest of all ${pager.known} nodes takes ${pager.bytes} bytes, and a packet has ${maxPacketBytes}: what does not fit goes by pages, and failures take longer to be found`,
    );
    this.#tell(
      "keys",
      liveKeys > maxKeys / 2,
      () => `The node has ${liveKeys} keys, and may have ${maxKeys}`,
    );
    this.#tell(
      "bytes",
      self.liveBytes > maxNodeBytes / 2,
      () => `The node's keys and values have ${self.liveBytes} bytes, and may have ${maxNodeBytes}`,
    );
    this.#missing();
  }

  /**
   * Detects replication lag, which grows when nodes write faster than packets and streams can
   * carry.
   */
  #missing(): void {
    const { turn, table } = this.#parts;
    let worst = "";
    let rounds = 0;
    for (const record of table.records) {
      // A version that no peer advertises any more was lost with its owner, which will soon be
      // marked down.
      const shown = table.isLive(record) && table.isBehind(record);
      const missing = shown ? record.missingFor(turn.round) : 0;
      if (missing <= rounds) continue;
      rounds = missing;
      worst = record.id;
    }
    this.#tell(
      "age",
      rounds > MAX_MISSING_ROUNDS,
      () =>
        `What ${worst} wrote has been known to others for ${rounds} rounds, and is still missing here: more is written than the network carries, or much of it is lost`,
    );
  }

  #tell(subject: string, holds: boolean, detail: () => string): void {
    if (!holds) this.#told.delete(subject);
    else if (!this.#told.has(subject)) {
      this.#told.add(subject);
      this.#parts.turn.emit({ type: "warning", subject, detail: detail() });
    }
  }
}
