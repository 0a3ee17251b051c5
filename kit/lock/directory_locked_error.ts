/** Details of a lock's holder, other than its process id. */
export interface DirectoryHolder {
  /** The machine or container that the process runs on. */
  readonly host?: string;
  /** The reason why the process's liveness is unknown. */
  readonly doubt?: unknown;
  /** The lock's file, to be deleted by hand if the process is known to be gone. */
  readonly file?: string;
}

/** Another process uses the directory, or may use it. */
export class DirectoryLockedError extends Error {
  /** Identifies the error across realms. */
  override readonly name = "DirectoryLockedError";
  /** The directory. */
  readonly directory: string;
  /** The holder's process id on its own machine or container; 0 when unknown. */
  readonly pid: number;
  /** The machine or container that the process runs on; empty when unknown. */
  readonly host: string;

  /**
   * Creates the error.
   *
   * @param directory The directory.
   * @param pid The process that holds it.
   * @param holder Further details of that process.
   */
  constructor(directory: string, pid: number, { host = "", doubt, file }: DirectoryHolder = {}) {
    const who = `process ${pid}${host === "" ? "" : ` on ${host}`}`;
    super(
      doubt === undefined
        ? `Cannot open ${directory} as ${who} uses it`
        : `Cannot open ${directory} as ${who} may use it, which cannot be told: ${
          doubt instanceof Error ? doubt.message : doubt
        }. If that process is gone, delete ${file}`,
      doubt === undefined ? {} : { cause: doubt },
    );
    this.directory = directory;
    this.pid = pid;
    this.host = host;
  }
}
