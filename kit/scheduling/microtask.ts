const RESOLVED = Promise.resolve();

/** `queueMicrotask`, which Jest's fake timers replace with a queue that never runs by itself. */
export function microtask(act: () => void): void {
  void RESOLVED.then(act);
}
