import type { Parts } from "./parts.ts";

/** Replication lag, in rounds, above which to warn. Most writes take fewer than ten. */
const MAX_MISSING_ROUNDS = 30;

/**
 * Warns about approaching limits and replication lag. A warning repeats only after its condition
 * has cleared.
 */
export class Warnings {
  readonly #parts: Pick<Parts, "settings" | "turn" | "self" | "table" | "pager">;
  readonly #active = new Set<string>();

  constructor(parts: Pick<Parts, "settings" | "turn" | "self" | "table" | "pager">) {
    this.#parts = parts;
  }

  /** Checks every condition. Called once per sweep, because it scans all nodes. */
  check(): void {
    const { settings: { maxPacketBytes, maxKeys, maxNodeBytes }, self, pager } = this.#parts;
    const { liveKeys } = self.record;
    const half = maxPacketBytes / 2;
    this.#warnIf(
      "digest",
      pager.bytesUpTo(half) > half,
      () =>
        `A digest of all ${pager.known} nodes takes ${pager.bytes} bytes, and maxPacketBytes is ${maxPacketBytes}: digests that do not fit are paged, which slows failure detection`,
    );
    this.#warnIf(
      "keys",
      liveKeys > maxKeys / 2,
      () => `The node has ${liveKeys} keys, and maxKeys is ${maxKeys}`,
    );
    this.#warnIf(
      "bytes",
      self.liveBytes > maxNodeBytes / 2,
      () =>
        `The node's keys and values have ${self.liveBytes} bytes, and maxNodeBytes is ${maxNodeBytes}`,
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
    this.#warnIf(
      "age",
      rounds > MAX_MISSING_ROUNDS,
      () =>
        `Replication from ${worst} lags other nodes by ${rounds} rounds: the write rate exceeds the network's capacity, or packet loss is high`,
    );
  }

  #warnIf(subject: string, holds: boolean, detail: () => string): void {
    if (!holds) this.#active.delete(subject);
    else if (!this.#active.has(subject)) {
      this.#active.add(subject);
      this.#parts.turn.emit({ type: "warning", subject, detail: detail() });
    }
  }
}
