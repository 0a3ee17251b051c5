// @ts-nocheck: test code
/**
 * Drives a single core with scripted messages and exposes its effects.
 *
 * @module
 */
import type { RaftEffect, RaftInput, Recovered } from "../contract.ts";
import { RaftCore } from "../core.ts";
import type { Entry, HardState, NodeId, Term } from "../entry.ts";
import { bytesOf, stateWith } from "./_harness.ts";
import type { Message } from "../message.ts";
import type { RaftOptions } from "../options.ts";

type Body<M> = M extends Message ? Omit<M, "to" | "from"> & { readonly from?: NodeId } : never;

/** The initial state of a {@link Solo}. */
export interface SoloInit {
  /** The voters, starting with the local node. @default {["a", "b", "c"]} */
  readonly members?: readonly NodeId[];
  /** Terms of the entries after the configuration at 1/1. @default {[]} */
  readonly terms?: readonly Term[];
  readonly hard?: Partial<HardState>;
  readonly options?: RaftOptions;
  /** Overrides `members`, `terms` and `hard`. */
  readonly recovered?: Recovered;
}

/**
 * A single core. Writes become durable on {@link Solo.flush}, and entries are applied immediately.
 */
export class Solo {
  readonly core: RaftCore;
  /** The last step's effects. */
  effects: readonly RaftEffect[] = [];
  now = 0;
  #token = 0;

  /** Starts at time 0. The randomized election timeout is always 1.5 times the base. */
  constructor(
    { members = ["a", "b", "c"], terms = [], hard = {}, options = {}, recovered }: SoloInit = {},
  ) {
    this.core = new RaftCore({
      ...options,
      id: members[0]!,
      recovered: recovered ?? stateWith(members, terms, hard),
      random: () => 0.5,
      now: 0,
    });
    // Apply previously committed entries first.
    this.step({ type: "timeout" });
  }

  /** Steps the core and applies any committed entries. */
  step(input: RaftInput): readonly RaftEffect[] {
    const effects = this.core.step(input, this.now);
    for (const effect of effects) {
      if (effect.type === "persist") this.#token = effect.token;
      if (effect.type === "apply") {
        this.core.step({ type: "applied", index: effect.entries.at(-1)!.index }, this.now);
      }
    }
    this.effects = effects;
    return effects;
  }

  /** Delivers a message, by default from `b`. */
  receive(body: Body<Message>): readonly RaftEffect[] {
    const message = { from: "b", ...body, to: this.core.status.id } as Message;
    return message.type === "snapshot"
      ? this.step({ type: "snapshotReceived", message })
      : this.step({ type: "message", message });
  }

  /** Makes all writes durable. */
  flush(): readonly RaftEffect[] {
    return this.step({ type: "persisted", token: this.#token });
  }

  /** Advances time and fires the timer. */
  wait(ms: number): readonly RaftEffect[] {
    this.now += ms;
    return this.step({ type: "timeout" });
  }

  /** Wins the next term's election. @returns The effects of winning. */
  lead(): readonly RaftEffect[] {
    this.step({ type: "campaign" });
    const others = () => this.core.status.config.voters.filter((id) => id !== this.core.status.id);
    if (this.core.status.role === "preCandidate") {
      const term = this.core.status.term + 1;
      for (const from of others()) {
        if (this.core.status.role !== "preCandidate") break;
        this.receive({ type: "voteReply", from, term, preVote: true, granted: true });
      }
    }
    let won = this.flush();
    const { term } = this.core.status;
    for (const from of others()) {
      if (this.core.status.role !== "candidate") break;
      won = this.receive({ type: "voteReply", from, term, preVote: false, granted: true });
    }
    if (this.core.status.role !== "leader") throw new Error("The core did not become leader");
    return won;
  }

  /** Becomes leader and commits the no-op with `b`. */
  leadAndCommit(): void {
    this.lead();
    this.flush();
    this.acknowledge("b");
  }

  /** Delivers a follower's acknowledgement, by default of the whole log. */
  acknowledge(from: NodeId, index: number = this.core.status.lastIndex): readonly RaftEffect[] {
    return this.receive({
      type: "appendReply",
      from,
      term: this.core.status.term,
      rejected: false,
      index,
      hintIndex: 0,
      hintTerm: 0,
    });
  }

  /** Proposes commands. */
  propose(...appliedCommands: string[]): readonly RaftEffect[] {
    return this.step({ type: "propose", proposal: 1, commands: appliedCommands.map(bytesOf) });
  }

  /** Delivers an append from the leader `b`. */
  append(
    term: Term,
    prev: readonly [number, Term],
    terms: readonly Term[],
    commit = 0,
  ): readonly RaftEffect[] {
    return this.receive({
      type: "append",
      term,
      prevIndex: prev[0],
      prevTerm: prev[1],
      commit,
      entries: entriesAfter(prev[0], terms),
    });
  }
}

/** Returns one command per element of `terms`, starting after `index`. */
export function entriesAfter(index: number, terms: readonly Term[]): Entry[] {
  return terms.map((term, i) => ({
    index: index + 1 + i,
    term,
    kind: "command",
    data: bytesOf(`${index + 1 + i}/${term}`),
  }));
}

/** The messages of one type that effects send. */
export function sent<T extends Message["type"]>(
  effects: readonly RaftEffect[],
  type: T,
): readonly Extract<Message, { type: T }>[] {
  return effects.flatMap((effect) =>
    effect.type === "send" && effect.message.type === type
      ? [effect.message as Extract<Message, { type: T }>]
      : []
  );
}

/** The effects of one type. */
export function of<T extends RaftEffect["type"]>(
  effects: readonly RaftEffect[],
  type: T,
): readonly Extract<RaftEffect, { type: T }>[] {
  return effects.filter((effect) => effect.type === type) as Extract<RaftEffect, { type: T }>[];
}

/** The types of effects and messages in their order, as `send:append`. */
export function order(effects: readonly RaftEffect[]): readonly string[] {
  return effects.map((e) => e.type === "send" ? `send:${e.message.type}` : e.type);
}
