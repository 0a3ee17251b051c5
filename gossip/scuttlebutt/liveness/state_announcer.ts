import type { PeerState } from "../../../shard/peer.ts";
import type { ScuttlebuttSettings } from "../options.ts";
import type { Self } from "../state/self.ts";
import type { NodeTable } from "../state/table.ts";
import type { Turn } from "../turn.ts";

const STATES: readonly PeerState[] = Object.freeze(["viewer", "participant", "terminating"]);
/**
 * The timeout of a state change, in units of `suspicionThreshold` rounds. Detecting that all peers
 * are down takes up to two, and completes the change.
 */
const TIMEOUT_FACTOR = 3;

/** Dependencies of {@link StateAnnouncer}. */
export interface StateAnnouncerOptions {
  readonly settings: ScuttlebuttSettings;
  readonly turn: Turn;
  readonly self: Self;
  readonly table: NodeTable;
}

/** Writes state changes as internal entries, and waits until a peer has received them. */
export class StateAnnouncer {
  readonly #parts: StateAnnouncerOptions;
  #declared: { readonly operation: number; readonly version: number; readonly since: number }[] =
    [];

  constructor(options: StateAnnouncerOptions) {
    this.#parts = options;
  }

  /** Declares the next state, or fails the operation. */
  declare(operation: number, state: PeerState, fingerprint: number | undefined): void {
    const { turn, self, table } = this.#parts;
    const { record } = self;
    if (record.left || STATES.indexOf(state) !== STATES.indexOf(record.state) + 1) {
      const error = record.left
        ? "Cannot change the state as the node has left"
        : `Cannot change the state as only viewer to participant and participant to terminating are allowed: current value is ${record.state} to ${state}`;
      return turn.emit({ type: "failed", operation, cause: "illegalState", error });
    }
    const version = self.declare(state, fingerprint);
    table.list(record);
    this.#declared.push({ operation, version, since: turn.clock });
  }

  /**
   * Completes the state changes that a peer has received, or all of them if there is no peer to
   * notify. A shutdown does not wait for a name that another process has. Fails those that are overdue.
   */
  confirm(): void {
    if (this.#declared.length === 0) return;
    const { settings, turn, self, table } = this.#parts;
    const timeoutMs = TIMEOUT_FACTOR * settings.suspicionThreshold * settings.gossipIntervalMs;
    const alone = self.record.left || (self.hasLostName && self.record.state === "terminating") ||
      ![...table.records].some((record) => table.isLive(record));
    this.#declared = this.#declared.filter(({ operation, version, since }) => {
      if (alone || version <= self.confirmed) turn.emit({ type: "done", operation, count: 0 });
      else if (turn.clock - since < timeoutMs) return true;
      else {
        const why = self.hasLostName
          ? "another process has this node's name"
          : "packets between this node and its live peers are lost";
        const error = `The state has changed, but no peer has confirmed it for ${
          timeoutMs / 1_000
        } s as ${why}`;
        turn.emit({ type: "failed", operation, cause: "timeout", error });
      }
      return false;
    });
  }
}
