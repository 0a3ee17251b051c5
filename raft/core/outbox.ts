import { assert } from "../../kit/pure/assert.ts";
import type { RaftEffect, RejectReason } from "./contract.ts";
import type { Entry, HardState, Index, NodeId, SnapshotMeta } from "./entry.ts";
import type { RaftLog } from "./log.ts";
import type { Message } from "./message.ts";

/**
 * Orders a step's effects: those that may overlap the write, the write, then those that need it.
 *
 * Votes and append responses always follow the write (Figure 2). If the step writes nothing while
 * an earlier write is in flight, they follow a barrier.
 */
export class Outbox {
  #now: RaftEffect[] = [];
  #after: RaftEffect[] = [];
  #entries: readonly Entry[] = [];
  #truncateFrom: Index = 0;
  #snapshot: SnapshotMeta | undefined;
  #resetLog = false;
  #hint = false;
  // The hard state last submitted to storage.
  #hard: HardState;

  constructor(hard: HardState) {
    this.#hard = hard;
  }

  /** Queues an effect that need not wait for the write. */
  push(effect: RaftEffect): void {
    this.#now.push(effect);
  }

  /** Queues a message that need not wait for the write. */
  send(message: Message): void {
    this.#now.push({ type: "send", message });
  }

  /** Queues a message that must follow the write. */
  sendDurable(message: Message): void {
    this.#after.push({ type: "send", message });
  }

  /** Queues an effect that must follow the write. */
  pushDurable(effect: RaftEffect): void {
    this.#after.push(effect);
  }

  /** Rejects a proposal. */
  reject(
    proposal: number,
    reason: RejectReason,
    detail: string,
    leader: NodeId | undefined,
  ): void {
    this.#now.push({ type: "rejected", proposal, reason, detail, leader });
  }

  /** Reports a rejected peer message. */
  refuse(reason: string, detail: string): void {
    this.#now.push({ type: "refused", reason, detail });
  }

  /** Adds newly appended entries to this step's write. */
  write(entries: readonly Entry[]): void {
    this.#entries = this.#entries.length === 0 ? entries : [...this.#entries, ...entries];
  }

  /** Records a truncation. Must precede {@link write} in a step. */
  truncate(from: Index): void {
    assert(this.#entries.length === 0, "a step truncates before it appends");
    this.#truncateFrom = from;
  }

  /** Marks a snapshot; with `resetLog` it replaces the log. */
  mark(snapshot: SnapshotMeta, resetLog: boolean): void {
    this.#snapshot = snapshot;
    this.#resetLog ||= resetLog;
  }

  /** Persists a changed commit index even if the step writes nothing else. */
  hintCommit(): void {
    this.#hint = true;
  }

  /** Returns the step's effects, and registers its write, if any, with `log`. */
  take(log: RaftLog, hard: HardState): readonly RaftEffect[] {
    const effects = this.#now;
    const known = this.#hard;
    assert(hard.term >= known.term, "the term never decreases");
    assert(
      hard.term > known.term || known.votedFor === undefined || hard.votedFor === known.votedFor,
      "a node votes once in a term",
    );
    const hardChanged = hard.term !== known.term || hard.votedFor !== known.votedFor;
    const commitChanged = hard.commit !== known.commit;
    const writes = hardChanged || this.#entries.length > 0 || this.#truncateFrom > 0 ||
      this.#snapshot !== undefined;
    const barrier = !writes && this.#after.length > 0 && log.isWriting;
    const hint = this.#hint && commitChanged;
    if (writes || barrier || hint) {
      const sync = writes || barrier;
      const includesHardState = hardChanged || commitChanged;
      effects.push({
        type: "persist",
        token: log.write(sync),
        ...(this.#truncateFrom > 0 && { truncateFrom: this.#truncateFrom }),
        entries: this.#entries,
        ...(includesHardState && { hardState: hard }),
        ...(this.#snapshot !== undefined && { snapshot: this.#snapshot }),
        ...(this.#resetLog && { resetLog: true }),
        sync,
      });
      if (includesHardState) this.#hard = hard;
      this.#entries = [];
      this.#truncateFrom = 0;
      this.#snapshot = undefined;
      this.#resetLog = false;
    }
    this.#hint = false;
    if (this.#after.length > 0) {
      for (const effect of this.#after) effects.push(effect);
      this.#after = [];
    }
    this.#now = [];
    return effects;
  }
}
