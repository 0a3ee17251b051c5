import { defaultLogger, LogThrottle } from "./logger.ts";
import { hintFor, type OptionPlaces } from "./pure/options.ts";

const logged = /* @__PURE__ */ new LogThrottle(Infinity);

/**
 * Warns once about each unknown option of a factory. It replaces `assertKnown()` where earlier
 * releases accepted such options, so that those programs still run.
 */
export function warnIgnored(
  factory: string,
  options: unknown,
  known: readonly string[] = [],
  places?: OptionPlaces,
): void {
  if (typeof options !== "object" || options === null) return;
  for (const name of Object.keys(options)) {
    if (known.includes(name) || logged.pass(`${factory} ${name}`, 0) === undefined) continue;
    const rule = known.length === 0 ? "it takes no options" : `known are ${known.join(", ")}`;
    defaultLogger(false).warn(
      `${factory}() ignores the option '${name}': ${rule}${hintFor(name, known, "", places)}`,
    );
  }
}
