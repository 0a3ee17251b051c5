import type { Aside } from "../../coordination/storage/aside.ts";
import type { FileSystem } from "../../../kit/files/file_system.ts";
import type { Logger } from "../../../kit/logger.ts";
import type { Journal } from "../wal/journal.ts";
import { type Tail, writeTails } from "../wal/tails.ts";

/** Options of {@link SavedTails}. */
export interface SavedTailsOptions {
  readonly journal: Pick<Journal, "writeAfter">;
  readonly aside: Aside;
  readonly files: FileSystem;
  readonly logger: Logger;
}

const WHY =
  "the cluster has continued without these writes, which this member did not see committed";

/** Saves tails in `aside/tail-N`. Those that arrive while a folder waits for the disk share it. */
export class SavedTails {
  readonly #options: SavedTailsOptions;
  #waiting: Tail[] | undefined;

  constructor(options: SavedTailsOptions) {
    this.#options = options;
  }

  /** The journal writes no later record before the tail is on the disk. */
  save(lineage: string, tail: Tail): void {
    if (this.#waiting?.every(({ partition }) => partition !== tail.partition)) {
      return void this.#waiting.push(tail);
    }
    const { journal, aside, files, logger } = this.#options;
    const tails = this.#waiting = [tail];
    journal.writeAfter(async () => {
      if (this.#waiting === tails) this.#waiting = undefined;
      const folder = await aside.keep(
        "tail",
        WHY,
        (directory) => writeTails({ files, directory }, lineage, tails),
      );
      logger.warn(
        `uncommitted writes are saved in ${folder}, as the cluster has continued without them: no caller saw them succeed, unless a disk was restored or lost`,
        { partitions: tails.map(({ partition }) => partition) },
      );
    });
  }
}
