import { misuse, withDefaults } from "../../../kit/pure/options.ts";
import { ALARM_CONCURRENCY } from "./limits.ts";
import type { ObjectsOptions, Self } from "./types.ts";
import { assertName } from "./values.ts";
import { assertBoolean, assertFunction, assertRange } from "../../../kit/pure/arguments.ts";

/** The validated arguments of `objects()`. */
export interface Kind extends Required<ObjectsOptions> {
  readonly name: string;
  readonly make: (self: Self) => unknown;
}

/** Validates the arguments of `objects()`. @throws {TypeError | RangeError} */
export function kindOf(name: string, make: Kind["make"], options: ObjectsOptions): Kind {
  const action = "declare objects";
  assertName(action, "kind", name);
  const settings = withDefaults<Required<ObjectsOptions>>(action, options, {
    storage: true,
    idleMs: 60_000,
    sockets: "close",
    keysInMetrics: false,
    alarmConcurrency: ALARM_CONCURRENCY,
  });
  const { idleMs, sockets, alarmConcurrency } = settings;
  assertFunction(action, "make", make);
  for (const flag of ["storage", "keysInMetrics"] as const) {
    assertBoolean(action, flag, settings[flag]);
  }
  assertRange(action, "idleMs", idleMs, { type: "number", min: 1 });
  if (alarmConcurrency !== Infinity) {
    assertRange(action, "alarmConcurrency", alarmConcurrency, { type: "integer", min: 1 });
  }
  if (sockets !== "close" && sockets !== "resend") {
    throw new TypeError(misuse(action, `'sockets' must be "close" or "resend"`, sockets));
  }
  return { ...settings, name, make };
}
