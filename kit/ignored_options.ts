import { defaultLogger, LogThrottle } from "./logger.ts";
import { hintFor } from "./pure/options.ts";

const logged = /* @__PURE__ */ new LogThrottle(Infinity);

/**
 * Warns once about each unknown option of a factory or a method. It replaces `assertKnown()` where earlier
 * releases accepted such options, so that those programs still run.
 */
export function warnIgnored(
  factory: string,
  options: unknown,
  known: readonly string[] = [],
): void {
  if (typeof options !== "object" || options === null) return;
  // Unlike `Object.keys`, this allocates nothing, which matters in calls such as `propose`.
  for (const name in options) {
    if (known.includes(name) || !Object.hasOwn(options, name)) continue;
    if (logged.pass(`${factory} ${name}`, 0) === undefined) continue;
    const rule = known.length === 0 ? "it takes no options" : `known are ${known.join(", ")}`;
    defaultLogger(false).warn(
      `${factory}() ignores the option '${name}': ${rule}${hintFor(name, known, "")}`,
    );
  }
}
