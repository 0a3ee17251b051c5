import { misuse, settle } from "../kit/pure/options.ts";
import type { ObjectsOptions, Self } from "./types.ts";
import { assertName } from "./values.ts";

/** The validated arguments of `objects()`. */
export interface Kind extends Required<ObjectsOptions> {
  readonly name: string;
  readonly make: (self: Self) => unknown;
}

/** Validates the arguments of `objects()`. @throws {TypeError | RangeError} */
export function kindOf(name: string, make: Kind["make"], options: ObjectsOptions): Kind {
  const action = "declare objects";
  assertName(action, "kind", name);
  const settings = settle<Required<ObjectsOptions>>(action, options, {
    storage: true,
    idleMs: 60_000,
    sockets: "close",
    keysInMetrics: false,
  });
  const { idleMs, sockets } = settings;
  if (typeof make !== "function") {
    throw new TypeError(misuse(action, "'make' must be a function", make));
  }
  for (const flag of ["storage", "keysInMetrics"] as const) {
    if (typeof settings[flag] === "boolean") continue;
    throw new TypeError(misuse(action, `'${flag}' must be true or false`, settings[flag]));
  }
  if (typeof idleMs !== "number" || !(idleMs >= 1)) {
    throw new RangeError(misuse(action, "'idleMs' must be a number of at least 1", idleMs));
  }
  if (sockets !== "close" && sockets !== "resend") {
    throw new TypeError(misuse(action, `'sockets' must be "close" or "resend"`, sockets));
  }
  return { ...settings, name, make };
}
