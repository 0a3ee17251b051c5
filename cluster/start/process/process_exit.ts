import process from "node:process";
import timers from "node:timers";

/** `isCertain` is false for an uncaught error on Deno, which a listener that was just added may still handle. */
type ExitListener = (isCertain: boolean) => void;

const ERROR_EVENTS = ["error", "unhandledrejection"];
const REORDER_INTERVAL_MS = 250;

const listeners = new Set<ExitListener>();
let unlisten: (() => void) | undefined;

/** Calls back when the process exits, or ends by an uncaught error. Returns a function that unregisters. */
export function onProcessExit(listener: ExitListener): () => void {
  listeners.add(listener);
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
  for (const listener of [...listeners]) {
    try {
      listener(isCertain);
    } catch {
      // It must not replace the program's own error or exit code.
    }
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
  const reorder = timers.setInterval(() => {
    remove();
    for (const type of ERROR_EVENTS) addEventListener(type, onEvent);
  }, REORDER_INTERVAL_MS).unref();
  addEventListener("unload", notifyExit);
  return () => {
    timers.clearInterval(reorder);
    remove();
    removeEventListener("unload", notifyExit);
  };
}
