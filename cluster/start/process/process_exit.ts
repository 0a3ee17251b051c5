import process from "node:process";
import timers from "node:timers";

/** `isCertain` is false for an uncaught error on Deno, which a listener that was just added may still handle. */
type ExitListener = (isCertain: boolean) => void;

const ERROR_EVENTS = ["error", "unhandledrejection"];
const REORDER_INTERVAL_MS = 250;

/** Each with its callback for an exit that did not happen. */
const listeners = new Map<ExitListener, () => void>();
let unlisten: (() => void) | undefined;

/**
 * Calls back when the process exits, or ends by an uncaught error. Returns a function that unregisters.
 *
 * @param onSurvival Called if the process goes on after an exit that was not certain.
 */
export function onProcessExit(listener: ExitListener, onSurvival: () => void): () => void {
  listeners.set(listener, onSurvival);
  unlisten ??= listen();
  return () => {
    if (!listeners.delete(listener) || listeners.size > 0) return;
    unlisten?.();
    unlisten = undefined;
  };
}

/** Calls the listeners for an end that the runtime does not report, as by a signal. */
export function notifyExit(): void {
  notify(true);
}

function notify(isCertain: boolean): void {
  for (const [listener, onSurvival] of [...listeners]) {
    callQuietly(() => listener(isCertain));
    if (!isCertain) timers.setTimeout(() => callQuietly(onSurvival), 0);
  }
}

function callQuietly(callback: () => void): void {
  try {
    callback();
  } catch {
    // It must not replace the program's own error or exit code.
  }
}

/** Deno runs `exit` listeners neither for `Deno.exit()` nor for an uncaught error. */
function listen(): () => void {
  if (!("Deno" in globalThis)) {
    process.on("exit", notifyExit);
    return () => process.off("exit", notifyExit);
  }
  const onError = (defaultPrevented: boolean) => {
    if (!defaultPrevented && process.listenerCount("uncaughtException") === 0) notify(false);
  };
  const remove = () => ERROR_EVENTS.forEach((type) => removeEventListener(type, onEvent));
  // The listeners of `process` get a rejection after those of the global scope.
  const onEvent = ({ type, defaultPrevented }: Pick<Event, "type" | "defaultPrevented">) => {
    if (type === "error" || process.listenerCount("unhandledRejection") === 0) {
      onError(defaultPrevented);
    }
  };
  // Only the last listener sees whether the program has handled an error.
  const moveLast = () => {
    remove();
    for (const type of ERROR_EVENTS) addEventListener(type, onEvent);
  };
  const reorder = timers.setInterval(moveLast, REORDER_INTERVAL_MS).unref();
  moveLast();
  addEventListener("unload", notifyExit);
  return () => {
    timers.clearInterval(reorder);
    remove();
    removeEventListener("unload", notifyExit);
  };
}
