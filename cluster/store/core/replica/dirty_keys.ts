import type { ChangeLog } from "./change_log.ts";

/**
 * The keys that have a change beyond a log's commit index. Changes are indexed only when a read
 * asks, and the log must not be truncated meanwhile.
 */
export class DirtyKeys {
  readonly #log: ChangeLog;
  /** The position of each key's last indexed change. */
  readonly #positions = new Map<string, number>();
  #indexed = 0;
  /** The index is rebuilt once this position is committed, which bounds it under continuous writes. */
  #rebuildIndex = 0;

  constructor(log: ChangeLog) {
    this.#log = log;
  }

  /** Frees an index that is due to be rebuilt. No further read may come to do that. */
  trim(): void {
    if (this.#positions.size > 0 && this.#log.commitIndex >= this.#rebuildIndex) {
      this.#positions.clear();
    }
  }

  has(key: string): boolean {
    const { commitIndex, lastIndex } = this.#log;
    const positions = this.#positions;
    if (commitIndex >= this.#rebuildIndex) {
      this.trim();
      if (commitIndex === lastIndex) return false;
      this.#indexed = commitIndex;
      this.#rebuildIndex = lastIndex;
    }
    while (this.#indexed < lastIndex) {
      const { position, writes } = this.#log.at(++this.#indexed)!;
      for (const write of writes) positions.set(write[0], position);
    }
    return (positions.get(key) ?? 0) > commitIndex;
  }
}
