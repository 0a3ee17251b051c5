/**
 * Disk operations as data, performed by the file driver or the simulator.
 *
 * File names are relative to the store's directory.
 *
 * @module
 */

/** One file operation. */
export type DiskStep =
  /**
   * Writes at an offset, extending the file if needed. `bytes` is reused after the job completes.
   */
  | {
    readonly type: "write";
    readonly file: string;
    readonly offset: number;
    readonly bytes: Uint8Array;
  }
  /** Makes a file's bytes and size durable (`fdatasync`). */
  | { readonly type: "sync"; readonly file: string }
  /** Creates or replaces a zero-filled file. It must not be sparse. */
  | { readonly type: "create"; readonly file: string; readonly sizeBytes: number }
  /** Renames a file atomically, replacing any existing target. */
  | { readonly type: "rename"; readonly from: string; readonly to: string }
  /** Deletes a file if it exists. */
  | { readonly type: "remove"; readonly file: string }
  /** Makes directory entries durable. */
  | { readonly type: "syncDirectory" };

/** A sequence of steps that stops at the first failure. */
export interface DiskJob {
  /** The ID to report in `done` or `failed`. */
  readonly operation: number;
  /**
   * Callers wait for `log` jobs. Slower `background` jobs run alongside. Each lane runs one job at
   * a time.
   */
  readonly lane: "log" | "background";
  readonly steps: readonly DiskStep[];
}
