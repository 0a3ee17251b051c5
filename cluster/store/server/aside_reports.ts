import type { Aside } from "../../coordination/storage/aside.ts";
import type { Clock } from "../../../kit/clock.ts";
import { listed } from "../../../kit/pure/words.ts";

const CHECK_INTERVAL_MS = 2_000;

/** Names the folders that were set aside without proof in health, until an operator has deleted them. */
export class AsideReports {
  readonly #aside: Aside;
  readonly #clock: Clock;
  readonly #report: (folders: string, forMs: number) => void;
  #cancel: (() => void) | undefined;
  #isClosed = false;

  constructor(aside: Aside, clock: Clock, report: (folders: string, forMs: number) => void) {
    this.#aside = aside;
    this.#clock = clock;
    this.#report = report;
  }

  /** Looks now, and again for as long as there is such a folder. */
  check(): void {
    void this.#aside.kept().catch(() => []).then((folders) => {
      if (this.#isClosed || folders.length === 0) return;
      this.#report(listed(folders, ", "), 2 * CHECK_INTERVAL_MS);
      this.#cancel?.();
      this.#cancel = this.#clock.setTimer(CHECK_INTERVAL_MS, () => this.check());
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }
}
