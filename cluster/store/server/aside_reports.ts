import type { Aside } from "../../coordination/storage/aside.ts";
import type { Clock } from "../../../kit/clock.ts";
import { listed } from "../../../kit/pure/words.ts";
import type { Journal } from "../wal/journal.ts";

const CHECK_INTERVAL_MS = 2_000;
const REPORT_MS = 2 * CHECK_INTERVAL_MS;

/** Options of {@link AsideReports}. */
export interface AsideReportsOptions {
  readonly clock: Clock;
  /** Shows in health, for a time, the folders that are set aside without proof. */
  readonly reportAside: (folders: string, forMs: number) => void;
  /** Shows {@link AsideReports.spaceProblem} in the health of the other members, for a time. */
  readonly reportSpace: (forMs: number) => void;
}

interface Sources extends AsideReportsOptions {
  readonly journal: () => Journal | undefined;
  /** Called at each check while the disk is full. */
  readonly onFull: () => void;
}

/**
 * Names the folders that were set aside in health: those without proof until an operator has deleted
 * them, and those with damaged files while the disk takes no writes.
 */
export class AsideReports {
  readonly #aside: Aside;
  readonly #options: Sources;
  #damaged: readonly string[] = [];
  #cancel: (() => void) | undefined;
  #isClosed = false;

  constructor(aside: Aside, options: Sources) {
    this.#aside = aside;
    this.#options = options;
  }

  /** Cause and remedy, if the disk takes no writes, and `aside` takes or needs space on it. */
  spaceProblem(name: string): string | undefined {
    const { hasFailed = false, unfitCopyBytes } = this.#options.journal() ?? {};
    if (!hasFailed || this.#isClosed) return undefined;
    const folders = listed(this.#damaged, ", ");
    if (unfitCopyBytes !== undefined) {
      const mib = Math.ceil(unfitCopyBytes / 2 ** 20);
      return `${name} takes no writes until it has set aside a copy of its data, which needs ${mib} MiB of free space: enlarge the disk, or free space on it` +
        (folders && `, as by moving ${folders} away`);
    }
    return folders === ""
      ? undefined
      : `${name} keeps damaged files in ${folders}, and its disk takes no writes: if it is full, move those away`;
  }

  /** Looks now, and again for as long as there is something to report. */
  check(): void {
    const { clock, reportAside, reportSpace, journal, onFull } = this.#options;
    const lists = [this.#aside.kept(), this.#aside.damaged()].map((list) => list.catch(() => []));
    void Promise.all(lists).then(([kept, damaged]) => {
      const { hasFailed = false, isFull = false } = journal() ?? {};
      this.#damaged = damaged!;
      if (this.#isClosed || (kept!.length === 0 && !hasFailed)) return;
      if (kept!.length > 0) reportAside(listed(kept!, ", "), REPORT_MS);
      if (hasFailed) reportSpace(REPORT_MS);
      if (isFull) onFull();
      this.#cancel?.();
      this.#cancel = clock.setTimer(CHECK_INTERVAL_MS, () => this.check());
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }
}
