/**
 * Forwards proposals to the leader. Each carries the caller's session or an internal one, so
 * duplicates are applied once. Results come from the local state machine.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Index, NodeId } from "../core/entry.ts";
import type { ProposalFailure } from "../errors.ts";
import { type CommandResult, SESSION_EXPIRED } from "./applier.ts";
import { type CommandSession, decodeCommand, encodeCommand } from "./command.ts";
import { Deadlines, type Pending, type ProposalSink } from "./pending.ts";
import { failProposal } from "./proposals.ts";

/** A leader's rejection carries only a reason. */
const OVERLOADED =
  "the leader refused it as overloaded: its queue is full, or its snapshots fail, as its status.snapshotError would say";

/** Options of {@link Forwarding}. */
export interface ForwardingOptions<Result> {
  readonly clock: Clock;
  /** Returns a new client ID, unique across incarnations. */
  readonly client: () => string;
  /** Returns the latest index known to be committed. */
  readonly committed: () => Index;
  /** The initial request ID. Random, because a rejection for a previous incarnation may arrive. */
  readonly firstRequest: number;
  readonly send: (to: NodeId, request: number, data: Uint8Array) => void;
  /** Appends a command locally when this node is the leader. */
  readonly append: (pending: Pending<Result>) => void;
  /** The initial retry delay, which doubles on each retry. */
  readonly retryMs: number;
  readonly maxPendingBytes: number;
}

interface Forward<Result> {
  readonly pending: Pending<Result>;
  session: CommandSession;
  /** Whether the session is internal rather than supplied by the caller. */
  readonly isInternal: boolean;
  /** Whether a snapshot restore may have hidden that the command was applied. */
  maybeInSnapshot: boolean;
  sent: number;
  refused: number;
  /** Whether the last rejection was `overloaded`. */
  wasOverloaded?: boolean;
  /** The response timeout of the next attempt. */
  backoffMs: number;
  retryAt: number;
}

/** The proposals that this node has forwarded. */
export class Forwarding<Result> {
  readonly #options: ForwardingOptions<Result>;
  readonly #deadlines: Deadlines;
  /** Keyed by request ID. */
  readonly #pending = new Map<number, Forward<Result>>();
  /** Request IDs by session. A caller's retries share a session. */
  readonly #bySession = new Map<string, Set<number>>();
  #bytes = 0;
  #request: number;
  /** The internal client ID. `#internalSequences` has its pending sequence numbers in ascending order. */
  #client: string;
  #sequence = 0;
  readonly #internalSequences = new Set<number>();
  /** Whether the session table has the internal client. */
  #isRegistered = false;
  #leader: NodeId | undefined;
  #isLeader = false;

  constructor(options: ForwardingOptions<Result>) {
    this.#options = options;
    this.#client = options.client();
    this.#request = options.firstRequest;
    this.#deadlines = new Deadlines(options.clock, (now) => this.#expire(now));
  }

  get pending(): number {
    return this.#pending.size;
  }

  /**
   * Forwards a command as soon as a leader is known.
   *
   * @throws {RangeError} When the caller's session is malformed.
   */
  add(
    command: Uint8Array,
    sink: ProposalSink<Result>,
    { session: callerSession, ...deadlines }: {
      readonly enqueueBy: number;
      readonly doneBy: number;
      /** The caller's session, if any. */
      readonly session?: CommandSession | undefined;
    },
  ): Pending<Result> {
    const { maxPendingBytes } = this.#options;
    const isInternal = callerSession === undefined;
    const session = callerSession ?? this.#internalSession();
    const pending: Pending<Result> = {
      data: encodeCommand(command, session),
      sink,
      ...deadlines,
      settled: false,
      appended: false,
    };
    if (this.#bytes > 0 && this.#bytes + pending.data.length > maxPendingBytes) {
      if (isInternal) this.#internalSequences.delete(session.sequence);
      failProposal(pending, "not-proposed", "overloaded");
      return pending;
    }
    const { retryMs } = this.#options;
    const counts = { sent: 0, refused: 0, backoffMs: retryMs, retryAt: Infinity };
    const forward: Forward<Result> = {
      pending,
      session,
      isInternal,
      maybeInSnapshot: false,
      ...counts,
    };
    const request = this.#request++;
    this.#track(request, forward);
    this.#deadlines.add(Math.min(deadlines.enqueueBy, deadlines.doneBy));
    this.#send(request, forward);
    return pending;
  }

  /** Resends pending commands when the leader changes. */
  leader(leader: NodeId | undefined): void {
    this.#isLeader = false;
    if (leader === this.#leader) return;
    this.#leader = leader;
    this.#sendAll();
  }

  /** Appends pending commands locally when this node becomes leader. */
  becameLeader(): void {
    this.#leader = undefined;
    this.#isLeader = true;
    this.#sendAll();
  }

  /** Records that one attempt was rejected and is in no log. */
  refused(request: number, reason: ProposalFailure): void {
    const forward = this.#pending.get(request);
    if (forward === undefined || forward.pending.settled) return;
    forward.refused++;
    forward.wasOverloaded = reason === "overloaded";
    forward.pending.appended = forward.sent > forward.refused;
    if (reason === "tooLarge") {
      failProposal(
        forward.pending,
        forward.pending.appended ? "unknown" : "not-proposed",
        "tooLarge",
      );
      this.#untrack(request);
      return;
    }
    this.#retrySoon(forward);
  }

  /** Completes any forwarded proposals that match a locally applied command. */
  sessionApplied(
    session: CommandSession,
    index: Index,
    result: CommandResult<Result>,
  ): void {
    const expired = result === SESSION_EXPIRED;
    if (session.client === this.#client && !expired) this.#isRegistered = true;
    if (this.#pending.size === 0) return;
    for (const request of [...this.#bySession.get(keyOf(session)) ?? []]) {
      const forward = this.#pending.get(request)!;
      const { pending } = forward;
      this.#untrack(request);
      if (pending.settled) continue;
      if (expired && forward.isInternal && !forward.maybeInSnapshot) this.#renew(forward);
      else {
        pending.settled = true;
        pending.sink.committed(index, result as Result);
      }
    }
  }

  /** Records a snapshot restore, which may include pending commands. */
  restored(): void {
    for (const forward of this.#pending.values()) forward.maybeInSnapshot = true;
  }

  /**
   * Retries under a new client ID after the idle internal session expired. No attempt was applied,
   * or the local state machine would have reported it, and none can be now. The request ID changes
   * too, because rejections of old attempts may still arrive.
   */
  #renew(forward: Forward<Result>): void {
    if (forward.session.client === this.#client) {
      this.#client = this.#options.client();
      this.#sequence = 0;
      this.#internalSequences.clear();
      this.#isRegistered = false;
    }
    const { pending } = forward;
    const { command } = decodeCommand(pending.data) as { readonly command: Uint8Array };
    forward.session = this.#internalSession();
    pending.data = encodeCommand(command, forward.session);
    pending.appended = false;
    forward.sent = forward.refused = 0;
    const request = this.#request++;
    this.#track(request, forward);
    this.#send(request, forward);
  }

  /** Fails all pending commands. */
  close(reason: "closed" | "halted"): void {
    this.#deadlines.stop();
    for (const { pending } of this.#pending.values()) {
      failProposal(pending, pending.appended ? "unknown" : "not-proposed", reason);
    }
    this.#pending.clear();
    this.#bySession.clear();
    this.#internalSequences.clear();
    this.#bytes = 0;
  }

  #internalSession(): CommandSession {
    const sequence = ++this.#sequence;
    // The group must accept whichever command of a new client arrives first.
    const lowestPending = this.#isRegistered
      ? this.#internalSequences.values().next().value ?? sequence
      : 1;
    this.#internalSequences.add(sequence);
    const session = { client: this.#client, sequence, lowestPending };
    // Without `after` or `lowestPending`, a client evicted between two attempts would look new.
    return lowestPending > 1
      ? session
      : { ...session, after: Math.max(1, this.#options.committed()) };
  }

  #track(request: number, forward: Forward<Result>): void {
    this.#bytes += forward.pending.data.length;
    this.#pending.set(request, forward);
    const key = keyOf(forward.session);
    const same = this.#bySession.get(key);
    if (same === undefined) this.#bySession.set(key, new Set([request]));
    else same.add(request);
  }

  /** Resends all commands to a new leader. */
  #sendAll(): void {
    for (const [request, forward] of this.#pending) {
      forward.backoffMs = this.#options.retryMs;
      this.#send(request, forward);
    }
  }

  #send(request: number, forward: Forward<Result>): void {
    const { pending } = forward;
    forward.retryAt = Infinity;
    if (pending.settled || (this.#leader === undefined && !this.#isLeader)) return;
    forward.sent++;
    pending.appended = true; // assumed until rejected
    if (this.#isLeader) return this.#append(request, forward);
    forward.retryAt = this.#options.clock.now() + forward.backoffMs;
    this.#deadlines.add(forward.retryAt);
    this.#options.send(this.#leader!, request, pending.data);
  }

  /**
   * Appends locally. The outcome says nothing about earlier attempts, which may be in other logs.
   */
  #append(request: number, forward: Forward<Result>): void {
    const { data, enqueueBy, doneBy } = forward.pending;
    this.#options.append({
      data,
      enqueueBy,
      doneBy,
      settled: false,
      appended: false,
      sink: {
        committed: () => {}, // reported through `sessionApplied`
        failed: (outcome, reason) => {
          if (outcome !== "unknown") this.refused(request, reason);
          else if (reason === "snapshot") this.#retrySoon(forward);
        },
      },
    });
  }

  #retrySoon(forward: Forward<Result>): void {
    forward.retryAt = this.#options.clock.now() + forward.backoffMs / 8;
    this.#deadlines.add(forward.retryAt);
  }

  #untrack(request: number): void {
    const forward = this.#pending.get(request);
    if (forward === undefined) return;
    const { pending, session } = forward;
    this.#bytes -= pending.data.length;
    this.#pending.delete(request);
    if (session.client === this.#client) this.#internalSequences.delete(session.sequence);
    const key = keyOf(session);
    const same = this.#bySession.get(key);
    same?.delete(request);
    if (same?.size === 0) this.#bySession.delete(key);
  }

  #expire(now: number): number {
    let next = Infinity;
    for (const [request, forward] of this.#pending) {
      const { pending } = forward;
      if (!pending.settled) {
        const detail = forward.wasOverloaded ? OVERLOADED : undefined;
        if (pending.doneBy <= now) {
          failProposal(pending, pending.appended ? "unknown" : "not-proposed", "timeout", detail);
        } else if (!pending.appended && pending.enqueueBy <= now) {
          failProposal(pending, "not-proposed", "enqueueTimeout", detail);
        } else {
          if (forward.retryAt <= now) {
            forward.backoffMs *= 2; // back off to spare a slow group
            this.#send(request, forward);
          }
          next = Math.min(next, pending.doneBy, forward.retryAt);
          if (!pending.appended) next = Math.min(next, pending.enqueueBy);
        }
      }
      if (pending.settled) this.#untrack(request);
    }
    return next;
  }
}

function keyOf({ client, sequence }: CommandSession): string {
  return `${sequence} ${client}`;
}
