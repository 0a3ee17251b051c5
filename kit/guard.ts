/**
 * Keeps errors in user callbacks from becoming uncaught exceptions or unhandled rejections.
 *
 * @module
 */

/** Calls a callback that nobody awaits. What it throws or rejects with goes to `onError`. */
export function callGuarded(callback: () => unknown, onError: (error: unknown) => void): void {
  try {
    const result = callback() as PromiseLike<unknown> | null | undefined;
    if (typeof result?.then === "function") result.then(undefined, onError);
  } catch (error) {
    onError(error);
  }
}

/** On Deno, `@types/node` gives `EventListener` a second signature, whose `Event` is not Deno's. */
type Listener = ((event: Event) => unknown) | { handleEvent(event: Event): unknown };

/** Guards every listener that is added to `target` from now on. A `try` around `dispatchEvent()` would not see their errors. */
export function guardListeners(
  target: EventTarget,
  onError: (error: unknown, type: string) => void,
): void {
  // One wrapper per listener preserves deduplication and removal.
  const wrappers = new WeakMap<Listener, Listener>();
  const wrap = (listener: Listener): Listener => {
    if (Object(listener) !== listener) return listener; // the runtime ignores or rejects it
    const wrapper = wrappers.get(listener) ?? ((event: Event) =>
      callGuarded(
        () =>
          typeof listener === "function"
            ? listener.call(target, event)
            : listener.handleEvent(event),
        (error) => onError(error, event.type),
      ));
    wrappers.set(listener, wrapper);
    return wrapper;
  };
  const override = (method: "addEventListener" | "removeEventListener", map: typeof wrap) => {
    const inherited = target[method].bind(target);
    Object.defineProperty(target, method, {
      configurable: true,
      writable: true,
      value: (type: string, listener: Listener, options?: boolean | AddEventListenerOptions) =>
        inherited(type, map(listener) as EventListener, options),
    });
  };
  override("addEventListener", wrap);
  override("removeEventListener", (listener) => wrappers.get(listener) ?? listener);
}

/** Creates a controller for a signal that user code receives: its listeners and `onabort` are guarded. */
export function guardedAbortController(onError: (error: unknown) => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  guardListeners(signal, onError);
  let handler: AbortSignal["onabort"] = null;
  const callHandler = (event: Event) => handler?.call(signal, event);
  Object.defineProperty(signal, "onabort", {
    configurable: true,
    get: () => handler,
    set(value) {
      handler = typeof value === "function" ? value : null;
      signal.addEventListener("abort", callHandler);
    },
  });
  return controller;
}
