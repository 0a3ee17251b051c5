import type { PeerState } from "../../../shard/peer.ts";
import type { Self } from "../state/self.ts";
import type { NodeTable } from "../state/table.ts";
import type { Turn } from "../turn.ts";

const STATES: readonly PeerState[] = Object.freeze(["viewer", "participant", "terminating"]);

/** Dependencies of {@link StateAnnouncer}. */
export interface StateAnnouncerOptions {
  readonly turn: Turn;
  readonly self: Self;
  readonly table: NodeTable;
}

/** Writes state changes as internal entries, and waits until a peer has received them. */
export class StateAnnouncer {
  readonly #parts: StateAnnouncerOptions;
  #declared: { readonly operation: number; readonly version: number }[] = [];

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
    this.#declared.push({ operation, version });
  }

  /**
   * Completes the state changes that a peer has received, or all of them if there is no peer to
   * notify. A shutdown does not wait for a name that another process has.
   */
  confirm(): void {
    if (this.#declared.length === 0) return;
    const { turn, self, table } = this.#parts;
    const alone = self.record.left || (self.hasLostName && self.record.state === "terminating") ||
      ![...table.records].some((record) => table.isLive(record));
    this.#declared = this.#declared.filter(({ operation, version }) => {
      if (!alone && version > self.confirmed) return true;
      turn.emit({ type: "done", operation, count: 0 });
      return false;
    });
  }
}
