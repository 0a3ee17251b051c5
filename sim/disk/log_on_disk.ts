import { castagnoli, ieee } from "../../raft/wal/core/checksum.ts";
import { WalCore } from "../../raft/wal/core/core.ts";
import { recoverWal, type WalFiles, type WalRecovery } from "../../raft/wal/core/recover.ts";
import { SPARE_FILE } from "../../raft/wal/core/segment_list.ts";
import type { DiskJob } from "../../raft/wal/core/step.ts";
import type { WalEffect, WalInput, WalOptions } from "../../raft/wal/core/wal_contract.ts";
import type { SimDisk } from "./disk.ts";

type Lane = DiskJob["lane"];

/**
 * Runs the production write-ahead log synchronously on a simulated disk. The caller schedules each
 * disk step and can crash the machine between any two.
 *
 * To simulate a crash, discard this object, call `disk.crash()` and create a new one.
 */
export class LogOnDisk {
  /** The state recovered at startup. */
  readonly recovery: WalRecovery;
  readonly core: WalCore;
  readonly #disk: SimDisk;
  readonly #jobs = new Map<Lane, { readonly job: DiskJob; next: number }>();

  /**
   * Recovers the log and repairs it immediately.
   *
   * @param disk The log's directory.
   * @param options The log's settings.
   * @param found Whether a log is expected, and which snapshots there are.
   * @throws {WalCorruptError} When the log is corrupt.
   * @throws {DiskFault} When the repair fails.
   */
  constructor(disk: SimDisk, options: WalOptions, found: Omit<WalFiles, "files" | "spareBytes">) {
    this.#disk = disk;
    const spareBytes = disk.read(SPARE_FILE)?.length ?? 0;
    const files = { ...found, files: disk.files(), spareBytes };
    this.recovery = recoverWal(files, options, [ieee, castagnoli]);
    for (const step of this.recovery.repair) disk.perform(step);
    this.core = new WalCore(this.recovery.state, options);
  }

  /** Steps the core, queues its disk jobs and returns its other effects. */
  step(input: WalInput): readonly Exclude<WalEffect, { readonly type: "job" }>[] {
    const others: Exclude<WalEffect, { readonly type: "job" }>[] = [];
    for (const effect of this.core.step(input)) {
      if (effect.type === "job") this.#jobs.set(effect.job.lane, { job: effect.job, next: 0 });
      else others.push(effect);
    }
    return others;
  }

  /** Lanes with a step to perform. */
  get lanes(): readonly Lane[] {
    return [...this.#jobs.keys()].sort();
  }

  /** The step that a lane performs next. */
  pending(lane: Lane): DiskJob["steps"][number] | undefined {
    const running = this.#jobs.get(lane);
    return running?.job.steps[running.next];
  }

  /** Performs a lane's next step. If that completes or fails the job, returns the core's effects. */
  perform(lane: Lane): readonly Exclude<WalEffect, { readonly type: "job" }>[] {
    const running = this.#jobs.get(lane);
    if (running === undefined) return [];
    const { operation, steps } = running.job;
    try {
      const step = steps[running.next];
      if (step !== undefined) this.#disk.perform(step);
    } catch (error) {
      this.#jobs.delete(lane);
      return this.step({ type: "failed", operation, error });
    }
    running.next++;
    if (running.next < steps.length) return [];
    this.#jobs.delete(lane);
    return this.step({ type: "done", operation });
  }
}
