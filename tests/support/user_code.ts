/**
 * The ways in which users' code misbehaves, for the table of the places that call it.
 *
 * @module
 */

/** Throws as a busy database does. */
export function fail(): never {
  throw new Error("database is locked");
}

/** Each stands in for any method. */
export const FAULTS: Readonly<Record<string, () => unknown>> = {
  throws: fail,
  rejects: async () => await fail(),
  "throws what cannot be printed": () => {
    throw Object.create(null);
  },
  "never settles": () => new Promise(() => {}),
  "returns a wrong type": () => 7,
};

/** The target, with a method that calls `misbehave` instead while the fault is on, and counts that. */
export function misbehaving<T extends object>(
  target: T,
  method: string,
  misbehave: () => unknown,
  fault: { isOn: boolean; calls: number },
): T {
  return new Proxy(Object.create(target), {
    get(_, name) {
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== "function") return value;
      return (...args: unknown[]) =>
        name === method && fault.isOn ? (fault.calls++, misbehave()) : value.apply(target, args);
    },
  });
}
