import type { SimProcess } from "../../../cluster/coordination/memory/process.ts";
import type { FileSystem } from "../../../kit/files/file_system.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { filesOn } from "../../../raft/wal/_harness_files.ts";
import { drawnCrash, SimDisk } from "../../disk/disk.ts";

/** The member's directory on its disk. */
export const ROOT = "dir";

/** The disk of one machine, with all files of its member. */
export class Volume {
  readonly #random: Prng;
  disk: SimDisk;

  constructor(random: Prng) {
    this.#random = random;
    this.disk = new SimDisk(random);
  }

  /** The paths of the files under a folder of the member's directory. */
  filesIn(folder: string): readonly string[] {
    return this.disk.names.filter((name) => name.startsWith(`${ROOT}/${folder}`));
  }

  /** Replaces the disk with an empty one. */
  empty(): void {
    this.disk = new SimDisk(this.#random);
  }

  /** Loses, tears or garbles the writes that were not synced. */
  losePower(): void {
    this.disk.crash(drawnCrash(this.#random));
  }

  /** Takes a volume snapshot, which holds what a power failure would leave. */
  copy(): SimDisk {
    const copy = this.disk.fork();
    copy.crash(drawnCrash(this.#random));
    return copy;
  }

  /** The files as one process sees them, relative to its directory. No call of a dead process completes. */
  mount(sim: SimProcess, syncMs: number): FileSystem {
    const files = filesOn(this.disk);
    const at = (path: string): string => `${ROOT}/${path}`.replace(/\/\.(?=\/|$)/g, "");
    const run = <T>(act: () => Promise<T>): Promise<T> => sim.dead ? new Promise(() => {}) : act();
    const sync = (act: () => Promise<void>): Promise<void> =>
      new Promise<void>((resolve) => void sim.clock.setTimer(syncMs, resolve)).then(() => run(act));
    return {
      makeDirectory: (path) => run(() => files.makeDirectory(at(path))),
      list: (path) => run(() => files.list(at(path))),
      rename: (from, to) => run(() => files.rename(at(from), at(to))),
      remove: (path) => run(() => files.remove(at(path))),
      syncDirectory: (path) => sync(() => files.syncDirectory(at(path))),
      async open(path, mode) {
        const file = await run(() => files.open(at(path), mode));
        return {
          sizeBytes: () => run(file.sizeBytes),
          read: (buffer, offset) => run(() => file.read(buffer, offset)),
          write: (bytes, offset) => run(() => file.write(bytes, offset)),
          sync: () => sync(file.sync),
          close: () => run(file.close),
        };
      },
    };
  }
}
