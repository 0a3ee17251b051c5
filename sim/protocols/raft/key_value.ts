import {
  appended,
  type Argument,
  type OperationKind,
  type Value,
} from "../../linearizability/operation.ts";

/** A command of a session. */
export interface Command {
  /** Identifies the client session. */
  readonly client: number;
  /** Sequence number within the session, for deduplication. */
  readonly sequence: number;
  /** Id of the operation in the history. */
  readonly operation: number;
  readonly kind: OperationKind;
  readonly key: string;
  readonly argument: Argument;
}

/** A command's result: whether a compare-and-set succeeded, or the new value. */
export type CommandResult = string | boolean | null;

interface Session {
  sequence: number;
  result: CommandResult;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeCommand(command: Command): Uint8Array {
  return encoder.encode(JSON.stringify(command));
}

/** The replicated state machine: registers with client sessions. */
export class KeyValue {
  /** A hash of the state that does not depend on how it was reached. */
  digest = 0;
  /** Number of commands applied, excluding duplicates. */
  effective = 0;
  #registers = new Map<string, Value>();
  #sessions = new Map<number, Session>();

  /** Applies a command unless it is a duplicate. Returns `undefined` if its session has a newer one. */
  apply(data: Uint8Array):
    | { readonly command: Command; readonly result: CommandResult; readonly isFresh: boolean }
    | undefined {
    const command = JSON.parse(decoder.decode(data)) as Command;
    const { client, sequence, key, kind, argument } = command;
    const session = this.#sessions.get(client);
    if (session !== undefined && sequence <= session.sequence) {
      if (sequence < session.sequence) return undefined;
      return { command, result: session.result, isFresh: false };
    }
    const held = this.#registers.get(key) ?? null;
    let result: CommandResult = null;
    let next: Value = held;
    if (kind === "write") next = argument as Value;
    else if (kind === "append") result = next = appended(held, argument as Value);
    else {
      const [expected, replacement] = argument as readonly [Value, Value];
      result = held === expected;
      if (result) next = replacement;
    }
    this.#set(key, next);
    this.#remember(client, { sequence, result });
    this.effective++;
    return { command, result, isFresh: true };
  }

  /** Reads a register. */
  read(key: string): Value {
    return this.#registers.get(key) ?? null;
  }

  /** Returns a snapshot of the state. */
  serialize(): string {
    return JSON.stringify([[...this.#registers], [...this.#sessions], this.effective]);
  }

  /** Replaces the state with a snapshot. */
  restore(text: string): void {
    const [registers, sessions, effective] = JSON.parse(text) as [
      [string, Value][],
      [number, Session][],
      number,
    ];
    this.#registers = new Map();
    this.#sessions = new Map();
    this.digest = 0;
    for (const [key, value] of registers) this.#set(key, value);
    for (const [client, session] of sessions) this.#remember(client, session);
    this.effective = effective;
  }

  #set(key: string, value: Value): void {
    const before = this.#registers.get(key);
    if (before !== undefined) this.digest ^= hash(`k${key} ${before}`);
    this.#registers.set(key, value);
    this.digest ^= hash(`k${key} ${value}`);
  }

  #remember(client: number, session: Session): void {
    const before = this.#sessions.get(client);
    if (before !== undefined) this.digest ^= hash(`s${client} ${before.sequence} ${before.result}`);
    this.#sessions.set(client, session);
    this.digest ^= hash(`s${client} ${session.sequence} ${session.result}`);
  }
}

function hash(text: string): number {
  let value = 0x811c_9dc5 | 0;
  for (let i = 0; i < text.length; i++) {
    value = Math.imul(value ^ text.charCodeAt(i), 0x0100_0193);
    value ^= value >>> 13;
  }
  return value;
}
