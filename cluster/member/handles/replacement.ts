import type { HostInternals } from "../internals.ts";

/** Aborted when a hot reload begins to replace the member, which still serves calls then. */
export function replacementOf(internals: HostInternals): AbortController {
  return internals.part("replacement", () => new AbortController());
}
