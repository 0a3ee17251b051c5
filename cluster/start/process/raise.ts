/**
 * Ends the process by the signal that a member has handled.
 *
 * `deno --watch` calls the SIGTERM listeners without a real signal, and discards the program 500 ms
 * later. A real signal would end the watcher, so it is raised only if the program outlives that.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { constants } from "node:os";
import { systemClock } from "../../../kit/clock.ts";
import { isGranted } from "../../../kit/environment.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";

const WATCHER_GRACE_MS = 500;
const COMMAND_LINE = "/proc/self/cmdline";

/** When this process last received SIGTERM. */
let sigtermMs: number | undefined;

/** Takes each signal that a member receives. */
export function noteSignal(signal: NodeJS.Signals): void {
  if (signal === "SIGTERM") sigtermMs = performance.now();
}

/**
 * After SIGTERM, waits until a watcher would have discarded the program. A start that the signal has
 * interrupted rejects only then, since the watcher would print its error.
 */
export async function outliveWatcher(): Promise<void> {
  if (sigtermMs === undefined || !mayBeWatched()) return;
  await pause(systemClock(), Math.max(0, sigtermMs + WATCHER_GRACE_MS - performance.now()));
  await pause(systemClock(), 100); // after a stall, the watcher's overdue timer fires first
}

export async function raise(signal: NodeJS.Signals): Promise<void> {
  const { process } = globalThis;
  if (signal === "SIGTERM") await outliveWatcher();
  // Linux ignores an unhandled signal to process 1, and Windows has no exit by a signal.
  if (process.pid === 1 || process.platform === "win32") {
    process.exit(128 + constants.signals[signal]);
  }
  process.kill(process.pid, signal);
}

/** Whether this is `bun --watch`, which replaces the process as soon as the SIGTERM listeners return. */
export function isWatchedByBun(): boolean {
  return "Bun" in globalThis && globalThis.process.execArgv.includes("--watch");
}

/** Deno has no API for its own flags, so only Linux can rule a watcher out. */
function mayBeWatched(): boolean {
  if (!("Deno" in globalThis)) return false;
  try {
    return !isGranted({ name: "read" }) || /watch|hmr/.test(readFileSync(COMMAND_LINE, "utf8"));
  } catch {
    return true;
  }
}
