/** One write. Its value is unique. */
export interface LedgerWrite {
  readonly key: string;
  readonly value: string;
  /** A restore can lower it to that of the write which is left in its place. */
  invokedMs: number;
  /** `Infinity` until it is acknowledged. */
  acknowledgedMs: number;
  /** Whether an undetectably older directory may have made the cluster stop serving it. */
  isExcused: boolean;
}

/** The writes of a run, for the check that none of those that were acknowledged is destroyed. */
export class Ledger {
  readonly #writes = new Map<string, LedgerWrite[]>();

  add(key: string, value: string, nowMs: number): LedgerWrite {
    const write = { key, value, invokedMs: nowMs, acknowledgedMs: Infinity, isExcused: false };
    this.#writes.set(key, [...this.#writes.get(key) ?? [], write]);
    return write;
  }

  /** Excuses the acknowledged writes of some keys. */
  excuse(isAffected: (key: string) => boolean): void {
    for (const write of this.#acknowledged()) write.isExcused ||= isAffected(write.key);
  }

  /** Excuses the writes that were acknowledged after a time. */
  excuseSince(sinceMs: number): void {
    for (const write of this.#acknowledged()) write.isExcused ||= write.acknowledgedMs > sinceMs;
  }

  /** Forgets each write that a restore has destroyed, unless one that may have replaced it is stored. */
  forgetAllBut(stored: ReadonlySet<string>): void {
    const remains = this.#acknowledged().map((write) =>
      [write, this.#heirsOf(write).findLast(({ value }) => stored.has(value))] as const
    );
    for (const [write, heir] of remains) {
      if (heir === undefined) write.acknowledgedMs = Infinity;
      // The heir may really be older, and then any write that has replaced it will do.
      else write.invokedMs = Math.min(write.invokedMs, heir.invokedMs);
    }
  }

  /** The writes that were acknowledged by now. Call it before reading the entries for {@link audit}. */
  due(): readonly LedgerWrite[] {
    return this.#acknowledged();
  }

  /**
   * Checks that each write, or one that may have replaced it, is served. An excused write may be in
   * a member's files instead, and is then forgotten, since an operator may delete those.
   *
   * @returns The violation, if any, and the number of writes that are only in files.
   */
  audit(
    due: readonly LedgerWrite[],
    served: ReadonlyMap<string, string>,
    stored: ReadonlySet<string>,
  ): { readonly violation?: string; readonly setAside: number } {
    const setAside: LedgerWrite[] = [];
    for (const write of due) {
      const { key, value, isExcused } = write;
      const heirs = this.#heirsOf(write);
      if (heirs.some((one) => one.value === served.get(key))) continue;
      const what = `the acknowledged write of ${value} to ${key}`;
      if (!isExcused) return { violation: `${what} is lost`, setAside: 0 };
      if (!heirs.some((one) => stored.has(one.value))) {
        return { violation: `${what} is not served, and in no member's files`, setAside: 0 };
      }
      setAside.push(write);
    }
    for (const write of setAside) write.acknowledgedMs = Infinity;
    return { setAside: setAside.length };
  }

  /** A write, and those that may have replaced it. */
  #heirsOf({ key, invokedMs }: LedgerWrite): LedgerWrite[] {
    return this.#writes.get(key)!.filter((one) => one.acknowledgedMs >= invokedMs);
  }

  #acknowledged(): LedgerWrite[] {
    return [...this.#writes.values()].flat().filter((one) => one.acknowledgedMs < Infinity);
  }
}
