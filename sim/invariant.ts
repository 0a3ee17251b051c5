import type { Bounds } from "./protocol.ts";
import type { Facts, Watcher } from "./observation.ts";

/** The inputs of a protocol-independent invariant. */
export interface InvariantContext {
  /** The actual state of the cluster. */
  readonly facts: Facts;
  /** The protocol's time bounds. */
  readonly bounds: Bounds;
}

/** Creates a watcher that throws a `ViolationError` as soon as the invariant is violated. */
export type Invariant = (context: InvariantContext) => Watcher;
