import type { Admission } from "./admission.ts";
import type { Refuter } from "./refuter.ts";
import type { FailureTransitions } from "./failure_transitions.ts";
import type { AliveTransitions } from "./alive_transitions.ts";

/** The handlers of membership updates that a push/pull merge needs. */
export interface Transitions {
  readonly admission: Admission;
  readonly alive: AliveTransitions;
  readonly failures: FailureTransitions;
  readonly refuter: Refuter;
}
