/**
 * Checks by process id whether a lock's owner is running on this machine.
 *
 * It cannot see other containers, or any process under Deno's restricted permissions. Locks with a
 * liveness marker do not need it.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { setTimeout } from "node:timers/promises";

/** A holder of or contender for a lock. All strings consist of letters, digits and `-`. */
export interface LockOwner {
  /** The process id. */
  readonly pid: number;
  /** The process's start time, in the system's unit; empty when unknown. */
  readonly began: string;
  /** The machine's boot id; empty when unknown. */
  readonly boot: string;
  /** Unique for each lock. Of concurrent contenders, the one with the smallest wins. */
  readonly nonce: string;
}

/** The machine's view of its processes. */
export interface ProcessTable {
  /** This process, for one lock. */
  self(): Promise<LockOwner>;
  /** Whether the owner of a lock still runs. */
  runs(owner: LockOwner): Promise<boolean>;
  /** Waits for other processes, in milliseconds. */
  pause(): Promise<void>;
  /** Called before the lock of a dead owner, or of this process, is removed. */
  forget?(owner: LockOwner): Promise<void>;
}

/** The local process table. */
export const machineProcesses: ProcessTable = {
  async self() {
    return {
      pid: process.pid,
      began: await beganAt(process.pid),
      boot: await bootId(),
      nonce: `${timePrefix(Date.now())}-${randomUUID()}`,
    };
  },
  async runs({ pid, began, boot, nonce }) {
    const thisBoot = await bootId();
    if (boot !== "" && thisBoot !== "" && boot !== thisBoot) return false;
    const found = await beganAt(pid);
    if (began !== "" && found !== "") return began === found;
    // A restarted container reuses its process ids.
    if (pid === process.pid) return nonce >= timePrefix(Date.now() - 1_000 * process.uptime());
    try {
      process.kill(pid, 0);
      return true;
    } catch (error) {
      return (error as { readonly code?: unknown }).code === "EPERM";
    }
  },
  pause: () => setTimeout(10),
};

/** Formats a time in milliseconds as a prefix that sorts chronologically. */
export function timePrefix(ms: number): string {
  return Math.floor(ms).toString(16).padStart(12, "0");
}

function bootId(): Promise<string> {
  return textOf("/proc/sys/kernel/random/boot_id");
}

/** Field 22 of `/proc/<pid>/stat`: clock ticks between the boot and the start of the process. */
async function beganAt(pid: number): Promise<string> {
  const stat = await textOf(`/proc/${pid}/stat`);
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19] ?? "";
}

async function textOf(path: string): Promise<string> {
  try {
    return (await readFile(path, "utf8")).trim();
  } catch {
    return "";
  }
}
