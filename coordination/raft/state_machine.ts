/**
 * The state of the cluster as Raft's state machine.
 *
 * @module
 */
import type { AppliedCommand, StateMachine } from "../../raft/state_machine.ts";
import { decodeCommand, type Outcome } from "../core/commands.ts";
import { reduce, type Reduced } from "../core/reduce.ts";
import { NO_STATE, type State } from "../core/state.ts";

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
      if (state !== this.#state) {
        this.#state = state;
        this.#changed(state);
      }
      return outcome;
    });
  }

  /** A malformed command is a no-op on every member. */
  #reduced(command: Uint8Array, index: number): Reduced {
    const decoded = decodeCommand(command);
    try {
      if (decoded !== undefined) return reduce(this.#state, decoded, index);
    } catch {
      // A required field is missing.
    }
    return { state: this.#state, outcome: { done: false, reason: "outdated" } };
  }

  snapshot(): Iterable<Uint8Array> {
    return [encoder.encode(JSON.stringify(this.#state))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let text = "";
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    this.#state = frozen(JSON.parse(text + decoder.decode()));
    this.#changed(this.#state);
  }
}

function frozen<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}
