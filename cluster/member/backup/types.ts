/** How far a backup or a restore has come. Frozen. */
export interface BackupProgress {
  /** Entries of stores and objects, alarms and jobs. */
  readonly entries: number;
  /** Bytes of the compressed stream. */
  readonly bytes: number;
}

/** Options of `backup()` and `restore()`. */
export interface BackupOptions {
  /** Ends the call with the signal's reason. An aborted restore deletes what it has loaded. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each part. If it throws, the call fails with that error. */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined;
}
