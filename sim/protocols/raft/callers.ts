import type { Entry, Index, NodeId, Term } from "../../../raft/core/entry.ts";
import type { RaftEffect } from "../../../raft/core/contract.ts";
import { ViolationError } from "../../violation.ts";
import type { CommandResult, KeyValue } from "./key_value.ts";

/** The outcome of a command or a read. */
export type Reply =
  | { readonly type: "done"; readonly result: CommandResult; readonly at: number }
  /** The request did not and will not take effect. */
  | { readonly type: "refused"; readonly leader: NodeId | undefined; readonly reason: string }
  | { readonly type: "unknown" };

type Effect<T extends RaftEffect["type"]> = Extract<RaftEffect, { readonly type: T }>;

interface Waiting {
  readonly term: Term;
  readonly reply: (reply: Reply) => void;
}

interface Reading {
  readonly key: string;
  /** The global commit index when the read was requested. */
  readonly commit: Index;
  readonly reply: (reply: Reply) => void;
}

/** The pending proposals and reads of one process. */
export class Callers {
  readonly #id: NodeId;
  readonly #registers: KeyValue;
  readonly #leader: () => NodeId | undefined;
  readonly #proposals = new Map<number, (reply: Reply) => void>();
  readonly #waiting = new Map<Index, Waiting>();
  readonly #reads = new Map<number, Reading>();
  #ready: { readonly index: Index; readonly reading: Reading }[] = [];

  constructor(id: NodeId, registers: KeyValue, leader: () => NodeId | undefined) {
    this.#id = id;
    this.#registers = registers;
    this.#leader = leader;
  }

  /** Registers a pending proposal. */
  proposes(proposal: number, reply: (reply: Reply) => void): void {
    this.#proposals.set(proposal, reply);
  }

  /** Registers a pending read. */
  reads(read: number, reading: Reading): void {
    this.#reads.set(read, reading);
  }

  /** Handles a proposal that was appended to the log. */
  proposed({ proposal, firstIndex, term }: Effect<"proposed">): void {
    const reply = this.#proposals.get(proposal);
    this.#proposals.delete(proposal);
    if (reply === undefined) return;
    // This overwrites any earlier proposal at the index, which another leader may still commit.
    this.#waiting.get(firstIndex)?.reply({ type: "unknown" });
    this.#waiting.set(firstIndex, { term, reply });
  }

  rejected({ proposal, leader, reason }: Effect<"rejected">): void {
    this.#proposals.get(proposal)?.({ type: "refused", leader, reason });
    this.#proposals.delete(proposal);
  }

  /** Queues a confirmed read. @throws {ViolationError} When its read index is stale. */
  readReady({ read, index }: Effect<"readReady">): void {
    const reading = this.#reads.get(read);
    this.#reads.delete(read);
    if (reading === undefined) return;
    if (index < reading.commit) {
      throw new ViolationError(
        "read-covers-commits",
        `${this.#id} reads at ${index}, but ${reading.commit} was committed before the request`,
      );
    }
    this.#ready.push({ index, reading });
  }

  readFailed({ read, reason }: Effect<"readFailed">): void {
    this.#reads.get(read)?.reply({ type: "refused", leader: this.#leader(), reason });
    this.#reads.delete(read);
  }

  /** Handles an applied entry. Returns whether it displaced a pending proposal at its index. */
  applied({ index, term }: Entry, done: { readonly result: CommandResult } | undefined): boolean {
    const waiting = this.#waiting.get(index);
    if (waiting === undefined) return false;
    this.#waiting.delete(index);
    if (waiting.term !== term || done === undefined) {
      waiting.reply({ type: "refused", leader: this.#leader(), reason: "dropped" });
      return true;
    }
    waiting.reply({ type: "done", result: done.result, at: this.#registers.effective });
    return false;
  }

  /** Reports an unknown outcome for the proposals that a restored snapshot covers. */
  restored(through: Index): void {
    for (const [index, { reply }] of this.#waiting) {
      if (index > through) continue;
      this.#waiting.delete(index);
      reply({ type: "unknown" });
    }
  }

  /** Serves the reads whose read index has been applied. */
  serve(applied: Index): void {
    if (this.#ready.length === 0) return;
    const due = this.#ready.filter(({ index }) => index <= applied);
    this.#ready = this.#ready.filter(({ index }) => index > applied);
    for (const { reading: { key, reply } } of due) {
      const result = this.#registers.read(key) as CommandResult;
      reply({ type: "done", result, at: this.#registers.effective });
    }
  }

  /** Reports an unknown outcome to pending callers after a crash. */
  end(): void {
    for (const reply of this.#proposals.values()) reply({ type: "unknown" });
    for (const { reply } of this.#waiting.values()) reply({ type: "unknown" });
    for (const { reply } of this.#reads.values()) reply({ type: "unknown" });
    for (const { reading } of this.#ready) reading.reply({ type: "unknown" });
  }
}
