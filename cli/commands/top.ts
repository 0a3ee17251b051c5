/**
 * `top`: the status, once a second. Fails over to the next member.
 *
 * @module
 */
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import { duration } from "../../dashboard/core/words.ts";
import type { Status } from "../../dashboard/status.ts";
import { Failure, type Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { eventsOf, screenOf } from "../screen.ts";
import { colorize, note, print, printable, printJson, releaseInput } from "../terminal.ts";

const INTERVAL_MS = 1_000;

/** Where updates go. */
interface Display {
  show(status: Status): void;
  warn(line: string): void;
  close(): void;
}

/** Runs full screen on a terminal; otherwise prints successive updates. */
export async function top(invocation: Invocation): Promise<Outcome> {
  const count = invocation.integer("count", 1, 1_000_000_000) ?? Infinity;
  const timeoutMs = invocation.timeoutMs(count < Infinity ? 60 : Infinity);
  const remote = new Remote(invocation);
  const first = await remote.status();
  const isJson = invocation.has("json");
  const isFullScreen = process.stdout.isTTY && process.stdin.isTTY && !isJson && count === Infinity;
  const display = isFullScreen ? fullScreen(first, () => remote.close()) : lineByLine(isJson);
  try {
    display.show(first);
    for (let shown = 1, lastResponseMs = performance.now(); shown < count;) {
      try {
        await pause(INTERVAL_MS, undefined, { signal: remote.signal });
        display.show(await remote.status());
        lastResponseMs = performance.now();
        shown++;
      } catch (error) {
        if (remote.signal.aborted) break;
        const unreachableMs = performance.now() - lastResponseMs;
        if (!(error instanceof Failure) || unreachableMs >= timeoutMs) throw error;
        display.warn(`No answer for ${duration(unreachableMs)}: ${error.message}`);
      }
    }
  } finally {
    display.close();
  }
  return "done";
}

function lineByLine(isJson: boolean): Display {
  return {
    show: isJson ? printJson : (status) => print([...screenOf(status), ...eventsOf(status, 5), ""]),
    warn: (line) => note([printable(line)]),
    close: () => {},
  };
}

/** Enter and leave the alternate screen, without cursor and wrapping. */
const ENTER = "\x1b[?1049h\x1b[?25l\x1b[?7l";
const LEAVE = "\x1b[?7h\x1b[?25h\x1b[?1049l";
const SCROLLING = new Map([
  ["\x1b[A", -1],
  ["k", -1],
  ["\x1b[B", 1],
  ["j", 1],
  ["\x1b[5~", -20],
  ["\x1b[6~", 20],
]);

function fullScreen(first: Status, quit: () => void): Display {
  const { stdin, stdout } = process;
  let status = first;
  let warning: string | undefined;
  let offset = 0;
  const draw = () => {
    const height = Math.max(1, (stdout.rows || 24) - 1);
    const all = [...screenOf(status), ...eventsOf(status, Infinity)];
    offset = Math.max(0, Math.min(offset, all.length - height));
    const head = warning
      ? colorize(warning, "bad")
      : colorize("Live. q ends, ↑ ↓ scroll.", "plain");
    stdout.write(`\x1b[H${[head, ...all.slice(offset, offset + height)].join("\x1b[K\r\n")}\x1b[J`);
  };
  const pressed = (chunk: unknown) => {
    if (["q", "\x03", "\x04"].some((key) => String(chunk).includes(key))) return quit();
    offset += SCROLLING.get(String(chunk)) ?? 0;
    draw();
  };
  stdin.setRawMode(true);
  stdin.on("data", pressed);
  stdout.on("resize", draw).write(ENTER);
  process.on("SIGTERM", quit).on("SIGINT", quit);
  return {
    show(next) {
      [status, warning] = [next, undefined];
      draw();
    },
    warn(line) {
      warning = line;
      draw();
    },
    close() {
      process.off("SIGTERM", quit).off("SIGINT", quit);
      stdout.off("resize", draw).write(LEAVE);
      stdin.setRawMode(false);
      releaseInput();
    },
  };
}
