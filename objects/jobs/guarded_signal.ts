type Listener = EventListener | EventListenerObject;

/**
 * Passes what the listeners of a signal throw, or reject with, to `failed`. An `EventTarget` would report it as an uncaught exception, which
 * ends the process.
 */
export function guardSignal(signal: AbortSignal, failed: (error: unknown) => void): AbortSignal {
  const wrappers = new WeakMap<Listener, EventListener>();
  const wrap = (listener: Listener): Listener => {
    if (Object(listener) !== listener) return listener;
    if (!wrappers.has(listener)) {
      wrappers.set(listener, async (event) => {
        try {
          if (typeof listener === "function") await listener.call(signal, event);
          else await listener.handleEvent(event);
        } catch (error) {
          failed(error);
        }
      });
    }
    return wrappers.get(listener)!;
  };
  const guarded = (method: EventTarget["addEventListener"]): PropertyDescriptor => ({
    configurable: true,
    writable: true,
    value: (type: string, listener: Listener, options?: AddEventListenerOptions) =>
      method.call(signal, type, wrap(listener), options),
  });
  let onabort: EventListener | null = null;
  const callOnabort = (event: Event) => onabort?.call(signal, event);
  return Object.defineProperties(signal, {
    addEventListener: guarded(signal.addEventListener),
    removeEventListener: guarded(signal.removeEventListener),
    onabort: {
      configurable: true,
      get: () => onabort,
      set(handler: EventListener | null) {
        onabort = handler;
        signal.addEventListener("abort", callOnabort);
      },
    },
  });
}
