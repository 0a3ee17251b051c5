import type { Internals } from "../../member/internals.ts";
import { Host } from "./host.ts";
import { metricsOf } from "./metrics.ts";

/** The state that all kinds on a member share. */
export interface ObjectsPart {
  readonly kinds: Set<string>;
  /** Set when the member starts. */
  host?: Host;
}

/** For `Internals.part`. */
export function objectsPart({ onStart, addMetrics }: Internals): ObjectsPart {
  const part: ObjectsPart = { kinds: new Set() };
  onStart((context) => {
    part.host = new Host(context);

    context.watchers.subscribe(() => {}, addMetrics(metricsOf(part.host)));
  });
  return part;
}
