/**
 * Assertions of the cores' invariants. They are always on. Only a bug in this library can fail one:
 * input from users, peers and disks is validated and refused, never asserted. Where a
 * number may come from a damaged record, `!(a < b)` stands for `a >= b`, since it also passes `NaN`.
 *
 * @module
 */
import { AssertionError } from "@std/assert";

/** A core has broken one of its own invariants, so its state cannot be trusted. */
export class InvariantError extends AssertionError {
  override readonly name = "InvariantError";
  /** Whether the component that it belongs to has dealt with it, so that it concerns no other. */
  isClaimed: boolean = false;
}

/** Records that the caller deals with an error, if that is a failed assertion. */
export function claim(error: unknown): void {
  if (error instanceof InvariantError) error.isClaimed = true;
}

let latest: InvariantError | undefined;

/**
 * @param invariant What must hold. A constant, so that a passing check allocates nothing.
 * @throws {InvariantError} When it does not.
 */
export function assert(holds: boolean, invariant: string): asserts holds {
  if (!holds) fail(invariant);
}

function fail(invariant: string): never {
  latest = new InvariantError(
    `Assertion failed: ${invariant}. This is a bug in @ck/cluster: please report it`,
  );
  throw latest;
}

/** The latest failure on this thread, so that members and the simulator also see those that a driver catches. */
export function latestFailedAssertion(): InvariantError | undefined {
  return latest;
}
