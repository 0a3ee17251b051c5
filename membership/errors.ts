/**
 * The errors that callers of a node branch on.
 *
 * @module
 */
import type { AddressFailure } from "../gossip/strategy.ts";
import type { PeerState } from "../shard/peer.ts";
import { listed } from "../kit/pure/words.ts";

/**
 * An illegal state transition: only viewer → participant → terminating is allowed. The state is
 * unchanged.
 *
 * @example Usage
 * ```ts
 * import { StateTransitionError } from "@ck/cluster/membership";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new StateTransitionError("participant", "viewer");
 *
 * assertEquals([error.from, error.to], ["participant", "viewer"]);
 * ```
 */
export class StateTransitionError extends Error {
  /** For `switch` across realms. */
  override readonly name = "StateTransitionError";
  /** The state that the node is in, and stays in. */
  readonly from: PeerState;
  /** The requested state. */
  readonly to: PeerState;
  /** Creates the error for one forbidden step. */
  constructor(from: PeerState, to: PeerState) {
    super(
      `Cannot change the state as only viewer to participant and participant to terminating are allowed: ` +
        `current value is ${from}, asked for ${to}`,
    );
    this.from = from;
    this.to = to;
  }
}

/** The reason why one address could not be joined. Frozen. */
export interface JoinFailure {
  /** The address that was tried, or the name that did not resolve. */
  readonly address: string;
  /** See {@link AddressFailure}; `lookup`: the name could not be resolved. */
  readonly cause: AddressFailure["cause"] | "lookup";
  /** A one-line description. */
  readonly reason: string;
}

/**
 * None of the given addresses could be joined. The node keeps running with its current view and
 * retries in the background.
 */
export class JoinError extends Error {
  /** For `switch` across realms. */
  override readonly name = "JoinError";
  /** The addresses as they were given. */
  readonly addresses: readonly string[];
  /** The failure of each address, where known. */
  readonly failures: readonly JoinFailure[];
  /** Creates the error for the addresses that were tried. */
  constructor(
    addresses: readonly string[],
    detail: string,
    options: ErrorOptions & { readonly failures?: readonly JoinFailure[] } = {},
  ) {
    super(
      `Cannot join the cluster as none of ${listed(addresses, ", ")} answered: ${detail}`,
      options,
    );
    this.addresses = Object.freeze([...addresses]);
    this.failures = Object.freeze([...options.failures ?? []]);
  }
}

/**
 * No peer could be notified that this node is leaving. The node has still left and can no longer
 * write or join. Retry, or stop it and let peers mark it down.
 */
export class LeaveError extends Error {
  /** For `switch` across realms. */
  override readonly name = "LeaveError";
  /** The number of peers tried. */
  readonly attempted: number;
  /** Creates the error with the number of attempts. */
  constructor(attempted: number, detail: string, options?: ErrorOptions) {
    super(`Cannot leave as at least one other node must be notified: ${detail}`, options);
    this.attempted = attempted;
  }
}
