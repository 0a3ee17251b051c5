/** Safety: something bad happened. Liveness: something good did not happen in time. */
export type ViolationKind = "safety" | "liveness";

/** Thrown when a simulation violates an invariant. */
export class ViolationError extends Error {
  /** Identifies the error across realms, where `instanceof` fails. */
  override readonly name = "ViolationError";
  /** The name of the violated invariant, such as `converges`. */
  readonly invariant: string;
  /** Whether a safety or a liveness property was violated. */
  readonly kind: ViolationKind;

  /** Creates an error with the message `invariant: detail`. */
  constructor(invariant: string, detail: string, kind: ViolationKind = "safety") {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
    this.kind = kind;
  }
}
