// @ts-nocheck: test code
/**
 * File log stores on simulated disks.
 *
 * @module
 */
import { SimDisk } from "../../sim/disk/disk.ts";
import type { LockOwner, ProcessTable } from "../../kit/lock/process_table.ts";
import { Streams } from "../../kit/pure/prng.ts";
import { filesOn } from "./_harness_files.ts";
import { FileLogStore, type FileLogStoreOptions } from "./file_log_store.ts";

/** The options shared by all test stores. */
export const baseOptions = { cluster: "c", nodeId: "a", segmentBytes: 4096, reserveBytes: 0 };

/** A fake process table. */
export class Machine implements ProcessTable {
  static #locks = 0;
  readonly alive = new Set<number>();
  pid = 1;
  boot = "boot-1";
  readonly #nonces = new Set<string>();

  self(): Promise<LockOwner> {
    this.alive.add(this.pid);
    const nonce = `${++Machine.#locks}`.padStart(9, "0");
    this.#nonces.add(nonce);
    return Promise.resolve({ pid: this.pid, began: "", boot: this.boot, nonce });
  }

  /** Owners registered with another instance count as dead. */
  runs({ pid, boot, nonce }: LockOwner): Promise<boolean> {
    return Promise.resolve(boot === this.boot && this.alive.has(pid) && this.#nonces.has(nonce));
  }

  pause(): Promise<void> {
    return Promise.resolve();
  }
}

/** An empty disk. */
export const newDisk = (): SimDisk => new SimDisk(new Streams(1).named("disk"));

/** The store in `d/` of a disk. */
export function onDisk(
  disk: SimDisk,
  options: Partial<FileLogStoreOptions> = {},
  processes: ProcessTable = new Machine(),
): FileLogStore {
  return new FileLogStore({
    ...baseOptions,
    directory: "d",
    files: filesOn(disk),
    processes,
    ...options,
  });
}
