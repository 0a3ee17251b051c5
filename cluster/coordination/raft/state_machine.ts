/**
 * The state of the cluster as Raft's state machine.
 *
 * @module
 */
import { InvariantError } from "../../../kit/pure/assert.ts";
import type { AppliedCommand, StateMachine } from "../../../raft/state_machine.ts";
import { decodeCommand, STATE } from "../codec.ts";
import { type Outcome } from "../core/commands.ts";
import { reduce, type Reduced } from "../core/reducer/reduce.ts";
import { NO_STATE, type State } from "../core/state.ts";
import { incompatibility, isKnownCommand, MAX_PROTOCOL } from "../core/levels.ts";
import { ClusterError } from "../errors.ts";

const encoder = new TextEncoder();

/** Applies commands in order and publishes each new state. */
export class ClusterStateMachine implements StateMachine<Outcome> {
  #state: State = NO_STATE;
  readonly #changed: (state: State) => void;

  /** @param changed Called with every state, in order. */
  constructor(changed: (state: State) => void) {
    this.#changed = changed;
  }

  /** The state now. */
  get state(): State {
    return this.#state;
  }

  apply(commands: readonly AppliedCommand[]): readonly Outcome[] {
    return commands.map(({ index, command }) => {
      const { state, outcome } = this.#reduced(command, index);
      if (state !== this.#state) this.#publish(state);
      return outcome;
    });
  }

  #publish(state: State): void {
    const problem = incompatibility(state, { protocols: [1, MAX_PROTOCOL] });
    if (problem !== undefined) {
      throw new ClusterError("otherSettings", `Cannot apply the cluster's state as ${problem}`);
    }
    this.#state = state;
    this.#changed(state);
  }

  /** A malformed command is a no-op everywhere. An unknown one throws, since skipping it diverges. */
  #reduced(command: Uint8Array, index: number): Reduced {
    const decoded = decodeCommand(command);
    if (decoded !== undefined && !isKnownCommand(decoded)) {
      const type = JSON.stringify(decoded.type).slice(0, 80);
      throw new ClusterError(
        "otherSettings",
        `Cannot apply log entry ${index} as the command ${type} is unknown: upgrade @ck/cluster on this member`,
      );
    }
    try {
      if (decoded !== undefined) return reduce(this.#state, decoded, index);
    } catch (error) {
      // Any other error means that a required field is missing.
      if (error instanceof InvariantError) throw error;
    }
    return { state: this.#state, outcome: { done: false, reason: "outdated" } };
  }

  snapshot(): Iterable<Uint8Array> {
    return [encoder.encode(JSON.stringify(STATE.encode(this.#state)))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let text = "";
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    const state = STATE.decode(JSON.parse(text + decoder.decode()));
    const { stores } = this.#state;
    const hasSameStores = stores && JSON.stringify(stores) === JSON.stringify(state.stores);
    this.#publish(frozen(hasSameStores ? { ...state, stores } : state));
  }
}

function frozen<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}
