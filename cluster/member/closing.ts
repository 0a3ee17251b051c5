/**
 * The start of a member's shutdown, as its application sees it on either thread.
 *
 * @module
 */
import { StoppedError } from "../../kit/stopped_error.ts";
import type { Internals } from "./internals.ts";

function controllerOf({ part }: Pick<Internals, "part">): AbortController {
  return part("closing", () => new AbortController());
}

/** Aborts at the process's signal, or at `close()` or `leave()`. */
export function closingOf(internals: Pick<Internals, "part">): AbortSignal {
  return controllerOf(internals).signal;
}

/** Aborts {@link closingOf}. */
export function announceClosing(internals: Pick<Internals, "part">): void {
  controllerOf(internals).abort(new StoppedError("continue"));
}
