import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { hostname } from "node:os";
import { DirectoryLockedError } from "./directory_locked_error.ts";
import { isAlive, type LifeSign, type LifeSignKind, showLife } from "./life_sign.ts";
import {
  type LockOwner,
  machineProcesses,
  type ProcessTable,
  timePrefix,
} from "./process_table.ts";

/** The fields in the nonce of an owner that has a liveness marker. */
interface Mark {
  /** The marker's file name. */
  readonly file: string;
  readonly kind: LifeSignKind;
  /** The machine or container; empty when unknown. */
  readonly host: string;
}

/**
 * The owners of one directory's locks, each checked by the {@link LifeSign} beside its lock.
 * Process ids are the fallback for owners without one, including those of version 0.1.0.
 */
export class LivingOwners implements ProcessTable {
  readonly #directory: string;
  readonly #own = new Map<string, LifeSign>();
  /** Waits for other processes, in milliseconds. */
  readonly pause: () => Promise<void> = machineProcesses.pause;

  /** The directory must exist before the first method call. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Identifies this process, and creates its marker. */
  async self(): Promise<LockOwner> {
    const owner = await machineProcesses.self();
    const id = randomBytes(4).toString("hex");
    const sign = await showLife(`${this.#directory}/${signFile(id)}`);
    if (sign === undefined) return owner;
    const nonce = `${timePrefix(Date.now())}-${id}-${sign.kind}-${hostName()}`;
    this.#own.set(nonce, sign);
    return { ...owner, nonce };
  }

  /**
   * Whether the owner of a lock is running.
   *
   * @throws {DirectoryLockedError} When that cannot be determined.
   */
  async runs(owner: LockOwner): Promise<boolean> {
    const mark = markOf(owner);
    if (mark === undefined) return await machineProcesses.runs(owner);
    const file = `${this.#directory}/${mark.file}`;
    try {
      return await isAlive(mark.kind, file);
    } catch (doubt) {
      throw new DirectoryLockedError(this.#directory, owner.pid, { host: mark.host, doubt, file });
    }
  }

  /** Closes this process's marker, or removes that of a dead owner. */
  async forget(owner: LockOwner): Promise<void> {
    const own = this.#own.get(owner.nonce);
    this.#own.delete(owner.nonce);
    const mark = markOf(owner);
    if (own !== undefined) await own.end();
    else if (mark !== undefined) await rm(`${this.#directory}/${mark.file}`, { force: true });
  }
}

/** The machine or container that the owner of a lock runs on; empty when unknown. */
export function hostOf(owner: LockOwner): string {
  return markOf(owner)?.host ?? "";
}

const signFile = (id: string) => `lock-${id}`;

function markOf({ nonce }: LockOwner): Mark | undefined {
  const match = /^[0-9a-f]{12}-([0-9a-f]{8})-(socket|file)-([\w-]*)$/.exec(nonce);
  if (match === null) return undefined;
  const [, id, kind, host] = match as unknown as [string, string, LifeSignKind, string];
  return { file: signFile(id), kind, host };
}

function hostName(): string {
  try {
    return hostname().replaceAll(/[^\w-]/g, "-").slice(0, 63);
  } catch {
    return ""; // Deno without `--allow-sys`
  }
}
