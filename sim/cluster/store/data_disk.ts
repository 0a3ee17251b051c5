import type { OpenDisk } from "../../../cluster/store/server/persistence.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { filesOn } from "../../../raft/wal/_harness_files.ts";
import type { FileSystem } from "../../../kit/files/file_system.ts";
import { drawnCrash, SimDisk } from "../../disk/disk.ts";

/** The data disk of one member. Syncs take time, and unsynced writes may be lost or torn at the next start. */
export class DataDisk {
  #disk: SimDisk | undefined;
  /** The code with which writes (`ENOSPC`) or syncs (`EIO`) fail now. */
  failure: "ENOSPC" | "EIO" | undefined;

  /** `undefined` while it is empty. */
  get disk(): SimDisk | undefined {
    return this.#disk;
  }

  /** The files as they are now, without latency. A process must have opened them before. */
  get files(): FileSystem {
    return filesOn(this.#disk!);
  }

  /** Deletes all files. */
  empty(): void {
    this.#disk = undefined;
  }

  /** Takes a volume snapshot and returns a function that restores it. */
  snapshot(): () => void {
    const copy = this.#disk?.fork();
    return () => this.#disk = copy?.fork();
  }

  /** Opens the disk for the member's next process. */
  opener(random: Prng): OpenDisk {
    return (clock) => {
      const disk = this.#disk ??= new SimDisk(random);
      this.failure = undefined;
      disk.fault = ({ type }) =>
        type === (this.failure === "EIO" ? "sync" : "write") ? this.failure : undefined;
      if (random() < 0.8) disk.crash(drawnCrash(random)); // otherwise a process crash, not a power failure
      return withSyncLatency(filesOn(disk), clock, random() < 0.5 ? 0.25 : 40 * random());
    };
  }
}

/** Delays syncs. A sync never happens if its process is killed during the delay. */
function withSyncLatency(files: FileSystem, clock: Clock, syncMs: number): FileSystem {
  const wait = () => new Promise<void>((resolve) => void clock.setTimer(syncMs, resolve));
  return {
    ...files,
    syncDirectory: (path) => wait().then(() => files.syncDirectory(path)),
    async open(path, mode) {
      const { writeInline: _, syncInline: __, ...file } = await files.open(path, mode);
      return { ...file, sync: () => wait().then(() => file.sync()) };
    },
  };
}
