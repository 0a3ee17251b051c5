import type { Internals } from "../cluster/internals.ts";
import { Host } from "./host.ts";
import { metricsOf } from "./metrics.ts";

/** What a member has once for all its kinds. */
export interface ObjectsPart {
  readonly kinds: Set<string>;
  /** From its start on. */
  host?: Host;
}

/** For `Internals.part`. */
export function objectsPart({ onStart: withEngine, addMetrics }: Internals): ObjectsPart {
  const part: ObjectsPart = { kinds: new Set() };
  withEngine((context) => {
    part.host = new Host(context);
    context.watchers.subscribe(() => {}, addMetrics(metricsOf(part.host)));
  });
  return part;
}
